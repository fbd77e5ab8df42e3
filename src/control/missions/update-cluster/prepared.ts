import Type from 'typebox';
import { clusterSettingsSchema } from '../clusters/cluster-settings.ts';
import { instancePlace } from '../nodes/removal.ts';
import { computePlace } from '../placing/places.ts';
import { restartedNode } from '../restarts/restart.ts';

const versions = { from: Type.String(), to: Type.String() };

const storageUpdate = Type.Object({ ...restartedNode.properties, ...versions });

/** A shard with a node of another version. Steps read its roles again, because a failover may change them. */
const shardUpdate = Type.Object({
  shardId: Type.Integer(),
  name: Type.String(),
  to: Type.String(),
  /** Those that have another version. */
  replicas: Type.Array(storageUpdate),
  /** Null if it has the version already. */
  primary: Type.Union([storageUpdate, Type.Null()]),
  hasReplicas: Type.Boolean(),
});

const storageRestart = Type.Object({ ...restartedNode.properties, shardId: Type.Integer() });

const proxyUpdate = Type.Object({ ...instancePlace.properties, ...versions });

/** A compute node of another major version is replaced by a new one on its machine. */
const successor = Type.Object({
  instanceId: Type.String(),
  place: computePlace,
  /** The proxy and the pooler of the old node. */
  proxies: Type.Array(Type.Object({ ...instancePlace.properties, kind: Type.String() })),
});

const computeUpdate = Type.Object({
  ...restartedNode.properties,
  ...versions,
  name: Type.String(),
  /** Null: a restart is enough. */
  successor: Type.Union([successor, Type.Null()]),
});

/** The decisions of update_cluster. They name only what must change. */
export const updateClusterPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  shards: Type.Array(shardUpdate),
  /** The only metadata server, which a manager runs itself. With equal versions it only gets new libraries. */
  metadataServer: Type.Optional(Type.Object(versions)),
  proxies: Type.Array(proxyUpdate),
  comps: Type.Array(computeUpdate),
  /** Storage nodes that keep their version, and get its new libraries. Jobs of earlier versions of Kluster have none. */
  storageRestarts: Type.Optional(Type.Array(storageRestart)),
  /** The same for proxies and poolers. */
  proxyRestarts: Type.Optional(Type.Array(instancePlace)),
  /** For new compute nodes; absent for the metadata cluster. */
  settings: Type.Optional(clusterSettingsSchema),
  /** The storage for a backup after the update; absent if none is needed. */
  backupStorage: Type.Optional(Type.String()),
});

export type StorageUpdate = Type.Static<typeof storageUpdate>;
export type ShardUpdate = Type.Static<typeof shardUpdate>;
export type StorageRestart = Type.Static<typeof storageRestart>;
export type ProxyUpdate = Type.Static<typeof proxyUpdate>;
export type Successor = Type.Static<typeof successor>;
export type ComputeUpdate = Type.Static<typeof computeUpdate>;
export type UpdateClusterPrepared = Type.Static<typeof updateClusterPrepared>;
