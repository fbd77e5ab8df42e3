import Type from 'typebox';
import { haModes } from '../../../base/core/model.ts';
import { clusterSettingsSchema } from '../clusters/cluster-settings.ts';
import { storagePlace } from '../placing/places.ts';
import { promises } from '../placing/promised-nodes.ts';
import { namedComp } from '../clusters/update-compute-nodes.ts';

/** The decisions of add_shards, stored before anything is created. */
export const addShardsPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  nickName: Type.String(),
  haMode: Type.Enum(haModes),
  settings: clusterSettingsSchema,
  /** Number of shards in the cluster before this job. */
  shardsBefore: Type.Integer(),
  shards: Type.Array(
    Type.Object({
      name: Type.String(),
      /** Name of the replication group (ha_mode mgr). */
      groupName: Type.String(),
      instancePrefix: Type.String(),
      /** The first becomes the primary. */
      nodes: Type.Array(storagePlace),
    }),
  ),
  /** The compute nodes of the cluster. */
  comps: Type.Array(namedComp),
  promised: promises,
  /** Whether the cluster has a backup, which gets the new shards. Absent in splits, and in jobs of earlier versions. */
  hasBackup: Type.Optional(Type.Boolean()),
  /** Whether the cluster is in a pair. Absent in jobs of earlier versions. */
  hasStandby: Type.Optional(Type.Boolean()),
  /** Absent in splits, and in jobs of earlier versions. */
  copiesVariables: Type.Optional(Type.Boolean()),
});

export type AddShardsPrepared = Type.Static<typeof addShardsPrepared>;

/** Output of the step that records the shards. */
export const recordedShards = Type.Object({ shardIds: Type.Array(Type.Integer()) });

/** Paths of the steps whose outputs other steps and the attachment read. */
export const stepPaths = { install: 'add_shards/install', record: 'add_shards/record' } as const;
