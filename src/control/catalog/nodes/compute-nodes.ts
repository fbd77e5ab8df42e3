import {
  clusterId,
  computeNodeId,
  instanceId,
  machineId,
  type ClusterId,
  type ComputeNodeId,
  type InstanceId,
  type MachineId,
} from '../../../base/core/ids.ts';
import type { ComputeNode, HostPort, NodeStatus } from '../../../base/core/model.ts';
import { oneOf } from '../database/columns.ts';
import type { Credential } from '../trust/credentials.ts';
import { firstRow, givenIds, numberOf, textOf, type Sql, type SqlRow } from '../database/sql.ts';
import { nodeStatuses } from './storage-nodes.ts';
import { topologyChanged } from '../topology-changed.ts';
import { hidePasswordsFromXpanel } from '../xpanel.ts';

export interface NewComputeNode extends HostPort {
  readonly clusterId: ClusterId;
  readonly machineId: MachineId;
  readonly instanceId: InstanceId;
  readonly status: NodeStatus;
  /**
   * The application's account. Consoles log in with it, so its password is in public columns as plain text.
   */
  readonly application: Credential;
  /** 0: no limit. */
  readonly cpuCores?: number;
  readonly maximumConnections?: number;
  /** Memory that the node reserves on its machine. */
  readonly memoryMb: number;
}

export interface ComputeNodeFilter {
  readonly clusterId?: ClusterId;
  readonly machineId?: MachineId;
}

const selectNodes = `
  SELECT node.id, node.db_cluster_id, node.svr_node_id, instance.instance_id, node.name, node.hostaddr, node.port,
         COALESCE(agent.agent_port, machine.nodemgr_port) AS agent_port, node.status
    FROM comp_nodes AS node JOIN kluster_instances AS instance ON instance.comp_node_id = node.id
         JOIN server_nodes AS machine ON machine.id = node.svr_node_id
         LEFT JOIN kluster_agents AS agent ON agent.hostaddr = machine.hostaddr`;

const parseNode = (row: SqlRow): ComputeNode => ({
  id: computeNodeId(numberOf(row, 'id')),
  clusterId: clusterId(numberOf(row, 'db_cluster_id')),
  machineId: machineId(numberOf(row, 'svr_node_id')),
  instanceId: instanceId(textOf(row, 'instance_id')),
  name: textOf(row, 'name'),
  hostaddr: textOf(row, 'hostaddr'),
  port: numberOf(row, 'port'),
  agentPort: numberOf(row, 'agent_port'),
  status: oneOf(row, 'status', nodeStatuses),
});

/** The PostgreSQL servers of clusters: comp_nodes, with the instance of each node. */
export class ComputeNodes {
  /** The role of the applications of each cluster. */
  async applicationUsers(sql: Sql): Promise<ReadonlyMap<number, string>> {
    const select = `SELECT db_cluster_id, MIN(COALESCE(JSON_VALUE(extra_props, '$.application'), user_name)) AS name
      FROM comp_nodes GROUP BY db_cluster_id`;
    return new Map(
      await sql.rows(select, [], (row) => [numberOf(row, 'db_cluster_id'), textOf(row, 'name')] as const),
    );
  }

