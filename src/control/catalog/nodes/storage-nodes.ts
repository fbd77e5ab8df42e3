import { oneOf } from '../database/columns.ts';
import { firstRow, givenIds, numberOf, textOf, type Sql, type SqlRow } from '../database/sql.ts';
import { topologyChanged } from '../topology-changed.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import {
  clusterId,
  instanceId,
  machineId,
  shardId,
  storageNodeId,
  type ClusterId,
  type InstanceId,
  type MachineId,
  type ShardId,
  type StorageNodeId,
} from '../../../base/core/ids.ts';
import type { HostPort, MemberState, NodeStatus, StorageNode } from '../../../base/core/model.ts';
import type { Credential } from '../trust/credentials.ts';

/**
 * Updates node_map_master for a shard: with ha_mode rbr one row per replica with its primary (`ip_port`).
 * Without a given UUID, rows with the same primary keep theirs.
 */
async function mapReplicas(sql: Sql, shard: ShardId, primaryUuid: string | null = null): Promise<void> {
  await sql.execute(
    `INSERT INTO node_map_master (cluster_id, node_host, master_host, master_uuid)
     SELECT replica.db_cluster_id, CONCAT(replica.hostaddr, '_', replica.port),
            CONCAT(source.hostaddr, '_', source.port), COALESCE(?, '')
       FROM shard_nodes AS replica
       JOIN shard_nodes AS source ON source.shard_id = replica.shard_id AND source.member_state = 'source'
       JOIN db_clusters AS cluster ON cluster.id = replica.db_cluster_id AND cluster.ha_mode = 'rbr'
      WHERE replica.shard_id = ? AND replica.member_state = 'replica'
     ON DUPLICATE KEY UPDATE
       master_uuid = IF(? IS NULL AND node_map_master.master_host = VALUES(master_host),
                        node_map_master.master_uuid, VALUES(master_uuid)),
       master_host = VALUES(master_host), cluster_id = VALUES(cluster_id)`,
    [primaryUuid, shard, primaryUuid],
  );
  await sql.execute(
    `DELETE map FROM node_map_master AS map
       JOIN shard_nodes AS source
         ON source.member_state = 'source' AND map.node_host = CONCAT(source.hostaddr, '_', source.port)
      WHERE source.shard_id = ?`,
    [shard],
  );
}

export const nodeStatuses = [
  'creating',
  'active',
  'inactive',
  'deleted',
  'manual_stop',
] as const satisfies readonly NodeStatus[];
export const memberStates = ['source', 'replica'] as const satisfies readonly MemberState[];

export interface NewStorageNode extends HostPort {
  readonly clusterId: ClusterId;
  readonly shardId: ShardId;
  readonly machineId: MachineId;
  readonly instanceId: InstanceId;
  readonly memberState: MemberState;
  readonly status: NodeStatus;
  /** The restricted account for consoles; its password is in public columns as plain text. */
  readonly monitor: Credential;
  /** 0: no limit. */
  readonly cpuCores?: number;
  readonly bufferPoolMb?: number;
  /** Memory that the node reserves on its machine. */
  readonly memoryMb: number;
  readonly maximumStorageGb?: number;
}

export interface StorageNodeFilter {
  readonly clusterId?: ClusterId;
  readonly shardId?: ShardId;
  readonly machineId?: MachineId;
}

const selectNodes = `
  SELECT node.id, node.db_cluster_id, node.shard_id, node.svr_node_id, instance.instance_id, node.hostaddr,
         node.port, COALESCE(agent.agent_port, machine.nodemgr_port) AS agent_port, node.member_state, node.status,
         absent.shard_node_id IS NOT NULL AS is_absent_holder
    FROM shard_nodes AS node JOIN kluster_instances AS instance ON instance.shard_node_id = node.id
         JOIN server_nodes AS machine ON machine.id = node.svr_node_id
         LEFT JOIN kluster_agents AS agent ON agent.hostaddr = machine.hostaddr
         LEFT JOIN kluster_absent_holders AS absent ON absent.shard_node_id = node.id`;

