import { numberOf, type SqlSession } from '../../sql.ts';
import { quoteAccount } from '../session/quote.ts';
import { isSuperReadOnly } from '../replication/read-only.ts';

/** The system tables that compute nodes read. */
export const grantedTables = [
  // To find deadlocks over several shards.
  'performance_schema.data_lock_waits',
  'performance_schema.data_locks',
  'performance_schema.events_transactions_current',
  // To show who waits for whom.
  'performance_schema.metadata_locks',
  'performance_schema.threads',
  // For the sizes of indexes.
  'mysql.innodb_index_stats',
] as const;

/**
 * What compute nodes may see of a server, besides its data. MySQL shows the sizes of files only with PROCESS.
 * @param account quoted
 */
export const computeGrants = (account: string): readonly string[] => [
  `GRANT PROCESS ON *.* TO ${account}`,
  ...grantedTables.map((table) => `GRANT SELECT ON ${table} TO ${account}`),
];

/**
 * Gives these rights to an account that an earlier version has created. Like all accounts, they are not replicated, and
 * neither is anything else that the session does afterwards.
 * @returns false if they are missing and the server is read-only
 */
export async function completeComputeGrants(session: SqlSession, user: string): Promise<boolean> {
  const [row] = await session.rows('SELECT COUNT(*) AS granted FROM mysql.tables_priv WHERE User = ?', [
    user,
  ]);
  if (row !== undefined && numberOf(row, 'granted') >= grantedTables.length) return true;
  if (await isSuperReadOnly(session)) return false;
  await session.query('SET SESSION sql_log_bin = OFF');
  for (const grant of computeGrants(quoteAccount(user, '%'))) await session.query(grant);
  return true;
}
