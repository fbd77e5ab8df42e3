import { randomBytes } from 'node:crypto';
import { escapeIdentifier, escapeLiteral, type Client, type ClientConfig } from 'pg';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { eventually } from '../catalog/catalog-probe.ts';
import type { SqlCase } from './case-file.ts';
import { rememberGlobals } from './globals.ts';
import { CaseSession, openClient, type Exchange } from './case-session.ts';
import {
  deadlockCheckMs,
  playOnCluster,
  playOnPostgres,
  usualPatience,
  type Patience,
  type Play,
  type Sessions,
} from './play-case.ts';

export interface CaseServers {
  /** Two compute nodes, with the application's account. */
  readonly nodes: readonly [ClientConfig, ClientConfig];
  /** A plain PostgreSQL that nobody else uses, with a superuser. */
  readonly plain: SqlAddress;
  /** Compares the definitions of the compute nodes at the end of a case. */
  readonly compareNodes: (databases: readonly string[]) => Promise<readonly string[]>;
}

/** Their defaults depend on how a server was created. */
const copiedSettings = ['TimeZone', 'DateStyle', 'default_text_search_config', 'lc_monetary'];
const shownLines = 8;
const locale = process.env['KLUSTER_TEST_LOCALE'];

type Defer = (cleanup: () => Promise<unknown>) => void;

/** Gives the plain PostgreSQL the application's role. */
async function prepareRoles(cluster: Client, monitor: Client, password: string): Promise<void> {
  const role = escapeIdentifier(cluster.user ?? '');
  await monitor.query(`CREATE ROLE ${role} LOGIN CREATEDB CREATEROLE PASSWORD ${escapeLiteral(password)}`);
  await monitor.query(`ALTER ROLE ${role} SET deadlock_timeout = ${deadlockCheckMs}`);
  const { rows } = await cluster.query<{ name: string; setting: string }>(
    'SELECT name, setting FROM pg_settings WHERE name = ANY ($1)',
    [copiedSettings],
  );
  for (const { name, setting } of rows)
    await monitor.query(`ALTER ROLE ${role} SET ${escapeIdentifier(name)} = ${escapeLiteral(setting)}`);
}

async function playBoth(
  { requests }: SqlCase,
  { nodes, plain, compareNodes }: CaseServers,
  patience: Patience,
  defer: Defer,
) {
  const administer = async (config: ClientConfig): Promise<Client> => {
    const client = await openClient({
      ...config,
      database: 'postgres',
      query_timeout: usualPatience.deadlineMs,
    });
    defer(() => client.end());
    return client;
  };
  const reference = { host: plain.hostaddr, port: plain.port, password: plain.password };
  const [cluster, monitor] = [
    await administer(nodes[0]),
    await administer({ ...reference, user: plain.user }),
  ];
  const text = requests.map((request) => request.text.toLowerCase()).join('\n');
  // Others may use the cluster meanwhile.
  defer(await rememberGlobals(cluster, (name) => text.includes(name.toLowerCase())));
  defer(await rememberGlobals(monitor, () => true));
  await prepareRoles(cluster, monitor, plain.password);
  const { user = '' } = cluster;
  const database = `sql_case_${randomBytes(4).toString('hex')}`;
  for (const client of [cluster, monitor]) {
    await client.query(
      `CREATE DATABASE ${database} OWNER ${escapeIdentifier(user)} ${locale === undefined ? '' : `TEMPLATE template0 ${locale}`}`,
    );
    defer(() => eventually(() => client.query(`DROP DATABASE ${database} WITH (FORCE)`)));
  }
  const open = async (config: ClientConfig): Promise<CaseSession> => {
    // The other compute node creates the database a moment later.
    const session = await eventually(() => CaseSession.open({ ...config, user, database }));
    defer(() => session.close());
    return session;
  };
  const here: Sessions = [await open(reference), await open(reference)];
  const model = await playOnPostgres(requests, here, { monitor, ...patience }).catch((error: unknown) => {
    throw new Error(`on PostgreSQL, ${errorText(error)}`);
  });
  const there: Sessions = [await open(nodes[0]), await open(nodes[1])];
  const monitors = [cluster, await administer(nodes[1])] as const;
  const found = await playOnCluster(requests, there, { model, monitors, ...patience });
  // They may have left transactions open.
  for (const session of there) await session.close();
  return {
    model,
    found,
    drift: await compareNodes(/\b(?:role|user|database)\b/.test(text) ? ['postgres', database] : [database]),
  };
}

function faultOf(exchange: Exchange, found: Play, model: Play): string | undefined {
  const { request, answer, failure } = exchange;
  const hasWaited = ({ waiting }: Play): boolean => waiting.get(request)?.includes(request) === true;
  if (!request.mayWait && hasWaited(model))
    return 'the case is wrong: PostgreSQL waits for the other session';
  if (!request.mayWait && hasWaited(found)) return 'the cluster waits for the other session';
  const expected = model.exchanges.find((other) => other.request === request);
  if (expected === undefined) return failure && `must succeed: ${answer.at(-1)} (${failure})`;
  if (expected.failure?.startsWith('syntax error') === true) return `the case is wrong: ${expected.failure}`;
  if (answer.join('\n') === expected.answer.join('\n')) return undefined;
  const first = Math.max(
    0,
    answer.findIndex((line, index) => line !== expected.answer[index]),
  );
  const shown = (one: Exchange): string =>
    `${first > 0 ? '… ' : ''}${one.answer
      .slice(first, first + shownLines)
      .join(' ')
      .slice(0, 600)}${one.failure === undefined ? '' : ` (${one.failure})`}`;
  return `cluster:    ${shown(exchange)}\n  PostgreSQL: ${shown(expected)}`;
}

/** Runs a case in a new database of both servers, and removes the database and the roles of the case. @returns the differences */
export async function compareCase(
  sqlCase: SqlCase,
  servers: CaseServers,
  patience = usualPatience,
): Promise<readonly string[]> {
  const cleanups: (() => Promise<unknown>)[] = [];
  const differences: string[] = [];
  try {
    const { model, found, drift } = await playBoth(sqlCase, servers, patience, (cleanup) =>
      cleanups.push(cleanup),
    );
    for (const exchange of found.exchanges) {
      const fault = faultOf(exchange, found, model);
      const { line, text } = exchange.request;
      if (fault !== undefined) differences.push(`${sqlCase.file}:${line}: ${text}\n  ${fault}`);
    }
    differences.push(...drift);
  } catch (error) {
    differences.push(`${sqlCase.file}: ${errorText(error)}`);
  }
  for (const cleanup of cleanups.toReversed())
    await cleanup().catch((error: unknown) => differences.push(`the clean-up failed: ${errorText(error)}`));
  return differences;
}
