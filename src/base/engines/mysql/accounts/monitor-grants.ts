import type { SqlSession } from '../../sql.ts';
import { quoteAccount } from '../session/quote.ts';

/**
 * The account's password is in a public table. So it must not have PROCESS, or read the rest of performance_schema: both show
 * statements with their values, and the keys of locked rows.
 */
const statusTables = [
  'replication_applier_status',
  'replication_connection_configuration',
  'replication_connection_status',
  'replication_group_member_stats',
  'replication_group_members',
] as const;

/**
 * What consoles may see of a server.
 * @param account quoted
 */
export const monitorGrants = (account: string): readonly string[] => [
  `GRANT REPLICATION CLIENT ON *.* TO ${account}`,
  ...statusTables.map((table) => `GRANT SELECT ON performance_schema.${table} TO ${account}`),
];

/** Whether the account has the rights that earlier versions gave it. */
export async function hasWideMonitorGrants(session: SqlSession, user: string): Promise<boolean> {
  const query =
    "SELECT 1 FROM mysql.db WHERE User = ? AND Host = '%' AND Db = 'performance_schema' AND Select_priv = 'Y'";
  return (await session.rows(query, [user])).length > 0;
}

/** For a primary. Replicas get the change with the data, also those that never had these rights. */
export async function narrowMonitorGrants(session: SqlSession, user: string): Promise<void> {
  const account = quoteAccount(user, '%');
  for (const grant of monitorGrants(account)) await session.query(grant);
  await session.query(`REVOKE IF EXISTS PROCESS ON *.* FROM ${account}`);
  // Last, because it shows that the change is complete.
  await session.query(`REVOKE IF EXISTS SELECT ON performance_schema.* FROM ${account}`);
}
