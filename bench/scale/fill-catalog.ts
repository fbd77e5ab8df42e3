import { createAccount } from '../../src/base/engines/mysql/accounts/accounts.ts';
import { quoteAccount } from '../../src/base/engines/mysql/session/quote.ts';
import { metadataDatabaseName } from '../../src/control/catalog/database/database.ts';
import { clusterScope } from '../../src/control/catalog/trust/credentials.ts';
import { clusterId } from '../../src/base/core/ids.ts';
import { seal } from '../../src/base/core/trust/seal.ts';
import type { SqlSession } from '../../src/base/engines/sql.ts';
import { agentPort, firstSqlPort, lastSqlPort, type Layout, passwordOf } from './layout.ts';

/** Earlier machines have lower ids, e.g. the placeholder row. */
const firstMachine = 1000;
const accounts = [
  'management',
  'replication',
  'compute',
  'monitor',
  'compute_superuser',
  'application',
  'metadata',
] as const;

/**
 * Inserts all machines, clusters, shards and nodes in one transaction, as jobs would do: active nodes of rbr
 * shards, whose first node is the recorded primary. Each statement gets its rows as one JSON parameter.
 */
export async function fillCatalog(session: SqlSession, layout: Layout, catalogKey: string): Promise<void> {
  for (const id of numbers(layout.clusters).map((index) => String(index + 1))) {
    const account = quoteAccount(`kluster_compute_${id}`, '%');
    await session.query(`CREATE TABLE commit_log_cluster_${id} LIKE commit_log_template_table`);
    await session.query(`CREATE TABLE ddl_ops_log_cluster_${id} LIKE ddl_ops_log_template_table`);
    await session.query(createAccount(account, passwordOf('metadata')));
    await session.query(`GRANT SELECT, INSERT, UPDATE ON ${metadataDatabaseName}.* TO ${account}`);
  }
  await session.query('START TRANSACTION');
  for (const [statement, rows] of [...statements(layout, catalogKey), ...computeStatements(layout)]) {
    await session.execute(statement, [JSON.stringify(rows)], { timeoutMs: 120_000 });
  }
  for (const statement of derived) await session.query(statement);
  await session.query('COMMIT');
}

