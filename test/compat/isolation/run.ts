import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { findOriginalPostgres } from '../../../src/engines/installation/installation.ts';
import { cleanEnvironment } from '../../../src/system/run-program.ts';
import type { SqlAddress } from '../../../src/engines/sql.ts';
import { runOrFail } from '../../../src/setup/run-program.ts';
import { isolationRecords, type FileResult, type Results } from '../recorded.ts';
import type { RegressionOrder } from '../regression.ts';
import { report } from '../report.ts';
import { runStatements, withServers } from '../servers.ts';
import { regressionTests } from '../sources.ts';
import { isolationVerdict, permutationsIn, type Permutation } from './permutations.ts';
import { rowSpecs } from './specs.ts';

/** In seconds; the tester cancels a step that waits for longer. */
const stepSeconds = 2;
const specDeadlineMs = 10 * 60_000;

/**
 * The tester asks this function whether a session waits for a lock, and PostgreSQL knows only its own locks. A session waits
 * on a shard if the shards have as many waiting transactions as there are sessions that wait for an answer.
 */
const findWaitsOnShards = [
  'SET kluster.local_ddl = on',
  'ALTER FUNCTION pg_isolation_test_session_is_blocked RENAME TO is_blocked_here',
  `CREATE FUNCTION pg_catalog.pg_isolation_test_session_is_blocked(asked int, sessions int[]) RETURNS boolean
     RETURN is_blocked_here(asked, sessions) OR (
       SELECT bool_or(pid = asked) AND count(*) <= (
         SELECT sum(answer[1]::int) FROM kluster.shards() AS shard, kluster.query_on_shard(shard.id::int,
           'SELECT COUNT(DISTINCT REQUESTING_THREAD_ID) FROM performance_schema.data_lock_waits') AS answer)
         FROM pg_stat_activity WHERE pid = ANY (sessions) AND wait_event IN ('Extension', 'AppendReady')) IS TRUE`,
];

/** Runs PostgreSQL's isolation specs on both servers. Sets the exit code if a verdict is worse than the recorded one. */
export async function runIsolation({ chosen, records, details }: RegressionOrder): Promise<void> {
  const postgres = await findOriginalPostgres();
  const specs = join(dirname((await regressionTests(postgres)).directory), 'isolation', 'specs');
  const { file, args } = postgres.command('pg_config', ['--pkglibdir']);
  const libraries = (await runOrFail([file, ...args], 'Run `npm run setup`.')).trim();
  const tester = join(libraries, 'pgxs', 'src', 'test', 'isolation', 'isolationtester');
  const results: Results = {};
  await withServers(async ({ plain, compute }, directory) => {
    await runStatements(compute, 'postgres', findWaitsOnShards);
    for (const name of chosen.length === 0 ? rowSpecs : chosen) {
      const on = (server: SqlAddress, suffix: string): Promise<readonly Permutation[]> =>
        runSpec(server, {
          tester,
          spec: join(specs, `${name}.spec`),
          output: join(details ?? directory, `${name}.${suffix}`),
        });
      results[name] = resultOf(await on(plain, 'plain'), await on(compute, 'compute'));
      report(name, results, isolationRecords);
    }
  });
  if (records) await isolationRecords.write(results);
}

interface SpecFiles {
  readonly tester: string;
  readonly spec: string;
  readonly output: string;
}

async function runSpec(
  server: SqlAddress,
  { tester, spec, output }: SpecFiles,
): Promise<readonly Permutation[]> {
  // A spec that has failed leaves its tables.
  await runStatements(server, 'postgres', ['DROP SCHEMA public CASCADE', 'CREATE SCHEMA public']);
  const { hostaddr, port, user, password } = server;
  const [reading, printed] = [await open(spec), await open(output, 'w')];
  try {
    const child = spawn(tester, [`host=${hostaddr} port=${String(port)} user=${user} dbname=postgres`], {
      stdio: [reading.fd, printed.fd, printed.fd],
      env: { ...cleanEnvironment, PGPASSWORD: password, PGISOLATIONTIMEOUT: String(stepSeconds) },
      timeout: specDeadlineMs,
    });
    await once(child, 'exit');
  } finally {
    await Promise.all([reading.close(), printed.close()]);
  }
  return permutationsIn(await readFile(output, 'utf8'));
}

function resultOf(plain: readonly Permutation[], compute: readonly Permutation[]): FileResult {
  const different: Record<string, number[]> = {};
  for (const [index, expected] of plain.entries()) {
    const verdict = isolationVerdict(expected, compute[index]);
    if (verdict !== 'equal') (different[verdict] ??= []).push(index + 1);
  }
  return { statements: plain.length, different };
}
