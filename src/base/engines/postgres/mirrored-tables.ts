import { textOf, textOrNull, type SqlAddress, type SqlSession } from '../sql.ts';
import { withPostgres } from './connection.ts';
import { admitsManager } from './databases.ts';
import { readShardedTables, type ShardedTable } from './sharded-tables.ts';

/** Functions for mirrored tables. They run on a compute node, in superuser sessions. */

export type MirroredTable = Pick<ShardedTable, 'homeDatabase' | 'relation' | 'database' | 'table'>;

/** In ms; other DDL statements hold the lock no longer than `kluster.ddl_lock_timeout`. */
const definitionsTimeoutMs = 90_000;
const copyTimeoutMs = 120_000;

/** From all databases of the compute node. */
export async function readMirroredTables(
  address: SqlAddress,
  signal: AbortSignal,
): Promise<readonly MirroredTable[]> {
  // The tables of the superuser do not make template1 count as used.
  const tables = [
    ...(await readShardedTables(address, signal)).filter(({ homeDatabase }) => homeDatabase !== 'template1'),
    ...(await readShardedTables(address, signal, 'template1')),
  ];
  return tables.filter(({ shard }) => shard === 'all');
}

/** Those with ALLOW_CONNECTIONS false, if the extension is too old to let the manager in. */
export async function readClosedDatabases(session: SqlSession): Promise<readonly string[]> {
  const rows = await session.rows(
    `SELECT datname::text FROM pg_database WHERE NOT (datallowconn OR ${admitsManager}) AND datname <> 'template0'`,
  );
  return rows.map((row) => textOf(row, 'datname'));
}

/** Whether the extension in this database supports mirrored tables on added shards. */
export async function knowsMirrors(session: SqlSession): Promise<boolean> {
  const [row] = await session.rows("SELECT to_regproc('kluster.copy_mirrored') IS NOT NULL AS known");
  return row?.['known'] === true;
}

/** Blocks all DDL in the cluster while `work` runs. The compute node has applied all earlier DDL then. */
export async function holdingDefinitions<T>(
  address: SqlAddress,
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  return withPostgres(address, signal, async (session) => {
    await session.query('BEGIN');
    await session.query('SELECT kluster.hold_definitions()', { timeoutMs: definitionsTimeoutMs });
    const result = await work();
    // Throws if the lock was lost meanwhile.
    await session.query('COMMIT');
    return result;
  });
}

/**
 * Copies the next rows of a table to a shard, in a separate transaction.
 * @returns the position to continue from; null at the end
 */
export async function copyMirroredRows(
  session: SqlSession,
  order: {
    readonly relation: number;
    readonly shard: number;
    readonly after: string | null;
    readonly rows: number;
  },
): Promise<string | null> {
  const [row] = await session.rows(
    'SELECT kluster.copy_mirrored($1, $2, $3, $4) AS next',
    [order.relation, order.shard, order.after, order.rows],
    { timeoutMs: copyTimeoutMs },
  );
  return row === undefined ? null : textOrNull(row, 'next');
}
