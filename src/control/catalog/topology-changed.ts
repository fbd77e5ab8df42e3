import type { ClusterId } from '../../base/core/ids.ts';
import type { Sql } from './database/sql.ts';

/**
 * Must be called in every transaction that changes the topology for compute nodes: shards, nodes, primaries,
 * other compute nodes, or accounts. The catalog's methods that add or remove nodes or change a primary do
 * this; changes of a status do not. After the commit, each compute node gets the new topology
 * (`src/control/ha/watch/compute-watch.ts`).
 */
export async function topologyChanged(sql: Sql, cluster: ClusterId): Promise<void> {
  await sql.execute(
    `INSERT INTO kluster_topology (cluster_id, generation) VALUES (?, 1)
     ON DUPLICATE KEY UPDATE generation = generation + 1`,
    [cluster],
  );
}
