import { numberOf, type SqlSession } from '../../sql.ts';
import { quoteAccount } from '../session/quote.ts';
import { isSuperReadOnly } from '../replication/read-only.ts';

/** Compute nodes read these tables of performance_schema to find deadlocks over several shards. */
const tables = ['data_lock_waits', 'data_locks', 'events_transactions_current'] as const;

/** @param account quoted */
export const lockWaitGrants = (account: string): readonly string[] =>
  tables.map((table) => `GRANT SELECT ON performance_schema.${table} TO ${account}`);

/**
 * Gives these rights to an account that an earlier version has created. Like all accounts, they are not replicated, and
 * neither is anything else that the session does afterwards.
 * @returns false if they are missing and the server is read-only
 */
export async function allowLockWaits(session: SqlSession, user: string): Promise<boolean> {
  const [row] = await session.rows(
    "SELECT COUNT(*) AS granted FROM mysql.tables_priv WHERE User = ? AND Db = 'performance_schema'",
    [user],
  );
  if (row !== undefined && numberOf(row, 'granted') >= tables.length) return true;
  if (await isSuperReadOnly(session)) return false;
  await session.query('SET SESSION sql_log_bin = OFF');
  for (const grant of lockWaitGrants(quoteAccount(user, '%'))) await session.query(grant);
  return true;
}
