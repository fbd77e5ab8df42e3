import type { ClusterId } from '../../../base/core/ids.ts';
import { textOf } from '../../../base/engines/sql.ts';
import type { Sql } from '../database/sql.ts';

/** The keys of the sequences whose creating transaction has ended. A key begins with the token of this transaction. */
export function settledSequences(sql: Sql, cluster: ClusterId): Promise<readonly string[]> {
  return sql.rows(
    `SELECT id FROM kluster_all_shared_sequences AS own WHERE cluster_id = ? AND NOT EXISTS (
       SELECT 1 FROM kluster_all_lockers AS locker
        WHERE locker.cluster_id = own.cluster_id AND token = CAST(REGEXP_SUBSTR(own.id, '^[0-9]+') AS UNSIGNED))`,
    [cluster],
    (row) => textOf(row, 'id'),
  );
}

export async function forgetSequences(sql: Sql, cluster: ClusterId, keys: readonly string[]): Promise<void> {
  for (const key of keys)
    await sql.execute('DELETE FROM kluster_all_shared_sequences WHERE cluster_id = ? AND id = ?', [
      cluster,
      key,
    ]);
}
