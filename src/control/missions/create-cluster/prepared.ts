import Type from 'typebox';
import { computePlace, storagePlace } from '../placing/places.ts';
import { promises } from '../placing/promised-nodes.ts';

/** The decisions of create_cluster, stored before anything is created: names and machines. */
export const createClusterPrepared = Type.Object({
  clusterName: Type.String(),
  shards: Type.Array(
    Type.Object({
      name: Type.String(),
      /** Name of the replication group (ha_mode mgr). */
      groupName: Type.String(),
      /** The first becomes the primary. */
      nodes: Type.Array(storagePlace),
    }),
  ),
  comps: Type.Array(computePlace),
  /** Missing in jobs of earlier versions. */
  promised: Type.Optional(promises),
});

export type CreateClusterPrepared = Type.Static<typeof createClusterPrepared>;

/** Output of the step that registers the cluster. */
export const registeredCluster = Type.Object({ clusterId: Type.Integer() });
/** Output of the step that records shards and nodes. */
export const recordedCluster = Type.Object({
  shardIds: Type.Array(Type.Integer()),
  storageNodeIds: Type.Array(Type.Array(Type.Integer())),
  computeNodeIds: Type.Array(Type.Integer()),
});

/** Paths of the steps whose outputs other steps and the attachment read. */
export const stepPaths = {
  register: 'create_cluster/register',
  install: 'create_cluster/install',
  computeNode: (index: number) => `create_cluster/install/computers/comp_${String(index)}`,
  record: 'create_cluster/record',
} as const;
