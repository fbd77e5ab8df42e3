import type { ClusterId, ComputeNodeId, InstanceId, StorageNodeId } from '../../../base/core/ids.ts';
import type { HostPort } from '../../../base/core/model.ts';
import { numberOf, type Sql } from '../database/sql.ts';

/** The sizes of nodes in the catalog. Placement reads the memory, and consoles the other columns. */

export async function setMemory(sql: Sql, instance: InstanceId, memoryMb: number): Promise<void> {
  await sql.execute('UPDATE kluster_instances SET memory_mb = ? WHERE instance_id = ?', [memoryMb, instance]);
}

/** Never lowers it. A metadata server without an agent has no reservation. */
export async function raiseMetadataMemory(sql: Sql, at: HostPort, memoryMb: number): Promise<void> {
  await sql.execute(
    `UPDATE kluster_instances instance JOIN meta_db_nodes node ON node.id = instance.meta_node_id
        SET instance.memory_mb = ? WHERE node.hostaddr = ? AND node.port = ? AND instance.memory_mb < ?`,
    [memoryMb, at.hostaddr, at.port, memoryMb],
  );
}

export async function setBufferPool(sql: Sql, id: StorageNodeId, sizeMb: number): Promise<void> {
  await sql.execute('UPDATE shard_nodes SET innodb_buffer_pool_MB = ? WHERE id = ?', [sizeMb, id]);
}

/** The number of clients that a compute node accepts. */
export async function setClients(sql: Sql, id: ComputeNodeId, clients: number): Promise<void> {
  await sql.execute('UPDATE comp_nodes SET max_conns = ? WHERE id = ?', [clients, id]);
}

/** For each compute node of the cluster; 0: the default. */
export function clientLimits(sql: Sql, cluster: ClusterId): Promise<readonly number[]> {
  return sql.rows('SELECT max_conns FROM comp_nodes WHERE db_cluster_id = ?', [cluster], (row) =>
    numberOf(row, 'max_conns'),
  );
}

/** The clients that the compute nodes of all other clusters accept together. */
export async function clientsElsewhere(sql: Sql, cluster: ClusterId, byDefault: number): Promise<number> {
  const [clients = 0] = await sql.rows(
    'SELECT COALESCE(SUM(IF(max_conns = 0, ?, max_conns)), 0) AS clients FROM comp_nodes WHERE db_cluster_id <> ?',
    [byDefault, cluster],
    (row) => numberOf(row, 'clients'),
  );
  return clients;
}
