import Type from 'typebox';
import { nodeStatuses } from '../../catalog/nodes/storage-nodes.ts';
import type { NodeStatus } from '../../../base/core/model.ts';
import { instancePlace } from '../nodes/removal.ts';
import { namedComp } from '../clusters/update-compute-nodes.ts';

/** Everything to remove, read once before the first change. */
export const deleteNodePrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  shardId: Type.Integer(),
  shardName: Type.String(),
  nodeId: Type.Integer(),
  formerStatus: Type.Unsafe<NodeStatus>({ type: 'string', enum: [...nodeStatuses] }),
  place: instancePlace,
  comps: Type.Array(namedComp),
});

export type DeleteNodePrepared = Type.Static<typeof deleteNodePrepared>;
