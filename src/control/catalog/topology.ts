import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { clusterId, computeNodeId, type ClusterId, type ComputeNodeId } from '../../base/core/ids.ts';
import { isClosed, type HostPort, type NodeStatus } from '../../base/core/model.ts';
import type { ComputeTopology, TopologyNode, TopologyShard } from '../../base/engines/postgres/topology.ts';
import { closureColumns, closureJoin, closureOf } from './closures.ts';
import { dateOf, oneOf } from './database/columns.ts';
import { metadataPurpose } from './compute-access.ts';
import { clusterScope, type Credential, type Credentials } from './trust/credentials.ts';
import type { MetadataNodes } from './nodes/metadata-nodes.ts';
import { NodeAccess } from './node-access.ts';
import { nodeStatuses } from './nodes/storage-nodes.ts';
import { firstRow, numberOf, textOf, type Sql, type SqlRow } from './database/sql.ts';

/** The current topology for one compute node, with the access to send it. */
export interface WantedTopology {
  readonly topology: ComputeTopology & { readonly cluster_id: ClusterId };
  readonly at: HostPort;
  readonly status: NodeStatus;
  readonly access: NodeAccess;
  /** Whether the catalog knows that the compute node has this version. */
  readonly isApplied: boolean;
}

/** Which version of the topology a compute node has. */
export interface TopologyState extends HostPort {
  readonly id: ComputeNodeId;
  readonly clusterId: ClusterId;
  readonly name: string;
  readonly status: NodeStatus;
  /** Whether the compute node lacks the newest version. */
  readonly isBehind: boolean;
}

const selectStates = `
  SELECT comp.id, comp.db_cluster_id, comp.name, comp.hostaddr, comp.port, comp.status,
         wanted.generation > COALESCE(applied.generation, 0) AS is_behind
    FROM comp_nodes AS comp
    JOIN kluster_topology AS wanted ON wanted.cluster_id = comp.db_cluster_id
    LEFT JOIN kluster_topology_applied AS applied ON applied.comp_node_id = comp.id`;

const parseState = (row: SqlRow): TopologyState => ({
  id: computeNodeId(numberOf(row, 'id')),
  clusterId: clusterId(numberOf(row, 'db_cluster_id')),
  name: textOf(row, 'name'),
  hostaddr: textOf(row, 'hostaddr'),
  port: numberOf(row, 'port'),
  status: oneOf(row, 'status', nodeStatuses),
  isBehind: numberOf(row, 'is_behind') === 1,
});

/** The topologies of clusters, and the version that each compute node has. */
export class Topologies {
  private readonly credentials: Credentials;
  private readonly metadataNodes: MetadataNodes;
  private readonly metadataDatabase: string;

  constructor(credentials: Credentials, metadataNodes: MetadataNodes, metadataDatabase: string) {
    this.credentials = credentials;
    this.metadataNodes = metadataNodes;
    this.metadataDatabase = metadataDatabase;
  }

  /**
   * The current topology for a compute node.
   * @throws KlusterError metadata when there is no such compute node
   */
  async wanted(sql: Sql, id: ComputeNodeId): Promise<WantedTopology> {
    const comp = await firstRow(
      sql,
      `SELECT comp.db_cluster_id, comp.name, comp.hostaddr, comp.port, comp.status,
              cluster.name AS cluster_name, wanted.generation, ${closureColumns},
              EXISTS (SELECT 1 FROM kluster_topology_applied AS applied
                       WHERE applied.comp_node_id = comp.id AND applied.generation >= wanted.generation) AS is_applied
         FROM comp_nodes AS comp
         JOIN db_clusters AS cluster ON cluster.id = comp.db_cluster_id
         JOIN kluster_topology AS wanted ON wanted.cluster_id = comp.db_cluster_id
         ${closureJoin('cluster')}
        WHERE comp.id = ?`,
      [id],
      (row) => row,
    );
    if (comp === undefined) {
      throw new KlusterError('metadata', `compute node ${String(id)} is not in the catalog`);
    }
    const cluster = clusterId(numberOf(comp, 'db_cluster_id'));
    const accounts = await this.credentials.list(sql, clusterScope(cluster));
    const access = new NodeAccess(accounts);
    const closed = closureOf(comp);
    return {
      topology: {
        generation: numberOf(comp, 'generation'),
        cluster_id: cluster,
        cluster_name: textOf(comp, 'cluster_name'),
        comp_id: id,
        comp_name: textOf(comp, 'name'),
        metadata: await this.#metadata(sql, accounts.get(metadataPurpose)),
        account: access.account('compute'),
        shards: await shardsOf(sql, cluster),
        certificates: await certificatesOf(sql, cluster),
        comps: await compsOf(sql, cluster, id),
        ...(isClosed(closed) && closed),
      },
      at: { hostaddr: textOf(comp, 'hostaddr'), port: numberOf(comp, 'port') },
      status: oneOf(comp, 'status', nodeStatuses),
      access,
      isApplied: numberOf(comp, 'is_applied') === 1,
    };
  }

