import Type from 'typebox';
import { nodeStatuses } from '../../catalog/nodes/storage-nodes.ts';
import type { NodeStatus } from '../../../base/core/model.ts';

const rebuilding = Type.Object({
  nodeId: Type.Integer(),
  instanceId: Type.String(),
  hostaddr: Type.String(),
  port: Type.Integer(),
  agentPort: Type.Integer(),
  /** Status to restore if the node was not changed. */
  formerStatus: Type.Unsafe<NodeStatus>({ type: 'string', enum: [...nodeStatuses] }),
  /** Speed limit of the copy in MiB/s; 0: none. */
  limit: Type.Integer(),
  /** Where the old data are stored before they are deleted; absent: nowhere. */
  backup: Type.Optional(
    Type.Object({ storage: Type.String(), clusterName: Type.String(), isEncrypted: Type.Boolean() }),
  ),
});

/** The decisions of rebuild_node. */
export const rebuildNodePrepared = Type.Object({
  clusterId: Type.Integer(),
  shardId: Type.Integer(),
  shardName: Type.String(),
  /** Nodes that are rebuilt in parallel. The first wave is a single node, which later ones can copy. */
  waves: Type.Array(Type.Array(rebuilding)),
});

export type RebuildingNode = Type.Static<typeof rebuilding>;
export type RebuildNodePrepared = Type.Static<typeof rebuildNodePrepared>;

/** Keys of the steps for one node, in order; consoles show them as job_step. */
export const rebuildSteps = [
  'check_param',
  'save_errant',
  'backup_old_data',
  'clear_old_data',
  'clone_data',
  'rebuild_sync',
] as const;
export type RebuildStep = (typeof rebuildSteps)[number];

/** The steps that a node has. */
export const stepsOf = ({ backup }: Pick<RebuildingNode, 'backup'>): readonly RebuildStep[] =>
  rebuildSteps.filter((step) => step !== 'backup_old_data' || backup !== undefined);

export const stepPath = (wave: number, node: RebuildingNode, step: RebuildStep): string =>
  `rebuild_node/wave_${String(wave + 1)}/node_${String(node.nodeId)}/${step}`;
