import { createHash } from 'node:crypto';
import { firstRow, type Sql } from '../../../control/catalog/database/sql.ts';
import type { ClusterId } from '../../../base/core/ids.ts';

export const invitationHours = 24;

const digest = (secret: string): string => createHash('sha256').update(secret).digest('hex');

/** Each cluster has at most one invitation. The catalog knows only the digest of its secret. */
export const pairInvitations = {
  /** Replaces an earlier one. */
  async put(sql: Sql, cluster: ClusterId, secret: string): Promise<void> {
    await sql.execute(
      `REPLACE INTO kluster_pair_invitations (cluster_id, digest, valid_until) VALUES (?, ?, NOW() + INTERVAL ? HOUR)`,
      [cluster, digest(secret), invitationHours],
    );
  },

  async isValid(sql: Sql, cluster: number, secret: string): Promise<boolean> {
    const found = await firstRow(
      sql,
      'SELECT 1 FROM kluster_pair_invitations WHERE cluster_id = ? AND digest = ? AND valid_until > NOW()',
      [cluster, digest(secret)],
      () => true,
    );
    return found ?? false;
  },

  async remove(sql: Sql, cluster: ClusterId): Promise<void> {
    await sql.execute('DELETE FROM kluster_pair_invitations WHERE cluster_id = ?', [cluster]);
  },
};
