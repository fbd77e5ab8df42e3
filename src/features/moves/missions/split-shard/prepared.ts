import Type from 'typebox';
import { shardId, type ShardId } from '../../../../base/core/ids.ts';
import { expandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { addShardsPrepared, recordedShards } from '../../../../control/missions/add-shards/prepared.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { stepPaths } from '../expand-cluster/prepared.ts';

/** The decisions of split_shard: one new shard, and the move of tables to it. */
export const splitPrepared = Type.Object({
  ...addShardsPrepared.properties,
  sourceName: Type.String(),
  /** Its `target` is 0, because the new shard has no id yet. */
  move: expandPrepared,
});
export type SplitPrepared = Type.Static<typeof splitPrepared>;

export const splitPaths = {
  install: `${stepPaths.root}/install`,
  clone: `${stepPaths.root}/clone`,
  record: `${stepPaths.root}/record`,
} as const;

/** Output of the step that clones the old shard. */
export const clonedFrom = Type.Object({ source: Type.String() });

export function newShardOf(context: Pick<Context, 'outputOf'>): ShardId {
  const { shardIds } = context.outputOf(splitPaths.record, recordedShards);
  return shardId(shardIds[0] ?? 0);
}
