import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';

/** The assertions of the extension that have failed in a log of PostgreSQL. A server that never ran has none. */
export async function failedAssertions(log: string): Promise<readonly string[]> {
  if (!existsSync(log)) return [];
  return (await readFile(log, 'utf8')).match(/assertion of kluster failed at .*/g) ?? [];
}

/**
 * A failed assertion ends its session, which a test with faults could take for one of its own faults. Those that a
 * test has asked for (`kluster.fault_point`) do not count.
 */
export async function requireNoFailedAssertion(log: string): Promise<void> {
  const failed = (await failedAssertions(log)).filter((line) => !line.includes('base/fault.c'));
  if (failed.length > 0) throw new Error(`${log}:\n${[...new Set(failed)].join('\n')}`);
}
