import Type from 'typebox';
import { instancePlace } from '../nodes/removal.ts';
import { namedComp } from '../clusters/update-compute-nodes.ts';

/** Everything to remove, read once before the first change. */
export const deleteShardPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  shardId: Type.Integer(),
  shardName: Type.String(),
  nodes: Type.Array(
    Type.Object({
      nodeId: Type.Integer(),
      /** Status of the shard before this job. */
      status: Type.Union([
        Type.Literal('creating'),
        Type.Literal('active'),
        Type.Literal('inactive'),
        Type.Literal('deleted'),
        Type.Literal('manual_stop'),
      ]),
      place: instancePlace,
    }),
  ),
  /** The compute nodes of the cluster. */
  comps: Type.Array(namedComp),
  /** Whether the cluster has a backup. Absent in jobs of earlier versions, like `dropsOld`. */
  hasBackup: Type.Optional(Type.Boolean()),
  /** Whether the old copies of moved tables are deleted with the shard. */
  dropsOld: Type.Optional(Type.Boolean()),
  /** Whether the cluster is in a pair. Absent in jobs of earlier versions. */
  hasStandby: Type.Optional(Type.Boolean()),
  /** Whether an earlier job has left the shard with incomplete mirrored tables. Absent in jobs of earlier versions. */
  wasMirrorsOnly: Type.Optional(Type.Boolean()),
});

export type DeleteShardPrepared = Type.Static<typeof deleteShardPrepared>;
