import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { metadataClusterId, metadataShardId } from '../../../base/core/ids.ts';
import type {
  Cluster,
  ComputeNode,
  Machine,
  ProxyNode,
  Shard,
  StorageNode,
} from '../../../base/core/model.ts';
import type { Catalog } from '../../../control/catalog/catalog.ts';
import { recordedTopology } from '../../../control/queries/cluster-map.ts';
import type { ClusterTree } from '../../../control/queries/cluster-tree.ts';
import type { Replication } from '../core/redundancy.ts';

export interface FleetShard {
  readonly cluster: Cluster;
  readonly shard: Shard;
  readonly nodes: readonly StorageNode[];
}

/** All that is recorded about machines and their servers. */
export interface Fleet {
  readonly machines: readonly Machine[];
  readonly trees: readonly ClusterTree[];
  /** The metadata cluster comes first, if it has replicas. */
  readonly shards: readonly FleetShard[];
}

export async function readFleet(catalog: Catalog, signal: AbortSignal): Promise<Fleet> {
  const { machines, trees } = await recordedTopology(catalog, signal);
  const metadata = await catalog.shardRecords.find(metadataShardId, signal);
  const shards = trees.flatMap(({ cluster, shards: own }) => own.map((tree) => ({ cluster, ...tree })));
  return { machines, trees, shards: metadata === undefined ? shards : [metadata, ...shards] };
}

export interface Servers {
  readonly storage: readonly StorageNode[];
  readonly comps: readonly ComputeNode[];
  readonly proxies: readonly ProxyNode[];
}

export function serversOn({ shards, trees }: Fleet, address: string): Servers {
  const isThere = ({ hostaddr }: { readonly hostaddr: string }): boolean => hostaddr === address;
  return {
    storage: shards.flatMap(({ nodes }) => nodes.filter(isThere)),
    comps: trees.flatMap(({ comps }) => comps.filter(isThere)),
    proxies: trees.flatMap(({ proxies }) => proxies.filter(isThere)),
  };
}

export type Server = StorageNode | ComputeNode | ProxyNode;

export const allOf = ({ storage, comps, proxies }: Servers): readonly Server[] => [
  ...storage,
  ...comps,
  ...proxies,
];

/** @throws KlusterError machine_not_found */
export function requireMachine(machines: readonly Machine[], address: string): Machine {
  const machine = machines.find(({ hostaddr }) => hostaddr === address);
  if (machine !== undefined) return machine;
  throw new KlusterError('machine_not_found', `${address} is not registered`);
}

export const primaryOf = ({ nodes }: Pick<FleetShard, 'nodes'>): StorageNode | undefined =>
  nodes.find(({ memberState }) => memberState === 'source');

export const clusterName = ({ id, nickName }: Cluster): string =>
  id === metadataClusterId ? 'the metadata cluster' : `cluster ${String(id)} (${nickName})`;

export const shardName = ({ cluster, shard }: Omit<FleetShard, 'nodes'>): string =>
  cluster.id === metadataClusterId ? clusterName(cluster) : `${shard.name} of ${clusterName(cluster)}`;

export const replicationOf = ({ cluster, shard }: Omit<FleetShard, 'nodes'>): Replication => ({
  haMode: cluster.haMode,
  fullsyncLevel: shard.fullsyncLevel,
  mayDegrade: shard.degrade.enabled,
});