const parseNode = (row: SqlRow): StorageNode => ({
  id: storageNodeId(numberOf(row, 'id')),
  clusterId: clusterId(numberOf(row, 'db_cluster_id')),
  shardId: shardId(numberOf(row, 'shard_id')),
  machineId: machineId(numberOf(row, 'svr_node_id')),
  instanceId: instanceId(textOf(row, 'instance_id')),
  hostaddr: textOf(row, 'hostaddr'),
  port: numberOf(row, 'port'),
  agentPort: numberOf(row, 'agent_port'),
  memberState: oneOf(row, 'member_state', memberStates),
  status: oneOf(row, 'status', nodeStatuses),
  isAbsentHolder: numberOf(row, 'is_absent_holder') === 1,
});

/**
 * The MySQL servers of shards: shard_nodes with the instance of each node. Also updates num_nodes of the
 * shard and node_map_master.
 */
export class StorageNodes {
  /** Can be repeated: the same instance gives the same id and changes nothing. */
  async insert(sql: Sql, node: NewStorageNode): Promise<StorageNodeId> {
    const existing = await firstRow(
      sql,
      `${selectNodes} WHERE instance.instance_id = ? FOR UPDATE OF node, instance`,
      [node.instanceId],
      parseNode,
    );
    if (existing !== undefined) return existing.id;
    const { insertId } = await sql.execute(
      `INSERT INTO shard_nodes (db_cluster_id, shard_id, svr_node_id, hostaddr, port, user_name, passwd, member_state,
         status, cpu_cores, innodb_buffer_pool_MB, max_storage_GB) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      [
        node.clusterId,
        node.shardId,
        node.machineId,
        node.hostaddr,
        node.port,
        node.monitor.user,
        node.monitor.password,
        node.memberState,
        node.status,
        Math.ceil(node.cpuCores ?? 0),
        node.bufferPoolMb ?? 0,
        node.maximumStorageGb ?? 0,
      ],
    );
    await sql.execute(
      `INSERT INTO kluster_instances (instance_id, engine, machine_id, memory_mb, shard_node_id)
       VALUES (?, 'mysql', ?, ?, ?)`,
      [node.instanceId, node.machineId, node.memoryMb, insertId],
    );
    await countNodes(sql, node.shardId);
    await mapReplicas(sql, node.shardId);
    await topologyChanged(sql, node.clusterId);
    return storageNodeId(insertId);
  }

  /** Sets the account that consoles use on all storage nodes of a cluster. */
  async setMonitor(sql: Sql, cluster: ClusterId, { user, password }: Credential): Promise<void> {
    await sql.execute('UPDATE shard_nodes SET user_name = ?, passwd = ? WHERE db_cluster_id = ?', [
      user,
      password,
      cluster,
    ]);
  }

  find(sql: Sql, id: StorageNodeId): Promise<StorageNode | undefined> {
    return firstRow(sql, `${selectNodes} WHERE node.id = ?`, [id], parseNode);
  }

  findByAddress(sql: Sql, at: HostPort): Promise<StorageNode | undefined> {
    return firstRow(
      sql,
      `${selectNodes} WHERE node.hostaddr = ? AND node.port = ?`,
      [at.hostaddr, at.port],
      parseNode,
    );
  }

  list(sql: Sql, filter: StorageNodeFilter = {}): Promise<readonly StorageNode[]> {
    const { clusterId: cluster = null, shardId: shard = null, machineId: machine = null } = filter;
    return sql.rows(
      `${selectNodes} WHERE (? IS NULL OR node.db_cluster_id = ?) AND (? IS NULL OR node.shard_id = ?)
         AND (? IS NULL OR node.svr_node_id = ?) ORDER BY node.id`,
      [cluster, cluster, shard, shard, machine, machine],
      parseNode,
    );
  }

  listOfShards(sql: Sql, ids: readonly ShardId[]): Promise<readonly StorageNode[]> {
    return sql.rows(
      `${selectNodes} WHERE node.shard_id IN ${givenIds} ORDER BY node.id`,
      [JSON.stringify(ids)],
      parseNode,
    );
  }

  /** Only for a node that has its data, or has never had any. */
  async setStatus(sql: Sql, id: StorageNodeId, status: NodeStatus): Promise<void> {
    await sql.execute('UPDATE shard_nodes SET status = ? WHERE id = ?', [status, id]);
    await sql.execute('DELETE FROM kluster_absent_holders WHERE shard_node_id = ?', [id]);
  }

  /**
   * Records that the node loses its data from now on. `isAbsentHolder`: the data may be missing on the other
   * nodes, so the node still counts in the proof of a failover.
   */
  async beginRebuild(sql: Sql, id: StorageNodeId, isAbsentHolder: boolean): Promise<void> {
    await this.setStatus(sql, id, 'creating');
    if (isAbsentHolder)
      await sql.execute('INSERT INTO kluster_absent_holders (shard_node_id) VALUES (?)', [id]);
  }

  /** Limits the CPU cores of a node; 0: no limit. */
  async setCpuCores(sql: Sql, id: StorageNodeId, cores: number): Promise<void> {
    await sql.execute('UPDATE shard_nodes SET cpu_cores = ? WHERE id = ?', [Math.ceil(cores), id]);
  }

  /** Sets the share of reads that compute nodes send to a node. */
  async roWeight(sql: Sql, { id }: StorageNode): Promise<number | undefined> {
    return firstRow(sql, 'SELECT ro_weight FROM shard_nodes WHERE id = ?', [id], (row) =>
      numberOf(row, 'ro_weight'),
    );
  }

  async setRoWeight(sql: Sql, node: StorageNode, weight: number): Promise<void> {
    await sql.execute('UPDATE shard_nodes SET ro_weight = ? WHERE id = ?', [weight, node.id]);
    await topologyChanged(sql, node.clusterId);
  }

  /**
   * Marks this node as the only `source` of its shard and updates node_map_master. `uuid`: server_uuid of the
   * new primary.
   * @throws KlusterError metadata when the node does not belong to the shard
   */
  async setPrimary(sql: Sql, shard: ShardId, id: StorageNodeId, uuid?: string): Promise<void> {
    const nodes = await sql.rows(
      'SELECT id, db_cluster_id FROM shard_nodes WHERE shard_id = ? FOR UPDATE',
      [shard],
      (row) => ({ id: numberOf(row, 'id'), cluster: clusterId(numberOf(row, 'db_cluster_id')) }),
    );
    const primary = nodes.find((node) => node.id === id);
    if (primary === undefined) {
      throw new KlusterError(
        'metadata',
        `storage node ${String(id)} is not a node of shard ${String(shard)}`,
      );
    }
    await sql.execute(
      "UPDATE shard_nodes SET member_state = IF(id = ?, 'source', 'replica') WHERE shard_id = ?",
      [id, shard],
    );
    await mapReplicas(sql, shard, uuid);
    await topologyChanged(sql, primary.cluster);
  }

  /** Has no effect if there is no such node. */
  async remove(sql: Sql, id: StorageNodeId): Promise<void> {
    const node = await this.find(sql, id);
    if (node === undefined) return;
    await sql.execute("DELETE FROM node_map_master WHERE node_host = CONCAT(?, '_', ?)", [
      node.hostaddr,
      node.port,
    ]);
    await sql.execute('DELETE FROM shard_nodes WHERE id = ?', [id]);
    await countNodes(sql, node.shardId);
    await topologyChanged(sql, node.clusterId);
  }
}

async function countNodes(sql: Sql, shard: ShardId): Promise<void> {
  await sql.execute(
    'UPDATE shards SET num_nodes = (SELECT COUNT(*) FROM shard_nodes WHERE shard_id = ?) WHERE id = ?',
    [shard, shard],
  );
}