function statements(layout: Layout, catalogKey: string): readonly (readonly [string, readonly unknown[]])[] {
  const machines = numbers(layout.agents).map((agent) => ({
    id: firstMachine + agent,
    hostaddr: layout.addressOf(agent),
    port: agentPort,
    range: `${String(firstSqlPort)}-${String(lastSqlPort)}`,
  }));
  const clusters = numbers(layout.clusters).map((index) => ({ id: index + 1 }));
  const credentials = clusters.flatMap(({ id }) =>
    accounts.map((purpose) => ({
      scope: clusterScope(clusterId(id)),
      purpose,
      password: seal(catalogKey, 'catalog-credentials', passwordOf(purpose)),
    })),
  );
  const nodes = layout.all();
  const shards = nodes.filter(({ isSource }) => isSource);
  return [
    [
      `INSERT INTO server_nodes (id, hostaddr, machine_type, nodemgr_port, rack_id, port_range, datadir, logdir,
         wal_log_dir, comp_datadir, total_mem, total_cpu_cores)
       SELECT id, hostaddr, 'storage', port, '1', port_range, '/srv', '/srv', '/srv', '/srv', 65536, 32
         FROM JSON_TABLE(?, '$[*]' COLUMNS (id INT PATH '$.id', hostaddr VARCHAR(64) PATH '$.hostaddr',
           port INT PATH '$.port', port_range VARCHAR(64) PATH '$.range')) AS given`,
      machines,
    ],
    [
      `INSERT INTO server_nodes_stats (id) SELECT id FROM JSON_TABLE(?, '$[*]' COLUMNS (id INT PATH '$.id')) AS given`,
      machines,
    ],
    [
      `INSERT INTO kluster_agents (hostaddr, agent_port, last_seen)
       SELECT hostaddr, port, UTC_TIMESTAMP(6) FROM JSON_TABLE(?, '$[*]' COLUMNS (
         hostaddr VARCHAR(64) PATH '$.hostaddr', port INT PATH '$.port')) AS given`,
      machines,
    ],
    [
      `INSERT INTO db_clusters (id, name, nick_name, owner, ddl_log_tblname, ha_mode)
       SELECT id, CONCAT('cluster_', id), CONCAT('simulated-', id), 'bench', CONCAT('ddl_ops_log_cluster_', id), 'rbr'
         FROM JSON_TABLE(?, '$[*]' COLUMNS (id INT PATH '$.id')) AS given`,
      clusters,
    ],
    [
      `INSERT INTO kluster_credentials (scope, purpose, user_name, sealed_password)
       SELECT scope, purpose, CONCAT('kluster_', purpose), password FROM JSON_TABLE(?, '$[*]' COLUMNS (
         scope VARCHAR(64) PATH '$.scope', purpose VARCHAR(32) PATH '$.purpose',
         password VARCHAR(1024) PATH '$.password')) AS given`,
      credentials,
    ],
    [
      `INSERT INTO shards (id, name, db_cluster_id, sync_num, num_nodes)
       SELECT id, CONCAT('shard_', number), cluster, 1, 3 FROM JSON_TABLE(?, '$[*]' COLUMNS (
         id INT PATH '$.shard', number INT PATH '$.shardNumber', cluster INT PATH '$.cluster')) AS given`,
      shards,
    ],
    [
      `INSERT INTO shard_nodes (id, hostaddr, port, user_name, passwd, shard_id, db_cluster_id, svr_node_id, status,
         member_state)
       SELECT node + 1, hostaddr, port, 'monitor', 'monitor', shard, cluster, ${String(firstMachine)} + agent, 'active',
              IF(is_source, 'source', 'replica')
         FROM JSON_TABLE(?, '$[*]' COLUMNS (node INT PATH '$.node', agent INT PATH '$.agent',
           hostaddr VARCHAR(64) PATH '$.hostaddr', port INT PATH '$.port', shard INT PATH '$.shard',
           cluster INT PATH '$.cluster', is_source BOOLEAN PATH '$.isSource')) AS given`,
      nodes,
    ],
    [
      `INSERT INTO kluster_instances (instance_id, engine, machine_id, memory_mb, shard_node_id)
       SELECT instance_id, 'mysql', ${String(firstMachine)} + agent, 250, node + 1
         FROM JSON_TABLE(?, '$[*]' COLUMNS (node INT PATH '$.node', agent INT PATH '$.agent',
           instance_id VARCHAR(63) PATH '$.instanceId')) AS given`,
      nodes,
    ],
  ];
}

function computeStatements(layout: Layout): ReturnType<typeof statements> {
  const given = `JSON_TABLE(?, '$[*]' COLUMNS (id INT PATH '$.id', agent INT PATH '$.agent', cluster INT PATH '$.cluster',
    hostaddr VARCHAR(64) PATH '$.hostaddr', port INT PATH '$.port', instance_id VARCHAR(63) PATH '$.instanceId')) AS given`;
  const machine = `${String(firstMachine)} + agent`;
  return [
    `INSERT INTO comp_nodes (id, name, hostaddr, port, db_cluster_id, user_name, passwd, status, svr_node_id)
     SELECT id, CONCAT('comp_', id), hostaddr, port, cluster, 'abc', 'abc', 'active', ${machine} FROM ${given}`,
    `INSERT INTO kluster_instances (instance_id, engine, machine_id, comp_node_id)
     SELECT instance_id, 'postgres', ${machine}, id FROM ${given}`,
  ].map((statement) => [statement, layout.comps()]);
}

const derived = [
  'INSERT INTO kluster_topology (cluster_id, generation) SELECT id, 1 FROM db_clusters',
  'INSERT INTO kluster_topology_applied (comp_node_id, generation) SELECT id, 1 FROM comp_nodes',
  "INSERT INTO kluster_all_ddl_progress (cluster_id, comp_id, op_id, extension_version) SELECT db_cluster_id, id, 0, '1.9' FROM comp_nodes",
  'INSERT INTO kluster_all_members (cluster_id, comp_id) SELECT db_cluster_id, id FROM comp_nodes',
  'INSERT INTO kluster_all_leases (cluster_id, comp_id, beat, seconds, delivered) SELECT db_cluster_id, id, 0, 15, 0 FROM comp_nodes',
];

const numbers = (count: number): readonly number[] => Array.from({ length: count }, (_, index) => index);
