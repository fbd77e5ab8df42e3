import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import {
  snapshotDeadlineMs,
  type DefinitionSnapshot,
  type SnapshotItem,
} from '../../../core/definition-snapshot.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { cleanEnvironment } from '../../../system/run-program.ts';
import type { PostgresInstallation } from '../../installation/installation.ts';
import { numberOf, textOf, textOrNull, type SqlRow } from '../../sql.ts';
import { withAgentSession } from '../agent-session.ts';
import { databaseArgument } from '../quote.ts';
import { sessionOptions, settingsStatement } from '../session-settings.ts';
import { readArchive, type DumpedObject } from './archive.ts';
import { describingSettings, leftOut, readerName } from './description.ts';
import { block, dumpedItems, itemOf, type Query } from './dumped-items.ts';
import { firstQueries, lastQueries } from './globals.ts';
import { markQueries, selectFilledViews, selectGate } from './marks.ts';
import { proofOf } from './proof.ts';

/** A compute node of this machine, with a superuser. */
export interface SnapshotSource {
  readonly installation: PostgresInstallation;
  readonly login: {
    readonly host: string;
    readonly port: number;
    readonly user: string;
    readonly password?: string;
  };
  /** The role that the manager makes for applications. */
  readonly application: string;
  readonly signal: AbortSignal;
}

const run = promisify(execFile);
const largestDump = 256 * 1024 * 1024;
/** Each may lock a table until the end of its transaction. */
const marksInItem = 200;
/** A part must fit into one statement for the metadata server, and into the memory of an applier. */
const partLength = 1024 * 1024;

/** The owner of a database can set these for all its sessions. */
const options = `${sessionOptions} -c lc_monetary=C -c kluster.show_foreign_tables=off`;

/** Only the mode for pg_upgrade keeps the numbers and the order of columns, on which the tables on the shards depend. */
async function dumpOf(
  { installation, login, signal }: SnapshotSource,
  database: string,
): Promise<readonly DumpedObject[]> {
  const { file, args } = installation.command('pg_dump', [
    `--dbname=${databaseArgument(database)}`,
    '--format=custom',
    '--schema-only',
    '--binary-upgrade',
    '--quote-all-identifiers',
    '--no-publications',
    '--no-subscriptions',
    '--no-password',
  ]);
  const env = {
    ...cleanEnvironment,
    PGHOST: login.host,
    PGPORT: String(login.port),
    PGUSER: login.user,
    PGPASSWORD: login.password ?? '',
    PGAPPNAME: readerName,
    PGOPTIONS: options,
  };
  return readArchive(
    (await run(file, [...args], { env, signal, encoding: 'buffer', maxBuffer: largestDump })).stdout,
  );
}

function inDatabase<Result>(
  { login, signal }: SnapshotSource,
  database: string,
  work: (query: Query) => Promise<Result>,
): Promise<Result> {
  return withAgentSession(
    { ...login, database, options, application_name: readerName, query_timeout: snapshotDeadlineMs },
    signal,
    async (session) => {
      await session.query(
        settingsStatement({ ...describingSettings, lock_timeout: '200', quote_all_identifiers: 'on' }),
      );
      return work(async (text) => (await session.query<SqlRow>(text)).rows);
    },
  );
}

async function statementsOf(query: Query, texts: readonly string[]): Promise<readonly string[]> {
  let statements: readonly string[] = [];
  for (const text of texts)
    statements = statements.concat((await query(text)).map((row) => textOf(row, 'source')));
  return statements;
}

const itemsOf = async (query: Query, texts: readonly string[]): Promise<readonly SnapshotItem[]> =>
  (await statementsOf(query, texts)).map((source) => itemOf(source));

/** A dump shows them like tables on shards. */
async function refuseLocalTables(query: Query, database: string): Promise<void> {
  const [local] = await query(`WITH RECURSIVE ${leftOut}
    SELECT oid::regclass::text AS name FROM pg_class WHERE relkind = 'r' AND oid >= 16384 AND (tableoid, oid) NOT IN (TABLE left_out) LIMIT 1`);
  if (local !== undefined)
    throw new KlusterError(
      'definitions_not_applied',
      `only this compute node has the table ${textOf(local, 'name')} in database ${database}`,
    );
}

async function itemsOfDatabase(
  query: Query,
  dump: readonly DumpedObject[],
): Promise<readonly SnapshotItem[]> {
  const marks = await statementsOf(query, markQueries);
  const views = new Map((await query(selectFilledViews)).map((row) => [`1259.${textOf(row, 'oid')}`, row]));
  const filling = (view: SqlRow): SnapshotItem =>
    itemOf(textOf(view, 'source'), textOf(view, 'owner'), `view_rows:${textOrNull(view, 'content') ?? '0'};`);
  return [
    ...(await itemsOf(query, [
      "SELECT 'DROP SCHEMA public' AS source WHERE to_regnamespace('public') IS NULL",
    ])),
    ...(await dumpedItems(query, dump)),
    ...Array.from({ length: Math.ceil(marks.length / marksInItem) }, (_, at) =>
      block(marks.slice(at * marksInItem, (at + 1) * marksInItem)),
    ),
    ...dump
      .map(({ address }) => views.get(address))
      .filter((view) => view !== undefined)
      .map(filling),
    ...(await itemsOf(query, [selectGate])),
  ];
}

function partsOf(database: string, items: readonly SnapshotItem[]): DefinitionSnapshot['parts'] {
  const parts: DefinitionSnapshot['parts'] = [];
  let length = partLength;
  for (const item of items) {
    if (length >= partLength) {
      parts.push({ database, items: [] });
      length = 0;
    }
    parts.at(-1)?.items.push(item);
    length += item.source.length;
  }
  return parts;
}

/** The result is right only if the node has got no DDL meanwhile. */
export function takeSnapshot(source: SnapshotSource): Promise<DefinitionSnapshot> {
  const { application } = source;
  return inDatabase(source, 'postgres', async (home) => {
    const [versions = {}] = await home(`
      SELECT current_setting('server_version_num')::int / 10000 AS postgres, split_part(extversion, '.', 2)::int AS extension
        FROM pg_extension WHERE extname = 'kluster'`);
    const parts = partsOf('postgres', await itemsOf(home, firstQueries(application)));
    for (const row of await home(
      "SELECT datname::text FROM pg_database WHERE datname <> 'template0' ORDER BY 1",
    )) {
      const database = textOf(row, 'datname');
      await inDatabase(source, database, async (query) => {
        await refuseLocalTables(query, database);
        const items = await itemsOfDatabase(query, await dumpOf(source, database));
        parts.push(
          ...partsOf(
            database,
            database === 'postgres' ? items : [...items, await proofOf(query, application)],
          ),
        );
      });
    }
    parts.push(
      ...partsOf('postgres', [...(await itemsOf(home, lastQueries)), await proofOf(home, application)]),
    );
    return {
      postgresMajor: numberOf(versions, 'postgres'),
      extensionMinor: numberOf(versions, 'extension'),
      parts,
    };
  });
}
