import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, statfsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';

/**
 * A run of vitest. All its temporary files are in `directory`. All processes that its tests start have the
 * environment variable `KLUSTER_TEST_RUN=<id>` or `directory` in their arguments. So leftovers can be
 * distinguished from those of other runs on this machine.
 */
export interface TestRun {
  readonly id: string;
  readonly directory: string;
}

/** Set in the main process of vitest; its workers inherit it. */
const directoryVariable = 'KLUSTER_TEST_DIRECTORY';
/**
 * Set in running workers. Processes started by tests inherit it, but the workers' own /proc entries do not
 * show it.
 */
export const markerVariable = 'KLUSTER_TEST_RUN';

const namePrefix = 'kluster-test-';
/** The id of a run starts with the process id of its main process. */
const runName = /^kluster-test-(\d+)\.[0-9a-f]+$/;

const memoryDirectory = '/dev/shm';
/** In bytes; the files of a run need a third of it. */
const roomInMemory = 10 * 1024 ** 3;

/**
 * Servers wait for the disk at each commit, and each new one copies its template. So the files are kept in memory if there is
 * enough of it, unless TMPDIR names a place. Tests kill processes and not the kernel, so flushes prove nothing for them.
 */
function placeOfRuns(): string {
  const mount = readFileSync('/proc/mounts', 'utf8')
    .split('\n')
    .findLast((line) => line.includes(` ${memoryDirectory} tmpfs `));
  if (process.env['TMPDIR'] !== undefined || mount === undefined || mount.includes('noexec')) return tmpdir();
  const { bavail, bsize } = statfsSync(memoryDirectory);
  return Math.min(bavail * bsize, process.availableMemory()) >= roomInMemory ? memoryDirectory : tmpdir();
}

/** Called once in the main process, before workers are started. */
export function announceTestRun(): void {
  process.env[directoryVariable] = join(
    placeOfRuns(),
    `${namePrefix}${process.pid}.${randomBytes(3).toString('hex')}`,
  );
}

/** Runs whose main process was killed, so that nobody has cleaned up. */
export async function abandonedRuns(): Promise<TestRun[]> {
  const parent = dirname(currentTestRun().directory);
  const runs: TestRun[] = [];
  for (const name of await readdir(parent)) {
    const pid = runName.exec(name)?.[1];
    if (pid !== undefined && !existsSync(`/proc/${pid}`)) runs.push(runIn(join(parent, name)));
  }
  return runs;
}

function runIn(directory: string): TestRun {
  return { id: basename(directory).slice(namePrefix.length), directory };
}

/** The run of this process. */
export function currentTestRun(): TestRun {
  const directory = process.env[directoryVariable];
  if (directory === undefined)
    throw new Error(`${directoryVariable} is not set: run tests with this project's vitest.config.ts`);
  return runIn(directory);
}
