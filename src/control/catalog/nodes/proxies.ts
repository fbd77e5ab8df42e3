import {
  clusterId,
  computeNodeId,
  instanceId,
  shardId,
  type ClusterId,
  type ComputeNodeId,
  type InstanceId,
  type MachineId,
  type ShardId,
} from '../../../base/core/ids.ts';
import {
  proxyProtocols,
  type HostPort,
  type NodeStatus,
  type ProxyNode,
  type ProxyProtocol,
} from '../../../base/core/model.ts';
import { oneOf } from '../database/columns.ts';
import type { Credential } from '../trust/credentials.ts';
import { firstRow, numberOf, textOf, type Sql, type SqlRow } from '../database/sql.ts';
import { nodeStatuses } from './storage-nodes.ts';
import { hidePasswordsFromXpanel } from '../xpanel.ts';

interface NewProxy extends HostPort {
  readonly kind: string;
  readonly protocol: ProxyProtocol;
  readonly clusterId: ClusterId;
  readonly compId: ComputeNodeId;
  readonly machineId: MachineId;
  readonly instanceId: InstanceId;
  /** Clients find the account and its password in public columns. */
  readonly application: Credential;
}

/** Clients find the proxies for MySQL in the public table. */
const tables: Readonly<Record<ProxyProtocol, string>> = {
  mysql: 'proxysql_nodes',
  postgres: 'kluster_poolers',
};

const columns = 'kind, db_cluster_id, comp_node_id, svr_node_id, instance_id, hostaddr, port, status';

const selectProxies = `
  SELECT proxy.db_cluster_id, proxy.comp_node_id, comp.name AS comp_name, proxy.instance_id, proxy.hostaddr, proxy.port,
         proxy.protocol, proxy.kind, proxy.status, COALESCE(agent.agent_port, machine.nodemgr_port) AS agent_port
    FROM (SELECT 'mysql' AS protocol, ${columns} FROM ${tables.mysql}
          UNION ALL SELECT 'postgres', ${columns} FROM ${tables.postgres}) AS proxy
         JOIN comp_nodes AS comp ON comp.id = proxy.comp_node_id
         JOIN server_nodes AS machine ON machine.id = proxy.svr_node_id
         LEFT JOIN kluster_agents AS agent ON agent.hostaddr = machine.hostaddr`;

const parseProxy = (row: SqlRow): ProxyNode => ({
  kind: textOf(row, 'kind'),
  protocol: oneOf(row, 'protocol', proxyProtocols),
  clusterId: clusterId(numberOf(row, 'db_cluster_id')),
  compId: computeNodeId(numberOf(row, 'comp_node_id')),
  compName: textOf(row, 'comp_name'),
  instanceId: instanceId(textOf(row, 'instance_id')),
  hostaddr: textOf(row, 'hostaddr'),
  port: numberOf(row, 'port'),
  agentPort: numberOf(row, 'agent_port'),
  status: oneOf(row, 'status', nodeStatuses),
});

/** The proxies and poolers of clusters. Each is deleted with its compute node. */
export class Proxies {
  /** Adds an active proxy. Can be repeated. */
  async insert(sql: Sql, proxy: NewProxy): Promise<void> {
    const { kind, protocol, application, hostaddr, port } = proxy;
    await sql.execute(
      `INSERT INTO ${tables[protocol]} (${columns}) VALUES (?, ?, ?, ?, ?, ?, ?, 'active') AS given
       ON DUPLICATE KEY UPDATE hostaddr = given.hostaddr, port = given.port, status = given.status`,
      [kind, proxy.clusterId, proxy.compId, proxy.machineId, proxy.instanceId, hostaddr, port],
    );
    if (protocol !== 'mysql') return;
    await sql.execute(
      `UPDATE ${tables.mysql} SET user_name = ?, passwd = ? WHERE comp_node_id = ? AND kind = ?`,
      [application.user, application.password, proxy.compId, kind],
    );
    await hidePasswordsFromXpanel(sql);
  }

  /** Those of one cluster, or all. */
  list(sql: Sql, cluster: ClusterId | null = null): Promise<readonly ProxyNode[]> {
    return sql.rows(
      `${selectProxies} WHERE ? IS NULL OR proxy.db_cluster_id = ? ORDER BY proxy.comp_node_id, proxy.protocol, proxy.kind`,
      [cluster, cluster],
      parseProxy,
    );
  }

  findByAddress(sql: Sql, { hostaddr, port }: HostPort): Promise<ProxyNode | undefined> {
    return firstRow(
      sql,
      `${selectProxies} WHERE proxy.hostaddr = ? AND proxy.port = ?`,
      [hostaddr, port],
      parseProxy,
    );
  }

  async setStatus(
    sql: Sql,
    { protocol, kind, compId }: Pick<ProxyNode, 'protocol' | 'kind' | 'compId'>,
    status: NodeStatus,
  ): Promise<void> {
    await sql.execute(`UPDATE ${tables[protocol]} SET status = ? WHERE comp_node_id = ? AND kind = ?`, [
      status,
      compId,
      kind,
    ]);
  }

  /** Removes all of one kind from a cluster. */
  async remove(
    sql: Sql,
    cluster: ClusterId,
    { protocol, name }: { readonly protocol: ProxyProtocol; readonly name: string },
  ): Promise<void> {
    await sql.execute(`DELETE FROM ${tables[protocol]} WHERE db_cluster_id = ? AND kind = ?`, [
      cluster,
      name,
    ]);
  }

  /** The shards that proxies of MySQL clients lead to. */
  shards(sql: Sql): Promise<readonly ShardId[]> {
    return sql.rows(
      `SELECT id FROM shards WHERE db_cluster_id IN (SELECT db_cluster_id FROM ${tables.mysql}) ORDER BY id`,
      [],
      (row) => shardId(numberOf(row, 'id')),
    );
  }
}
