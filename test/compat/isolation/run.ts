import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { findOriginalPostgres } from '../../../src/base/engines/installation/installation.ts';
import { cleanEnvironment } from '../../../src/base/system/run-program.ts';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { runOrFail } from '../../../src/control/setup/run-program.ts';
import { isolationRecords, spreadRecords, type FileResult, type Records, type Results } from '../recorded.ts';
import type { RegressionOrder } from '../regression.ts';
import { report } from '../report.ts';
import { runStatements, withSecondComputeNode, withServers } from '../servers.ts';
import { regressionTests } from '../sources.ts';
import { findWaits } from './blocked.ts';
import { isolationVerdict, permutationsIn, type IsolationVerdict, type Permutation } from './permutations.ts';
import { rowSpecs } from './specs.ts';
import { withSpreadSessions } from './spread.ts';

/** In seconds; the tester cancels a step that waits for longer. A deadlock over compute nodes is found within 3 s. */
const stepSeconds = 4;
const specDeadlineMs = 10 * 60_000;

/**
 * Runs PostgreSQL's isolation specs on a plain server, on one compute node, and spread over two. Sets the exit code if a
 * verdict is worse than the recorded one. `nodes`: only with this number of compute nodes.
 */
export async function runIsolation(
  { chosen, records, details }: RegressionOrder,
  nodes: string | undefined,
): Promise<void> {
  if (nodes !== undefined && nodes !== '1' && nodes !== '2')
    throw new Error(`--nodes ${nodes} is neither 1 nor 2`);
  const postgres = await findOriginalPostgres();
  const specs = join(dirname((await regressionTests(postgres)).directory), 'isolation', 'specs');
  const { file, args } = postgres.command('pg_config', ['--pkglibdir']);
  const libraries = (await runOrFail([file, ...args], 'Run `npm run setup`.')).trim();
  const tester = join(libraries, 'pgxs', 'src', 'test', 'isolation', 'isolationtester');
  await withServers(async ({ plain, compute }, directory, engines) => {
    const filesOf = (name: string, suffix: string): SpecFiles => ({
      tester,
      spec: join(specs, `${name}.spec`),
      output: join(details ?? directory, `${name}.${suffix}`),
    });
    const expected = new Map<string, readonly Permutation[]>();
    const compare = async (computes: Servers, recorded: Records<IsolationVerdict>): Promise<void> => {
      const results: Results = {};
      console.log(`compute nodes: ${String(computes.length)}`);
      await runStatements(compute, 'postgres', findWaits(computes[1]));
      for (const name of chosen.length === 0 ? rowSpecs : chosen) {
        const onPlain = expected.get(name) ?? (await runSpec([plain], filesOf(name, 'plain')));
        expected.set(name, onPlain);
        const found = await runSpec(computes, filesOf(name, `compute-${String(computes.length)}`));
        results[name] = resultOf(onPlain, found);
        report(name, results, recorded);
      }
      if (records) await recorded.write(results);
    };
    if (nodes !== '2') await compare([compute], isolationRecords);
    if (nodes !== '1')
      await withSecondComputeNode(engines, directory, (second) => compare([compute, second], spreadRecords));
  });
}

/** The sessions of a spec are spread over these. */
type Servers = readonly [SqlAddress, ...SqlAddress[]];

interface SpecFiles {
  readonly tester: string;
  readonly spec: string;
  readonly output: string;
}

async function runSpec(servers: Servers, files: SpecFiles): Promise<readonly Permutation[]> {
  // A spec that has failed leaves its tables.
  await runStatements(servers[0], 'postgres', ['DROP SCHEMA public CASCADE', 'CREATE SCHEMA public']);
  await withSpreadSessions(servers, (address) => runTester(address, files));
  return permutationsIn(await readFile(files.output, 'utf8'));
}

async function runTester(
  { hostaddr, port, user, password }: SqlAddress,
  { tester, spec, output }: SpecFiles,
): Promise<void> {
  const target = `host=${hostaddr} port=${String(port)} user=${user} dbname=postgres sslmode=disable gssencmode=disable`;
  const [reading, printed] = [await open(spec), await open(output, 'w')];
  try {
    const child = spawn(tester, [target], {
      stdio: [reading.fd, printed.fd, printed.fd],
      env: { ...cleanEnvironment, PGPASSWORD: password, PGISOLATIONTIMEOUT: String(stepSeconds) },
      timeout: specDeadlineMs,
    });
    await once(child, 'exit');
  } finally {
    await Promise.all([reading.close(), printed.close()]);
  }
}

function resultOf(plain: readonly Permutation[], compute: readonly Permutation[]): FileResult {
  const different: Record<string, number[]> = {};
  for (const [index, expected] of plain.entries()) {
    const verdict = isolationVerdict(expected, compute[index]);
    if (verdict !== 'equal') (different[verdict] ??= []).push(index + 1);
  }
  return { statements: plain.length, different };
}
