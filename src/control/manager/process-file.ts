import { chmod, rm } from 'node:fs/promises';
import Type from 'typebox';
import { packageVersion } from '../../base/system/package-version.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { pause } from '../../base/core/timing.ts';
import {
  bootId,
  identityOf,
  isAlive,
  sendSignal,
  type ProcessIdentity,
} from '../../base/system/process-identity.ts';
import { replaceFile } from '../../base/system/replace-file.ts';
import { readJsonFile, readTextFile, writeJsonFile } from '../../base/system/json-file.ts';

/**
 * Identifies the process that serves a home. It is in a file beside the pid file, which has only the number, as shells
 * expect. Earlier versions wrote it into the pid file itself.
 */
const processSchema = Type.Object(
  {
    pid: Type.Integer({ minimum: 1 }),
    startTime: Type.Integer({ minimum: 0 }),
    /** Id of the boot since which `startTime` counts; missing in files of earlier versions. */
    boot: Type.Optional(Type.String()),
    /** The port it listens at; missing until it listens. */
    port: Type.Optional(Type.Integer({ minimum: 1, maximum: 65_535 })),
    /** Version of the package that it runs; missing in files of earlier versions. */
    version: Type.Optional(Type.String()),
  },
  { additionalProperties: false },
);

export interface ServingProcess extends ProcessIdentity {
  /** Missing until the process listens, and in files of earlier versions. */
  readonly port?: number;
  /** Missing in files of earlier versions. */
  readonly version?: string;
}

export const recordFileOf = (pidFile: string): string => pidFile.replace(/(\.pid)?$/, '.json');

async function readRecord(file: string): Promise<Type.Static<typeof processSchema> | undefined> {
  const isEarlier = (await readTextFile(file))?.startsWith('{') ?? false;
  return readJsonFile(isEarlier ? file : recordFileOf(file), processSchema);
}

/** Removes a pid file with its record. */
export async function forgetProcess(file: string): Promise<void> {
  await rm(file, { force: true });
  await rm(recordFileOf(file), { force: true });
}

/** The process that the file names, if it still runs. */
export async function readLiveProcess(file: string): Promise<ServingProcess | undefined> {
  const identity = await readRecord(file);
  if (identity === undefined || !isAlive(identity)) return undefined;
  // Services start at nearly the same time with nearly the same pids at each boot.
  return identity.boot === undefined || identity.boot === (await bootId()) ? identity : undefined;
}

/**
 * Records this process as the one that serves a home. The returned function removes the record, unless
 * another process has replaced it.
 * @throws KlusterError already_running when another process serves the home
 */
export async function recordThisProcess(file: string, role: string): Promise<() => Promise<void>> {
  const other = await readLiveProcess(file);
  if (other !== undefined && other.pid !== process.pid) {
    throw new KlusterError(
      'already_running',
      `the ${role} of this home already runs as process ${String(other.pid)} (${file})`,
    );
  }
  const own = identityOf(process.pid);
  if (own === null) throw new Error('/proc does not show this process: is it mounted?');
  await writeJsonFile<typeof processSchema>(recordFileOf(file), {
    ...own,
    boot: await bootId(),
    version: packageVersion(),
  });
  await replaceFile(file, `${String(process.pid)}\n`);
  // Commands of other users find out by them whether the server at a port belongs to this home.
  for (const path of [file, recordFileOf(file)]) await chmod(path, 0o644);
  return async () => {
    const current = await readRecord(file);
    if (current?.pid === process.pid) await forgetProcess(file);
  };
}

/** Adds the port of this process to its record, so that clients can check which home a server belongs to. */
export async function recordListening(file: string, port: number): Promise<void> {
  const own = await readRecord(file);
  if (own?.pid === process.pid)
    await writeJsonFile<typeof processSchema>(recordFileOf(file), { ...own, port });
}

const pollMs = 25;

/**
 * Sends SIGTERM to a process and waits; kills it after `graceMs`. Resolves to whether it ended by itself. It
 * never signals another process that got the same pid.
 */
export async function endProcess(identity: ProcessIdentity, graceMs: number): Promise<boolean> {
  if (!sendSignal(identity, 'SIGTERM')) return true;
  const deadline = performance.now() + graceMs;
  while (performance.now() < deadline) {
    if (!isAlive(identity)) return true;
    await pause(pollMs);
  }
  return !sendSignal(identity, 'SIGKILL');
}
