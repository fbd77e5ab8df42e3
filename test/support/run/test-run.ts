import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { useOtherMysql } from './other-mysql.ts';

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

/** Called once in the main process, before workers are started. */
export function announceTestRun(): void {
  useOtherMysql();
  process.env[directoryVariable] = join(
    tmpdir(),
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
