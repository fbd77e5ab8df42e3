import type { Catalog } from '../catalog/catalog.ts';
import type { Cluster, ComputeNode, ProxyNode, Shard, StorageNode } from '../../base/core/model.ts';

export interface ShardTree {
  readonly shard: Shard;
  readonly nodes: readonly StorageNode[];
}

/** A cluster with its shards and nodes. */
export interface ClusterTree {
  readonly cluster: Cluster;
  readonly shards: readonly ShardTree[];
  readonly comps: readonly ComputeNode[];
  readonly proxies: readonly ProxyNode[];
}

/** All clusters, in a consistent snapshot. */
export function clusterTrees(catalog: Catalog, signal: AbortSignal): Promise<readonly ClusterTree[]> {
  return catalog.database.read(async (sql) => {
    const clusters = await catalog.clusters.list(sql);
    const shards = Map.groupBy(await catalog.shards.list(sql), ({ clusterId }) => clusterId);
    const nodes = Map.groupBy(await catalog.storageNodes.list(sql), ({ shardId }) => shardId);
    const comps = Map.groupBy(await catalog.computeNodes.list(sql), ({ clusterId }) => clusterId);
    const proxies = Map.groupBy(await catalog.proxies.list(sql), ({ clusterId }) => clusterId);
    return clusters.map((cluster) => ({
      cluster,
      shards: (shards.get(cluster.id) ?? []).map((shard) => ({ shard, nodes: nodes.get(shard.id) ?? [] })),
      comps: comps.get(cluster.id) ?? [],
      proxies: proxies.get(cluster.id) ?? [],
    }));
  }, signal);
}
