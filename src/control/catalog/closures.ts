import type { ClusterId } from '../../base/core/ids.ts';
import type { Closure } from '../../base/core/model.ts';
import { oneOf } from './database/columns.ts';
import { textOf, textOrNull, type Sql, type SqlRow } from './database/sql.ts';
import { topologyChanged } from './topology-changed.ts';

/** For a query of `db_clusters`, and `closureOf`. */
export const closureColumns = 'closed.refuses, closed.reason, closed.hint';
export const closureJoin = (cluster: string): string =>
  `LEFT JOIN kluster_closed_clusters AS closed ON closed.cluster_id = ${cluster}.id`;

export function closureOf(row: SqlRow): { readonly closure?: Closure } {
  if (textOrNull(row, 'refuses') === null) return {};
  const refuses = oneOf(row, 'refuses', ['nothing', 'writes', 'queries'] as const);
  return { closure: { refuses, reason: textOf(row, 'reason'), hint: textOf(row, 'hint') } };
}

/** Which clusters refuse writes. Compute nodes learn it with the next topology, and shards with their next check. */
export const closures = {
  async set(sql: Sql, cluster: ClusterId, { refuses, reason, hint }: Closure): Promise<void> {
    await sql.execute(
      'REPLACE INTO kluster_closed_clusters (cluster_id, refuses, reason, hint) VALUES (?, ?, ?, ?)',
      [cluster, refuses, reason, hint],
    );
    await topologyChanged(sql, cluster);
  },

  /** @returns whether it was closed */
  async open(sql: Sql, cluster: ClusterId): Promise<boolean> {
    const { affectedRows } = await sql.execute(
      "UPDATE kluster_closed_clusters SET refuses = 'nothing' WHERE cluster_id = ? AND refuses <> 'nothing'",
      [cluster],
    );
    if (affectedRows === 0) return false;
    // Closed shards have refused the fences of silent compute nodes.
    await sql.execute('UPDATE kluster_all_members SET fenced_shard = 0 WHERE cluster_id = ?', [cluster]);
    await topologyChanged(sql, cluster);
    return true;
  },

  /** Call it when all shards of the opened cluster accept writes. */
  async forget(sql: Sql, cluster: ClusterId): Promise<void> {
    await sql.execute("DELETE FROM kluster_closed_clusters WHERE cluster_id = ? AND refuses = 'nothing'", [
      cluster,
    ]);
  },
};