  /**
   * Adds a node with an id that no compute node has ever had. A repeated call with the same instance returns
   * the same node and changes nothing. `ClusterLogs` creates the node's partition of the commit log.
   */
  async insert(sql: Sql, node: NewComputeNode): Promise<Pick<ComputeNode, 'id' | 'name'>> {
    const existing = await this.findByInstance(sql, node.instanceId);
    if (existing !== undefined) return existing;
    const id = await nextId(sql);
    const name = `comp${String(id)}`;
    const { application, maximumConnections = 0, cpuCores = 0 } = node;
    await sql.execute(
      `INSERT INTO comp_nodes (id, name, db_cluster_id, svr_node_id, hostaddr, port, user_name, passwd, status,
         cpu_cores, max_conns) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      [
        id,
        name,
        node.clusterId,
        node.machineId,
        node.hostaddr,
        node.port,
        application.user,
        application.password,
        node.status,
        Math.ceil(cpuCores),
        maximumConnections,
      ],
    );
    await sql.execute(
      `INSERT INTO kluster_instances (instance_id, engine, machine_id, memory_mb, comp_node_id)
       VALUES (?, 'postgres', ?, ?, ?)`,
      [node.instanceId, node.machineId, node.memoryMb, id],
    );
    await hidePasswordsFromXpanel(sql);
    await topologyChanged(sql, node.clusterId);
    return { id, name };
  }

  find(sql: Sql, id: ComputeNodeId): Promise<ComputeNode | undefined> {
    return firstRow(sql, `${selectNodes} WHERE node.id = ?`, [id], parseNode);
  }

  findByInstance(sql: Sql, id: InstanceId): Promise<ComputeNode | undefined> {
    return firstRow(sql, `${selectNodes} WHERE instance.instance_id = ?`, [id], parseNode);
  }

  findByAddress(sql: Sql, at: HostPort): Promise<ComputeNode | undefined> {
    return firstRow(
      sql,
      `${selectNodes} WHERE node.hostaddr = ? AND node.port = ?`,
      [at.hostaddr, at.port],
      parseNode,
    );
  }

  list(sql: Sql, filter: ComputeNodeFilter = {}): Promise<readonly ComputeNode[]> {
    const { clusterId: cluster = null, machineId: machine = null } = filter;
    return sql.rows(
      `${selectNodes} WHERE (? IS NULL OR node.db_cluster_id = ?) AND (? IS NULL OR node.svr_node_id = ?)
       ORDER BY node.id`,
      [cluster, cluster, machine, machine],
      parseNode,
    );
  }

  listOfClusters(sql: Sql, ids: readonly ClusterId[]): Promise<readonly ComputeNode[]> {
    return sql.rows(
      `${selectNodes} WHERE node.db_cluster_id IN ${givenIds} ORDER BY node.id`,
      [JSON.stringify(ids)],
      parseNode,
    );
  }

  async setStatus(sql: Sql, id: ComputeNodeId, status: NodeStatus): Promise<void> {
    await sql.execute('UPDATE comp_nodes SET status = ? WHERE id = ?', [status, id]);
  }

  async setPort(sql: Sql, node: Pick<ComputeNode, 'id' | 'clusterId'>, port: number): Promise<void> {
    await sql.execute('UPDATE comp_nodes SET port = ? WHERE id = ?', [port, node.id]);
    await topologyChanged(sql, node.clusterId);
  }

  async setApplication(
    sql: Sql,
    cluster: ClusterId,
    { user, password }: NewComputeNode['application'],
  ): Promise<void> {
    await sql.execute('UPDATE comp_nodes SET user_name = ?, passwd = ? WHERE db_cluster_id = ?', [
      user,
      password,
      cluster,
    ]);
    await hidePasswordsFromXpanel(sql);
  }

  /** Limits the CPU cores of a node; 0: no limit. */
  async setCpuCores(sql: Sql, id: ComputeNodeId, cores: number): Promise<void> {
    await sql.execute('UPDATE comp_nodes SET cpu_cores = ? WHERE id = ?', [Math.ceil(cores), id]);
  }

  /** Has no effect if there is no such node. */
  async remove(sql: Sql, id: ComputeNodeId): Promise<void> {
    const node = await this.find(sql, id);
    if (node === undefined) return;
    await sql.execute('DELETE FROM comp_nodes WHERE id = ?', [id]);
    await forgetMember(sql, node.clusterId, id);
    await topologyChanged(sql, node.clusterId);
  }
}

/** Deletes the rows that a compute node has written about itself. */
export async function forgetMember(sql: Sql, cluster: ClusterId, id: ComputeNodeId): Promise<void> {
  await sql.execute('DELETE FROM kluster_all_ddl_progress WHERE comp_id = ?', [id]);
  // The other compute nodes then end its transactions, and release their locks.
  for (const table of ['kluster_all_members', 'kluster_all_lock_answers'])
    await sql.execute(`DELETE FROM ${table} WHERE cluster_id = ? AND comp_id = ?`, [cluster, id]);
  await forgetLease(sql, cluster, id);
}

/** Releases the advisory locks of a compute node, and lets no listener wait for its commits. */
async function forgetLease(sql: Sql, cluster: ClusterId, node: ComputeNodeId): Promise<void> {
  const its = 'WHERE cluster_id = ? AND comp_id = ?';
  for (const statement of [
    `DELETE FROM kluster_all_leases ${its}`,
    `DELETE FROM kluster_all_advisory_locks ${its}`,
    `DELETE FROM kluster_all_waits ${its}`,
    `UPDATE kluster_all_notifications SET state = 'aborted' ${its} AND state = 'pending'`,
  ])
    await sql.execute(statement, [cluster, node]);
}

/**
 * Consoles and compute nodes read the sequence from this table. Only its last row is needed; the counter
 * stays when rows are deleted.
 */
async function nextId(sql: Sql): Promise<ComputeNodeId> {
  const { insertId } = await sql.execute('INSERT INTO comp_nodes_id_seq () VALUES ()');
  await sql.execute('DELETE FROM comp_nodes_id_seq WHERE id < ?', [insertId]);
  return computeNodeId(insertId);
}
