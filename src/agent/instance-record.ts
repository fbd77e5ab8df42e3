import { mkdir, readFile, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import Type from 'typebox';
import Value from 'typebox/value';
import type { InstanceSpec } from '../base/core/agent-protocol.ts';
import { KlusterError, errorText } from '../base/core/errors/kluster-error.ts';
import { instanceId, type InstanceId } from '../base/core/ids.ts';
import { syncDirectory } from '../base/system/file-tree.ts';
import { cpuLimit } from '../base/engines/instance-spec.ts';
import { replaceFile } from '../base/system/replace-file.ts';
import { parseSpec } from './bodies.ts';

/**
 * Persistent data of an instance. The record is written before the first directory is created, and deleted
 * after the last one is removed.
 */
export interface InstanceRecord {
  readonly instanceId: InstanceId;
  readonly spec: InstanceSpec;
  /** Also in every directory of the instance. Only directories with this token are ever removed. */
  readonly token: string;
  /**
   * `remaking`: the instance exists, and its data is being replaced. Unlike `creating`, a failure does not
   * remove the instance.
   */
  phase: 'creating' | 'remaking' | 'created' | 'deleting';
  desired: 'running' | 'stopped';
  /** The version that runs, or that the next start uses. */
  engineVersion: string;
  /** Missing until the first start of an instance that takes the newest version, and in records of earlier versions. */
  isPinned?: boolean;
  cpuLimit: { cores: number; mode: 'quota' | 'share' } | null;
  restarts: number;
  lastExit: { at: string; reason: string } | null;
  /** Keys of the latest restart requests, oldest first. */
  operationKeys: string[];
  /** Key of the last `remake` request. */
  remadeBy?: string;
}

const StoredRecord = Type.Object({
  instanceId: Type.String(),
  spec: Type.Unknown(),
  token: Type.String({ minLength: 1 }),
  phase: Type.Union([
    Type.Literal('creating'),
    Type.Literal('remaking'),
    Type.Literal('created'),
    Type.Literal('deleting'),
  ]),
  desired: Type.Union([Type.Literal('running'), Type.Literal('stopped')]),
  engineVersion: Type.String(),
  isPinned: Type.Optional(Type.Boolean()),
  cpuLimit: Type.Union([cpuLimit, Type.Null()]),
  restarts: Type.Integer(),
  lastExit: Type.Union([Type.Object({ at: Type.String(), reason: Type.String() }), Type.Null()]),
  operationKeys: Type.Array(Type.String()),
  remadeBy: Type.Optional(Type.String()),
});

export function parseInstanceRecord(value: unknown): InstanceRecord {
  const stored = Value.Parse(StoredRecord, value);
  return { ...stored, instanceId: instanceId(stored.instanceId), spec: parseSpec(stored.spec) };
}

const extension = '.json';

export const recordDirectory = (stateDirectory: string): string => join(stateDirectory, 'instances');

/** Stores one file per instance: `<directory>/<id>.json`. */
export class RecordStore {
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static async open(directory: string): Promise<RecordStore> {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    return new RecordStore(directory);
  }

  #path(id: InstanceId): string {
    return join(this.#directory, `${id}${extension}`);
  }

  async save(record: InstanceRecord): Promise<void> {
    await replaceFile(this.#path(record.instanceId), JSON.stringify(record, null, 2));
  }

  async delete(id: InstanceId): Promise<void> {
    await rm(this.#path(id), { force: true });
    await syncDirectory(this.#directory);
  }

  /**
   * Reads all records.
   * @throws KlusterError internal naming an invalid file, because a guess could remove or start the wrong
   * instance
   */
  async load(): Promise<readonly InstanceRecord[]> {
    const names = await readdir(this.#directory);
    const leftovers = names.filter((name) => name.endsWith('.tmp'));
    for (const name of leftovers) await rm(join(this.#directory, name), { force: true });
    const files = names.filter((name) => name.endsWith(extension));
    return Promise.all(files.map((name) => readRecord(join(this.#directory, name))));
  }
}

export async function readRecord(path: string): Promise<InstanceRecord> {
  const text = await readFile(path, 'utf8');
  try {
    return parseInstanceRecord(JSON.parse(text));
  } catch (error) {
    throw new KlusterError('internal', `${path} is not a record of an instance: ${errorText(error)}`, {
      cause: error,
    });
  }
}
