import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { withServers, type Compared } from '../servers.ts';
import { differenceOf } from './differences.ts';
import type { Failure, Outcome, Suite } from './suite.ts';

export interface SuiteOrder {
  /** Names of tests, which run as one part; empty: the whole suite. */
  readonly chosen: readonly string[];
  /** Directory for the errors of tests that fail only on the compute node. */
  readonly details: string | undefined;
}

const namesOf = (failures: readonly Failure[]): ReadonlySet<string> =>
  new Set(failures.map(({ test }) => test));

/** Tests that fail on the compute node are run on the plain server. They do not count if they fail there too. */
async function runPart(
  suite: Suite,
  part: readonly string[],
  servers: Compared<SqlAddress>,
  directory: string,
): Promise<Outcome> {
  const { tests, failures } = await suite.run(part, servers.compute, directory);
  if (failures.length === 0) return { tests, failures };
  const plain = await suite.run([...namesOf(failures)], servers.plain, directory);
  const everywhere = namesOf(plain.failures);
  for (const test of everywhere) console.log(`  fails on PostgreSQL too: ${test}`);
  return { tests: tests - everywhere.size, failures: failures.filter(({ test }) => !everywhere.has(test)) };
}

function summarise(name: string, outcomes: readonly Outcome[]): void {
  const tests = outcomes.reduce((sum, outcome) => sum + outcome.tests, 0);
  const failures = outcomes.flatMap((outcome) => outcome.failures);
  console.log(
    `${name}: ${String(tests)} tests, ${String(failures.length)} failures only on the compute node`,
  );
  for (const difference of new Set(failures.map(differenceOf))) {
    const count = failures.filter((failure) => differenceOf(failure) === difference).length;
    console.log(`  ${String(count)}: ${difference?.text ?? 'NOT EXPLAINED'}`);
    if (difference === undefined) process.exitCode = 1;
  }
}

/** Sets the exit code if a test fails only on the compute node, and no known difference explains it, or if a part tests nothing. */
export async function runSuite(suite: Suite, { chosen, details }: SuiteOrder): Promise<void> {
  const all = await suite.parts();
  const outcomes: Outcome[] = [];
  await withServers(async (servers, directory) => {
    for (const part of chosen.length === 0 ? all : [chosen]) {
      const outcome = await runPart(suite, part, servers, directory);
      outcomes.push(outcome);
      if (outcome.tests <= 0) process.exitCode = 1;
      console.log(`${part[0] ?? ''} … ${part.at(-1) ?? ''}: ${String(outcome.tests)} tests`);
      for (const test of namesOf(outcome.failures.filter((failure) => differenceOf(failure) === undefined)))
        console.log(`  not explained: ${test}`);
      const errors = outcome.failures.map(({ test, error }) => `### ${test}\n${error}\n`);
      if (details !== undefined) await appendFile(join(details, suite.name), errors.join(''));
    }
  });
  summarise(suite.name, outcomes);
}
