import type { Credential } from '../../catalog/trust/credentials.ts';
import type { MetadataDatabase } from '../../catalog/database/database.ts';
import { commitLogTable, definitionLogTable } from '../../catalog/logs/cluster-logs.ts';
import { anyHost } from '../../../base/engines/mysql/accounts/accounts.ts';
import {
  hasWideMonitorGrants,
  narrowMonitorGrants,
} from '../../../base/engines/mysql/accounts/monitor-grants.ts';
import { quoteAccount, quoteIdentifier } from '../../../base/engines/mysql/session/quote.ts';
import { textOf } from '../../../base/engines/sql.ts';
import { hidePasswordsFromXpanel } from '../../catalog/xpanel.ts';

/** Users of consoles mark alarms as handled, and choose who gets which alarms. */
const writable = { cluster_alarm_info: 'UPDATE', cluster_alarm_user: 'INSERT, UPDATE, DELETE' };

/** The manager's own tables, and the logs of clusters. A DDL log has the verifiers of passwords, and values of applications. */
const isPrivate = (table: string): boolean =>
  table.startsWith('kluster_') ||
  [commitLogTable, definitionLogTable].some(
    (nameOf) => table.startsWith(nameOf('')) && table !== nameOf('template_table'),
  );

/**
 * Consoles read the public tables with the restricted account that meta_db_nodes names. What earlier versions have
 * granted it besides is revoked.
 * @throws KlusterError stale_epoch when another manager has become the leader
 */
export async function openMetadataReading(
  database: MetadataDatabase,
  { user }: Credential,
  signal: AbortSignal,
): Promise<void> {
  const account = quoteAccount(user, anyHost);
  const on = (table: string): string => `${quoteIdentifier(database.name)}.${quoteIdentifier(table)}`;
  await database.define(async (session) => {
    const names = async (query: string, values: readonly string[] = []): Promise<readonly string[]> =>
      (await session.rows(query, values)).map((row) => textOf(row, 'name'));
    const withRight = (privilege: string): Promise<readonly string[]> =>
      names(
        'SELECT Table_name AS name FROM mysql.tables_priv WHERE User = ? AND Db = ? AND FIND_IN_SET(?, Table_priv)',
        [user, database.name, privilege],
      );
    if (await hasWideMonitorGrants(session, user)) await narrowMonitorGrants(session, user);
    const readable = await withRight('Select');
    for (const table of readable.filter(isPrivate))
      await session.query(`REVOKE IF EXISTS SELECT ON ${on(table)} FROM ${account}`);
    const tables = await names(
      'SELECT TABLE_NAME AS name FROM information_schema.TABLES WHERE TABLE_SCHEMA = ?',
      [database.name],
    );
    for (const table of tables)
      if (!isPrivate(table) && !readable.includes(table))
        await session.query(`GRANT SELECT ON ${on(table)} TO ${account}`);
    const changeable = await withRight('Update');
    for (const [table, privileges] of Object.entries(writable))
      if (!changeable.includes(table))
        await session.query(`GRANT ${privileges} ON ${on(table)} TO ${account}`);
  }, signal);
  // Earlier versions have left the passwords of proxies.
  await database.write(hidePasswordsFromXpanel, signal);
}
