import type { Credential } from '../../catalog/trust/credentials.ts';
import { metadataDatabaseName, type MetadataDatabase } from '../../catalog/database/database.ts';
import { quoteIdentifier, quoteOption } from '../../../base/engines/mysql/session/quote.ts';
import { textOf } from '../../../base/engines/sql.ts';

/** Users of consoles mark alarms as handled, and choose who gets which alarms. */
const writable = { cluster_alarm_info: 'UPDATE', cluster_alarm_user: 'INSERT, UPDATE, DELETE' };

/**
 * Consoles read the public tables with the restricted account that meta_db_nodes names. This account cannot
 * read the manager's private tables (`kluster_…`).
 * @throws KlusterError stale_epoch when another manager has become the leader
 */
export async function openMetadataReading(
  database: MetadataDatabase,
  monitor: Credential,
  signal: AbortSignal,
): Promise<void> {
  await database.define(async (session) => {
    const tables = await session.rows(
      String.raw`SELECT TABLE_NAME AS name FROM information_schema.TABLES
        WHERE TABLE_SCHEMA = ? AND TABLE_NAME NOT LIKE 'kluster\_%' AND TABLE_NAME NOT IN
          (SELECT Table_name FROM mysql.tables_priv WHERE User = ? AND Db = ?)`,
      [metadataDatabaseName, monitor.user, metadataDatabaseName],
    );
    for (const table of tables) {
      const name = `${quoteIdentifier(metadataDatabaseName)}.${quoteIdentifier(textOf(table, 'name'))}`;
      await session.query(`GRANT SELECT ON ${name} TO ${quoteOption(monitor.user)}@'%'`);
    }
    const granted = await session.rows(
      "SELECT Table_name AS name FROM mysql.tables_priv WHERE User = ? AND Db = ? AND FIND_IN_SET('Update', Table_priv)",
      [monitor.user, metadataDatabaseName],
    );
    for (const [table, privileges] of Object.entries(writable)) {
      if (granted.some((row) => textOf(row, 'name') === table)) continue;
      const name = `${quoteIdentifier(metadataDatabaseName)}.${quoteIdentifier(table)}`;
      await session.query(`GRANT ${privileges} ON ${name} TO ${quoteOption(monitor.user)}@'%'`);
    }
  }, signal);
}
