import { defaultRetention, type Retention } from '../../../base/core/backups/retention.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { firstRow, numberOf, type Sql, type SqlRow } from '../database/sql.ts';

const parse = (row: SqlRow): Retention => ({ days: numberOf(row, 'days'), images: numberOf(row, 'images') });

/** How long the backups of each cluster are kept, also after the cluster is deleted. */
export const backupRetentions = {
  async of(sql: Sql, cluster: ClusterId): Promise<Retention> {
    const select = 'SELECT days, images FROM kluster_backup_retentions WHERE cluster_id = ?';
    return (await firstRow(sql, select, [cluster], parse)) ?? defaultRetention;
  },

  async set(sql: Sql, cluster: ClusterId, { days, images }: Retention): Promise<void> {
    await sql.execute(
      `INSERT INTO kluster_backup_retentions (cluster_id, days, images) VALUES (?, ?, ?) AS given
       ON DUPLICATE KEY UPDATE days = given.days, images = given.images`,
      [cluster, days, images],
    );
  },

  async remove(sql: Sql, cluster: ClusterId): Promise<void> {
    await sql.execute('DELETE FROM kluster_backup_retentions WHERE cluster_id = ?', [cluster]);
  },
};
