import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { findPostgres } from '../../src/base/engines/installation/installation.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import { distributesBy } from '../support/compute-engines.ts';
import { definitionDifferences, withNodeFromSnapshot } from '../support/sql-cases/same-definitions.ts';
import { detailsOf, judgeFile, resultOf } from './judge-file.ts';
import { Judge } from './judge.ts';
import { regressionDatabase, RegressionSession } from './psql.ts';
import { distributedRecords, regressionRecords, type Results } from './recorded.ts';
import { report } from './report.ts';
import { testFiles } from './schedule.ts';
import { runStatements, withSecondComputeNode, withServers } from './servers.ts';
import { regressionTests, type RegressionTests } from './sources.ts';

/** As PostgreSQL's own test driver sets them. */
const settings = [
  "lc_messages = 'C'",
  "lc_monetary = 'C'",
  "lc_numeric = 'C'",
  "lc_time = 'C'",
  "default_text_search_config = 'pg_catalog.english'",
  "bytea_output = 'hex'",
  "timezone_abbreviations = 'Default'",
];

/** The servers of these tests have no such role. */
const application = 'application';

const recorded = distributesBy === undefined ? regressionRecords : distributedRecords;

export interface RegressionOrder {
  /** Names of test files; empty: all. */
  readonly chosen: readonly string[];
  /** Replaces the recorded verdicts of these files. */
  readonly records: boolean;
  /** Directory for the statements that differ. */
  readonly details: string | undefined;
}

/**
 * Runs PostgreSQL's regression tests on both servers. Sets the exit code if a verdict is worse than the recorded one, or if another
 * compute node has other definitions.
 */
export async function runRegression({ chosen, records, details }: RegressionOrder): Promise<void> {
  if (records && distributesBy === 'last')
    throw new Error('verdicts are recorded only for KLUSTER_TEST_DISTRIBUTE=first');
  const tests = await regressionTests(await findPostgres());
  const files = await testFiles(tests, chosen);
  const results: Results = {};
  await withServers(async ({ plain, compute }, directory, engines) => {
    const sessions = {
      plain: await sessionOn(plain, tests, join(directory, 'printed', 'plain')),
      compute: await sessionOn(compute, tests, join(directory, 'printed', 'compute')),
    };
    const judge = new Judge();
    const reported = new Set<string>();
    const compareWith = async (other: SqlAddress): Promise<void> => {
      for (const difference of await definitionDifferences(compute, other, {
        application,
        databases: ['postgres', regressionDatabase],
      })) {
        if (!reported.has(difference)) console.log(difference);
        reported.add(difference);
        process.exitCode = 1;
      }
    };
    await withSecondComputeNode(engines, directory, async (second) => {
      for (const file of files) {
        const judged = await judgeFile(sessions, judge, file);
        results[file.name] = resultOf(judged);
        if (details !== undefined) await writeFile(join(details, file.name), detailsOf(judged));
        report(file.name, results, recorded);
        await compareWith(second);
      }
      console.log('a compute node from a snapshot');
      // equivclass.sql adds their operators to a built-in family, which no dump can have.
      await runStatements(compute, regressionDatabase, [
        'DROP TYPE IF EXISTS int8alias1, int8alias2 CASCADE',
      ]);
      await withNodeFromSnapshot(engines, { directory, application }, compareWith);
    });
  });
  if (records) await recorded.write(results);
}

async function sessionOn(
  address: SqlAddress,
  tests: RegressionTests,
  directory: string,
): Promise<RegressionSession> {
  await mkdir(directory, { recursive: true });
  await runStatements(address, 'postgres', [
    `CREATE DATABASE ${regressionDatabase}`,
    ...settings.map((setting) => `ALTER DATABASE ${regressionDatabase} SET ${setting}`),
  ]);
  return new RegressionSession(await findPostgres(), address, tests, directory);
}
