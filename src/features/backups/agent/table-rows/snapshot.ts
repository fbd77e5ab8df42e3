import { isDeepStrictEqual } from 'node:util';
import type { NamedTables } from '../../../../base/core/parameters/table-name.ts';
import { withPostgres } from '../../../../base/engines/postgres/connection.ts';
import type { TableName } from '../../../../base/engines/mysql/user-tables.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { withMysql } from '../../../../base/engines/mysql/session/connection.ts';
import { withReadLocks } from '../../../../base/engines/mysql/table-digest.ts';
import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { readShardedTables, type ShardedTable } from '../../../../base/engines/postgres/sharded-tables.ts';
import { withTextSession } from '../../../../base/engines/postgres/text-session.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { SqlAddress, SqlSession } from '../../../../base/engines/sql.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { tablesOf } from '../../engines/named-tables.ts';
import type { SelectedTable } from './dump-program.ts';

/** The primary of a shard. */
interface Primary extends SqlAddress {
  readonly id: number;
}

export interface SnapshotSource {
  readonly compute: SqlAddress & { readonly database: string };
  readonly primaries: readonly Primary[];
}

/** ER_LOCK_WAIT_TIMEOUT */
const lockTimeout = 1205;
const attempts = 20;
/** In ms; applications can finish their transactions meanwhile. */
const againMs = 2000;

type Named = Pick<NamedTables, 'schema' | 'table'>;

/** Without what other tables can change, such as the number of a group. */
type Place = Pick<ShardedTable, 'schema' | 'name' | 'relation' | 'database' | 'table' | 'shard'>;

interface Survey {
  readonly listed: readonly SelectedTable[];
  readonly places: readonly Place[];
}

export interface SnapshotTables {
  /** Also views and partitioned tables. */
  readonly listed: readonly SelectedTable[];
  readonly sharded: readonly SelectedTable[];
}

/**
 * Opens a session of a compute node that reads all rows as they were at one moment, on all shards. If the tables are
 * on several shards, nobody can write to them for the time that it takes to open one snapshot per shard.
 * @throws KlusterError copied_table_busy, tables_not_found
 */
export async function withSnapshot<T>(
  { compute, primaries }: SnapshotSource,
  named: Named,
  signal: AbortSignal,
  work: (session: SqlSession, tables: SnapshotTables) => Promise<T>,
): Promise<T> {
  return withTextSession(compute, signal, async (session) => {
    await refuseViews(session);
    for (let attempt = 1; attempt <= attempts; attempt += 1) {
      const found = await survey(compute, named, signal);
      const { listed, places } = found;
      const isOpen = await open(session, { places, locks: locksFor(places, primaries) }, signal);
      // A migration for which it has waited may have put rows into tables that were not listed.
      if (isOpen && isDeepStrictEqual(await survey(compute, named, signal), found)) {
        const sharded = places.map(({ schema, name }) => ({ schema, table: name, hasRows: true }));
        return work(session, { listed, sharded });
      }
      await session.query('ROLLBACK');
      await sleep(againMs, signal);
    }
    throw new KlusterError(
      'copied_table_busy',
      'transactions of several seconds write to the tables, or DDL changes them all the time',
    );
  });
}

async function survey(
  compute: SnapshotSource['compute'],
  named: Named,
  signal: AbortSignal,
): Promise<Survey> {
  const listed = await withPostgres(compute, signal, (session) => tablesOf(session, named));
  if (listed.length === 0)
    throw new KlusterError('tables_not_found', 'the tables have just been dropped or renamed');
  const nameOf = (schema: string, table: string): string => JSON.stringify([schema, table]);
  const names = new Set(listed.map(({ schema, table }) => nameOf(schema, table)));
  const sharded = await readShardedTables(compute, signal, compute.database);
  const places = sharded
    .filter(({ schema, name }) => names.has(nameOf(schema, name)))
    .map(({ schema, name, relation, database, table, shard }) => ({
      schema,
      name,
      relation,
      database,
      table,
      shard,
    }));
  return { listed, places };
}

/**
 * The owner of a table can replace it by a view at any moment. Its functions must not run with the rights of this
 * session. Older minor versions do not have the setting.
 */
async function refuseViews(session: SqlSession): Promise<void> {
  await session.rows(
    "SELECT set_config(name, 'view', false) FROM pg_settings WHERE name = 'restrict_nonsystem_relation_kind'",
  );
}

interface Lock {
  readonly primary: Primary;
  readonly tables: readonly TableName[];
}

/** Locks for the tables on each shard. One shard needs none: its snapshot is of one moment anyway. */
function locksFor(places: readonly Place[], primaries: readonly Primary[]): readonly Lock[] {
  if (new Set(places.map(({ shard }) => shard)).size < 2) return [];
  return primaries.flatMap((primary) => {
    const tables = places.filter(({ shard }) => shard === 'all' || shard === primary.id);
    return tables.length === 0 ? [] : [{ primary, tables }];
  });
}

/** Opens the snapshot of each shard. False if transactions of others did not end in time. */
async function open(
  session: SqlSession,
  { places, locks }: { readonly places: readonly Place[]; readonly locks: readonly Lock[] },
  signal: AbortSignal,
): Promise<boolean> {
  await session.query('BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY');
  const tables = places.map(({ schema, name }) => `ONLY ${quoteIdentifier(schema)}.${quoteIdentifier(name)}`);
  // Waits for migrations first: a snapshot cannot read a table that one of them has changed meanwhile.
  for (const table of tables) await session.query(`LOCK TABLE ${table} IN ACCESS SHARE MODE`);
  try {
    await withLocks(locks, signal, async () => {
      for (const table of tables) await session.query(`SELECT 1 FROM ${table} LIMIT 1`);
    });
    return true;
  } catch (error) {
    if (!(error instanceof EngineSqlError) || error.errno !== lockTimeout) throw error;
    return false;
  }
}

async function withLocks(
  [first, ...others]: readonly Lock[],
  signal: AbortSignal,
  work: () => Promise<void>,
): Promise<void> {
  if (first === undefined) return work();
  await withMysql(first.primary, signal, (session) =>
    withReadLocks(session, first.tables, () => withLocks(others, signal, work)),
  );
}
