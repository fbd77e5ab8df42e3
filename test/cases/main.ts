import { chmod, chown, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type { ClientConfig } from 'pg';
import { errorText } from '../../src/base/core/errors/kluster-error.ts';
import { engineUser } from '../../src/base/engines/installation/installation.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import { defaultHomeDirectory } from '../../src/control/manager/home.ts';
import { status, succeeds } from '../support/command-line.ts';
import { startPostgresIn } from '../support/postgres-process.ts';
import { reservePort } from '../support/run/reserved-port.ts';
import { readCases, type SqlCase } from '../support/sql-cases/case-file.ts';
import { compareCase, type CaseServers } from '../support/sql-cases/compare-case.ts';
import { definitionDifferences } from '../support/sql-cases/same-definitions.ts';

const usage = 'npm run cases -- FILE… [--case NAME] [--cluster NAME] [--home DIRECTORY]';

/** npm runs scripts in the root of the project. */
const typedPath = (path: string): string => resolve(process.env['INIT_CWD'] ?? '.', path);

async function computeNodes(home: string, wanted: string | undefined): Promise<Omit<CaseServers, 'plain'>> {
  const { clusters } = await status(home);
  const [cluster, another] = clusters.filter(
    (one) =>
      wanted === undefined || [String(one.cluster_id), one.cluster_name, one.nick_name].includes(wanted),
  );
  if (cluster === undefined || another !== undefined)
    throw new Error(
      `name one of these clusters with --cluster: ${clusters.map((one) => one.nick_name).join(', ')}`,
    );
  const configOf = async (index: number, account = ['--application']): Promise<ClientConfig> => {
    const choice = [
      '--cluster',
      String(cluster.cluster_id),
      '--comp',
      String(cluster.comps.at(index)?.comp_id),
    ];
    const url = new URL((await succeeds(home, 'url', ...account, ...choice)).trim());
    const [user, password] = [url.username, url.password].map(decodeURIComponent);
    const authority = url.searchParams.get('sslrootcert');
    const ssl = authority !== null && { ca: await readFile(authority, 'utf8') };
    return { host: url.hostname.replaceAll(/[[\]]/g, ''), port: Number(url.port), user, password, ssl };
  };
  if (cluster.comps.length < 2) console.log('The cluster has one compute node, so both sessions use it.');
  return {
    nodes: [await configOf(0), await configOf(-1)],
    async compareNodes(databases) {
      const addressOf = async (index: number): Promise<SqlAddress> => {
        const { host = '', port = 0, user = '', password } = await configOf(index, []);
        return { hostaddr: host, port, user, password: String(password) };
      };
      return definitionDifferences(await addressOf(0), await addressOf(-1), {
        application: (await configOf(0)).user ?? '',
        databases,
      });
    },
  };
}

async function runCases(
  cases: readonly SqlCase[],
  servers: CaseServers,
  signal: AbortSignal,
): Promise<number> {
  const counts = { passed: 0, failed: 0 };
  for (const sqlCase of cases) {
    if (signal.aborted) break;
    const differences = await compareCase(sqlCase, servers);
    const verdict = differences.length === 0 ? 'passed' : 'failed';
    counts[verdict] += 1;
    console.log([`${verdict}: ${sqlCase.name}`, ...differences].join('\n'));
  }
  console.log(`\n${counts.passed} passed, ${counts.failed} failed`);
  return counts.passed === cases.length ? 0 : 1;
}

/** Runs files of cases on a running cluster, beside a plain PostgreSQL that it starts. */
async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    options: { case: { type: 'string', default: '' }, cluster: { type: 'string' }, home: { type: 'string' } },
    allowPositionals: true,
  });
  const cases = positionals
    .map(typedPath)
    .flatMap(readCases)
    .filter(({ name }) => name.includes(values.case));
  if (cases.length === 0) throw new Error(`no case is chosen. Usage: ${usage}`);
  const nodes = await computeNodes(
    typedPath(values.home ?? defaultHomeDirectory(process.env)),
    values.cluster,
  );
  // The running case still removes its database.
  const stop = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => stop.abort());
  const directory = await mkdtemp(join(tmpdir(), 'kluster-cases-'));
  try {
    const { uid, gid } = await engineUser();
    await chmod(directory, 0o755);
    await chown(directory, uid, gid);
    const { port } = await reservePort('127.0.0.1');
    const plain = await startPostgresIn(directory, { hostaddr: '127.0.0.1', port });
    try {
      return await runCases(cases, { ...nodes, plain: plain.address }, stop.signal);
    } finally {
      await plain.stop();
    }
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

try {
  process.exitCode = await main();
} catch (error) {
  console.error(`cases: ${errorText(error)}`);
  process.exitCode = 2;
}
