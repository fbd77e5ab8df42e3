import { randomUUID } from 'node:crypto';
import type { Context } from '../clusters/orders.ts';
import { placeNodes, type NodesToPlace } from '../placing/place-nodes.ts';
import { nodeSizing } from '../placing/sizing.ts';
import { computeNodeName, storageNodeName } from './context.ts';
import type { CreateClusterParas } from './parameters.ts';
import type { CreateClusterPrepared } from './prepared.ts';

export function nodesToPlace(paras: CreateClusterParas): NodesToPlace {
  const sizing = nodeSizing(paras);
  return {
    storage: {
      addresses: paras.storage_iplists,
      shards: paras.shards,
      nodesPerShard: paras.nodes,
      demand: sizing.storage,
      mysql: { asked: paras.mysql_version },
    },
    compute: { addresses: paras.computer_iplists, nodes: paras.comps, demand: sizing.compute },
  };
}

/** Chooses the name of the cluster and the machine of each node. */
export async function prepareCreateCluster(
  context: Context,
  paras: CreateClusterParas,
): Promise<CreateClusterPrepared> {
  const sizing = nodeSizing(paras);
  const { shards, comps } = await placeNodes(context, nodesToPlace(paras));
  if (paras.rocksdb_block_cache_size_M !== undefined) {
    await context.note('rocksdb_block_cache_size_M does not apply: the storage engine is InnoDB');
  }
  const { catalog } = context.services;
  const clusterName = await catalog.database.write((sql) => catalog.clusters.nextName(sql), context.signal);
  return {
    clusterName,
    shards: shards.map((nodes, index) => ({
      name: `shard_${String(index + 1)}`,
      groupName: randomUUID(),
      nodes: [...nodes],
    })),
    comps: [...comps],
    promised: [
      ...shards.flatMap((nodes, shard) =>
        nodes.map(({ hostaddr }, node) => ({
          instanceId: storageNodeName(shard + 1, node + 1),
          newCluster: clusterName,
          hostaddr,
          machineType: 'storage' as const,
          memoryMb: sizing.storage.memoryMb,
          isPrimary: node === 0,
        })),
      ),
      ...comps.map(({ hostaddr }, index) => ({
        instanceId: computeNodeName(index + 1),
        newCluster: clusterName,
        hostaddr,
        machineType: 'computer' as const,
        memoryMb: sizing.compute.memoryMb,
        isPrimary: false,
      })),
    ],
  };
}
