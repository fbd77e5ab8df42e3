import { execFile } from 'node:child_process';
import { chown, mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { engineUser, findMysql } from '../../src/base/engines/installation/installation.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { quoteText } from '../../src/base/engines/mysql/session/quote.ts';
import type { SqlAddress, SqlSession } from '../../src/base/engines/sql.ts';
import type { BenchInstallation } from '../support/installation.ts';
import { nodeOf, statementMs } from './cluster.ts';
import { TransferMemory } from './memory.ts';
import { OtherTools } from './other-tools.ts';
import type { Report } from './report.ts';
import type { Rows } from './rows.ts';

export interface Size {
  readonly megabytes: number;
  /** How often the short measurements are repeated. Their median counts. */
  readonly rounds: number;
  /** The pause before each measurement of a copy or a backup on an idle machine. */
  readonly restSeconds: number;
  /** How long clients write without a backup, before it and after it. */
  readonly writingSeconds: number;
  /** How long clients write what is replayed later. */
  readonly replaySeconds: number;
}

/** Everything that the parts of the benchmark need. */
export interface Bench {
  readonly report: Report;
  readonly installation: BenchInstallation;
  readonly directory: string;
  readonly size: Size;
  readonly tools: OtherTools;
  readonly rows: Rows;
  /** Of the cluster that is backed up. */
  readonly primary: SqlAddress;
  readonly session: SqlSession;
  readonly replica: SqlAddress;
  /** Their process ids. */
  readonly agents: readonly number[];
  readonly memory: TransferMemory;
}

const mebibyte = 1024 * 1024;

type Base = Pick<Bench, 'report' | 'installation' | 'directory' | 'size' | 'rows' | 'primary' | 'session'>;

export async function benchOf(base: Base): Promise<Bench> {
  const { installation, directory } = base;
  const user = await engineUser();
  const files = join(directory, 'others');
  await mkdir(files, { recursive: true });
  await chown(files, user.uid, user.gid);
  const pids = await installation.processes();
  return {
    ...base,
    tools: new OtherTools(files, await findMysql(), user),
    replica: await nodeOf(installation, 1, 'replica'),
    agents: pids.slice(1),
    memory: new TransferMemory(pids),
  };
}

/** The backup storage of a round. The parts after the full backups use the one of the last round. */
export function storageOf({ directory, size }: Bench, round = size.rounds): { name: string; path: string } {
  const name = `round${String(round)}`;
  return { name, path: join(directory, name) };
}

export const copyIn = (directory: string): string => join(directory, 'others', 'copy');

export async function seconds(work: () => Promise<unknown>): Promise<number> {
  const begun = performance.now();
  await work();
  return (performance.now() - begun) / 1000;
}

/**
 * Lets the disk finish the writes of the previous measurement. A virtual disk still works on them for seconds after it
 * has confirmed them, and a copy then takes up to twice as long.
 */
export async function rest({ size }: Bench): Promise<void> {
  await promisify(execFile)('sync', [], { timeout: statementMs });
  await sleep(size.restSeconds * 1000);
}

/**
 * Other programs store a copy of the replica's data, which the server itself has made.
 * @returns the seconds that the server needs
 */
export async function timedClone(bench: Bench): Promise<number> {
  const copy = copyIn(bench.directory);
  await rm(copy, { recursive: true, force: true });
  await rest(bench);
  return withMysql(bench.replica, AbortSignal.timeout(statementMs), (session) =>
    seconds(() => session.query(`CLONE LOCAL DATA DIRECTORY = ${quoteText(copy)}`)),
  );
}

export const backUp = (bench: Bench, round?: number): Promise<unknown> =>
  bench.installation.run('manual_backup_cluster', { cluster_id: '1', storage: storageOf(bench, round).name });

/** Size of the images in MiB, without logs. */
export async function storedMib(directory: string): Promise<number> {
  const files = await readdir(directory, { recursive: true, withFileTypes: true });
  let bytes = 0;
  for (const file of files) {
    if (!file.isFile() || file.parentPath.includes('/logs')) continue;
    bytes += (await stat(join(file.parentPath, file.name))).size;
  }
  return bytes / mebibyte;
}