  /** Null for clusters of early versions, which have no account for the metadata server. */
  async #metadata(sql: Sql, account: Credential | undefined): Promise<ComputeTopology['metadata']> {
    const primary = await this.metadataNodes.primary(sql);
    if (account === undefined || primary === undefined) return null;
    return { host: primary.hostaddr, port: primary.port, ...account, database: this.metadataDatabase };
  }

  /** Records that the compute node has this version. */
  async recordApplied(sql: Sql, id: ComputeNodeId, generation: number): Promise<void> {
    await sql.execute(
      `INSERT INTO kluster_topology_applied (comp_node_id, generation)
       SELECT id, ? FROM comp_nodes WHERE id = ?
       ON DUPLICATE KEY UPDATE generation = GREATEST(kluster_topology_applied.generation, VALUES(generation))`,
      [generation, id],
    );
  }

  /**
   * Makes an inactive compute node active after it was checked with this version. Has no effect if there is a
   * newer version, or if the node lacks this one.
   */
  async recordServing(sql: Sql, id: ComputeNodeId, generation: number): Promise<void> {
    await sql.execute(
      `UPDATE comp_nodes AS comp
         JOIN kluster_topology AS wanted ON wanted.cluster_id = comp.db_cluster_id AND wanted.generation <= ?
         JOIN kluster_topology_applied AS applied
           ON applied.comp_node_id = comp.id AND applied.generation >= wanted.generation
          SET comp.status = 'active' WHERE comp.id = ? AND comp.status = 'inactive'
          AND NOT EXISTS (SELECT 1 FROM kluster_all_ddl_progress
                           WHERE cluster_id = comp.db_cluster_id AND comp_id = comp.id AND stopped_at <> 0)`,
      [generation, id],
    );
  }

  /**
   * Raises a version that is lower than the one of a compute node. This happens after a restore of the
   * metadata database. Otherwise the compute node would ignore the next topologies.
   */
  async passGeneration(sql: Sql, cluster: ClusterId, generation: number): Promise<void> {
    await sql.execute('UPDATE kluster_topology SET generation = ? WHERE cluster_id = ? AND generation < ?', [
      generation + 1,
      cluster,
      generation,
    ]);
  }

  /**
   * Marks a compute node as inactive until `recordServing`, because it does not answer or cannot read a
   * shard.
   */
  async recordSilent(sql: Sql, id: ComputeNodeId): Promise<void> {
    await sql.execute("UPDATE comp_nodes SET status = 'inactive' WHERE id = ? AND status = 'active'", [id]);
  }

  /**
   * Compute nodes that must get changes of the topology. Nodes that are being created or removed, or were
   * stopped by an operator, are left out.
   */
  states(sql: Sql, cluster?: ClusterId): Promise<readonly TopologyState[]> {
    return sql.rows(
      `${selectStates} WHERE comp.status IN ('active', 'inactive') AND (? IS NULL OR comp.db_cluster_id = ?)
       ORDER BY comp.id`,
      [cluster ?? null, cluster ?? null],
      parseState,
    );
  }

  /** The newest version for each cluster. */
  async generations(sql: Sql): Promise<ReadonlyMap<ClusterId, number>> {
    const rows = await sql.rows('SELECT cluster_id, generation FROM kluster_topology', [], (row) => {
      return [clusterId(numberOf(row, 'cluster_id')), numberOf(row, 'generation')] as const;
    });
    return new Map(rows);
  }

  /** Compute nodes of all clusters with an old version. */
  behind(sql: Sql): Promise<readonly TopologyState[]> {
    return sql.rows(
      `${selectStates} WHERE comp.status IN ('active', 'inactive')
         AND wanted.generation > COALESCE(applied.generation, 0)`,
      [],
      parseState,
    );
  }
}

