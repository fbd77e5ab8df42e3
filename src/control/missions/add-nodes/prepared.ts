import Type from 'typebox';
import { haModes } from '../../../base/core/model.ts';
import { clusterSettingsSchema } from '../clusters/cluster-settings.ts';
import type { ShardOrder } from '../clusters/orders.ts';
import { namedComp } from '../clusters/update-compute-nodes.ts';
import { storagePlace } from '../placing/places.ts';
import { promises } from '../placing/promised-nodes.ts';

const growingShard = Type.Object({
  shardId: Type.Integer(),
  name: Type.String(),
  /** Name of the replication group (ha_mode mgr), otherwise empty. */
  groupName: Type.String(),
  instancePrefix: Type.String(),
  nodes: Type.Array(storagePlace),
});

/** The decisions of add_nodes, stored before anything is created. */
export const addNodesPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  haMode: Type.Enum(haModes),
  settings: clusterSettingsSchema,
  /** True if the request named no shard. */
  everyShard: Type.Boolean(),
  /** Number of shards in the cluster. */
  shardCount: Type.Integer(),
  /** The shards that get new nodes. */
  shards: Type.Array(growingShard),
  comps: Type.Array(namedComp),
  promised: promises,
});

export type GrowingShard = Type.Static<typeof growingShard>;
export type AddNodesPrepared = Type.Static<typeof addNodesPrepared>;

/** Output of the step that records the nodes: the ids of the new nodes of each shard. */
export const recordedNodes = Type.Object({ nodeIds: Type.Array(Type.Array(Type.Integer())) });

export const stepPaths = { install: 'add_nodes/install', record: 'add_nodes/record' } as const;

/** A shard that gets new nodes, with the data that its steps need. */
export interface Growing {
  readonly shard: GrowingShard;
  readonly order: ShardOrder;
  /** 0: no limit. */
  readonly limitMbPerSecond: number;
}
