import { clusterId, type ClusterId, instanceName } from '../../../base/core/ids.ts';
import type { ComputeOrder, Context, ShardOrder } from '../clusters/orders.ts';
import { nodeSizing, type NodeSizing } from '../placing/sizing.ts';
import type { CreateClusterParas } from './parameters.ts';
import { registeredCluster, stepPaths, type CreateClusterPrepared } from './prepared.ts';

/** Data that all steps of a create_cluster job share. */
export interface ClusterOrder {
  readonly paras: CreateClusterParas;
  readonly prepared: CreateClusterPrepared;
  readonly sizing: NodeSizing;
  /** Acknowledgements per commit; 0 without replication. */
  readonly fullsyncLevel: number;
  readonly computerUser: string;
  readonly shards: readonly ShardOrder[];
  readonly comps: readonly ComputeOrder[];
}

export function clusterOrder(paras: CreateClusterParas, prepared: CreateClusterPrepared): ClusterOrder {
  const sizing = nodeSizing(paras);
  const fullsyncLevel = paras.ha_mode === 'no_rep' ? 0 : (paras.fullsync_level ?? 1);
  const common = { clusterName: prepared.clusterName, sizing, clusterOf: registeredId };
  return {
    paras,
    prepared,
    sizing,
    fullsyncLevel,
    computerUser: paras.computer_user ?? defaultComputerUser,
    shards: prepared.shards.map((shard, index) => ({
      ...common,
      ...shard,
      haMode: paras.ha_mode,
      fullsyncLevel,
      parent: stepPaths.install,
      instanceOf: (cluster, node) => instanceName(cluster, storageNodeName(index + 1, node)),
    })),
    comps: prepared.comps.map((place, index) => ({
      ...common,
      place,
      index: index + 1,
      instanceOf: (cluster) => instanceName(cluster, computeNodeName(index + 1)),
    })),
  };
}

/** Default role for applications. */
export const defaultComputerUser = 'abc';

export function registeredId(context: Context): ClusterId {
  return clusterId(context.outputOf(stepPaths.register, registeredCluster).clusterId);
}

/**
 * Suffix of an instance's name after the cluster's id. Shards, nodes and compute nodes are numbered from 1.
 */
export const storageNodeName = (shard: number, node: number): string =>
  `shard${String(shard)}-node${String(node)}`;

export const computeNodeName = (index: number): string => `comp${String(index)}`;