/** Leaves out members that are still being created, unless the whole cluster is being created. */
function established<Member extends { readonly status: NodeStatus }>(
  members: readonly Member[],
): readonly Member[] {
  const serving = members.filter(({ status }) => status !== 'creating');
  return serving.length > 0 ? serving : members;
}

async function shardsOf(sql: Sql, cluster: ClusterId): Promise<readonly TopologyShard[]> {
  const rows = await sql.rows(
    `SELECT shard.id, shard.name, node.id AS node_id, node.hostaddr, node.port, node.member_state, node.status,
            node.ro_weight, mirrors_only.shard_id IS NOT NULL AS mirrors_only
       FROM shards AS shard JOIN shard_nodes AS node ON node.shard_id = shard.id
       LEFT JOIN kluster_mirrors_only AS mirrors_only ON mirrors_only.shard_id = shard.id
      WHERE shard.db_cluster_id = ? ORDER BY shard.id, node.id`,
    [cluster],
    (row) => ({
      id: numberOf(row, 'id'),
      name: textOf(row, 'name'),
      mirrorsOnly: numberOf(row, 'mirrors_only') === 1,
      status: oneOf(row, 'status', nodeStatuses),
      node: {
        id: numberOf(row, 'node_id'),
        host: textOf(row, 'hostaddr'),
        port: numberOf(row, 'port'),
        primary: textOf(row, 'member_state') === 'source',
        ro_weight: numberOf(row, 'ro_weight'),
      } satisfies TopologyNode,
    }),
  );
  const shards = new Map(rows.map((row) => [row.id, row]));
  return [...shards.values()].map(({ id, name, mirrorsOnly }) => ({
    id,
    name,
    mirrors_only: mirrorsOnly,
    nodes: established(rows.filter((row) => row.id === id)).map(({ node }) => node),
  }));
}

/** Of the machines whose servers the compute nodes of a cluster use. */
async function certificatesOf(sql: Sql, cluster: ClusterId): Promise<ComputeTopology['certificates']> {
  return sql.rows(
    `SELECT hostaddr, valid_until FROM kluster_certificates
      WHERE hostaddr IN (SELECT hostaddr FROM shard_nodes WHERE db_cluster_id = ?)
         OR hostaddr IN (SELECT hostaddr FROM meta_db_nodes)
      ORDER BY hostaddr`,
    [cluster],
    (row) => ({ host: textOf(row, 'hostaddr'), until: dateOf(row, 'valid_until').getTime() / 1000 }),
  );
}

async function compsOf(sql: Sql, cluster: ClusterId, self: ComputeNodeId): Promise<ComputeTopology['comps']> {
  const rows = await sql.rows(
    "SELECT id, name, hostaddr, port, status FROM comp_nodes WHERE db_cluster_id = ? AND status <> 'deleted' ORDER BY id",
    [cluster],
    (row) => ({
      comp: {
        id: numberOf(row, 'id'),
        name: textOf(row, 'name'),
        host: textOf(row, 'hostaddr'),
        port: numberOf(row, 'port'),
      },
      status: oneOf(row, 'status', nodeStatuses),
    }),
  );
  const listed = established(rows);
  return rows.filter((row) => listed.includes(row) || row.comp.id === self).map(({ comp }) => comp);
}
