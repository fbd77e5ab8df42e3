import { numberOf, textOf, type SqlSession } from '../sql.ts';
import { quoteIdentifier, quoteText } from './quote.ts';
import { textArray } from './text-array.ts';

/** A table of one database of a compute node. */
export interface RoutedTable {
  readonly schema: string;
  readonly name: string;
}

/** Moves the route of tables to another shard, which must already have the same rows. */
export function rerouteStatement(tables: readonly RoutedTable[], shard: number): string {
  return tables
    .map(
      ({ schema, name }) =>
        `ALTER FOREIGN TABLE ${quoteIdentifier(schema)}.${quoteIdentifier(name)} OPTIONS (SET shard ${quoteText(String(shard))})`,
    )
    .join('; ');
}

/**
 * Starts a transaction in which `rerouteStatement` locks the tables. Other users of the tables wait until it
 * ends. The statement fails with lock_not_available if an open transaction of another session uses a table
 * for longer than `lockMs`.
 * @param entry the entry of the DDL log with the same change, which this compute node can skip
 */
export async function beginHolding(session: SqlSession, lockMs: number, entry: number): Promise<void> {
  await session.query('BEGIN');
  await session.query('SET LOCAL kluster.local_ddl = on');
  await session.query(`SET LOCAL lock_timeout = ${String(lockMs)}`);
  // Statements wait for the commit. If a crash loses it, the compute node finds the change in the DDL log.
  await session.query('SET LOCAL synchronous_commit = off');
  await session.execute(
    `INSERT INTO kluster.ddl_progress (scope, op_id) VALUES ('database', $1)
     ON CONFLICT (scope) DO UPDATE SET op_id = GREATEST(ddl_progress.op_id, EXCLUDED.op_id)`,
    [entry],
  );
}

/** Sessions with open transactions that use the tables, for messages. */
export async function tableUsers(
  session: SqlSession,
  tables: readonly RoutedTable[],
): Promise<readonly string[]> {
  const rows = await session.rows(
    `SELECT DISTINCT 'process ' || activity.pid || ' of ' || COALESCE(activity.usename, 'nobody') || ', for '
                     || round(extract(epoch FROM now() - activity.xact_start)) || ' s' AS transaction
       FROM pg_locks AS lock JOIN pg_stat_activity AS activity ON activity.pid = lock.pid
       JOIN pg_class AS relation ON relation.oid = lock.relation
       JOIN pg_namespace AS schema ON schema.oid = relation.relnamespace
      WHERE lock.granted AND lock.pid <> pg_backend_pid() AND activity.xact_start IS NOT NULL
        AND lock.database = (SELECT oid FROM pg_database WHERE datname = current_database())
        AND (schema.nspname::text, relation.relname::text) IN (SELECT * FROM unnest($1::text[], $2::text[]))`,
    [textArray(tables.map(({ schema }) => schema)), textArray(tables.map(({ name }) => name))],
  );
  return rows.map((row) => textOf(row, 'transaction'));
}

/** The last entry of the DDL log that the compute node has applied. */
export async function appliedDefinition(session: SqlSession): Promise<number> {
  const [row] = await session.rows('SELECT applied::float8 FROM kluster.ddl_position()');
  return row === undefined ? 0 : numberOf(row, 'applied');
}
