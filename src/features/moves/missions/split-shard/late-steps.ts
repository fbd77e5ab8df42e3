import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import type { PlanNode, Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { plannedMove } from '../expand-cluster/move.ts';
import { finalEntry } from '../expand-cluster/switch.ts';
import { newShardOf, type SplitPrepared } from './prepared.ts';

/**
 * Steps of expand_cluster in a job that makes the new shard itself: its id is known only when they run.
 */
export function late(
  { move }: SplitPrepared,
  make: (move: ExpandPrepared) => readonly Step<Services>[],
): readonly Step<Services>[] {
  return make(move).map((planned, index) => {
    const now = (context: Context): Step<Services> => {
      const step = make({ ...move, target: newShardOf(context) })[index];
      if (step === undefined) throw new RangeError(`${planned.key} is not in the plan any more`);
      return step;
    };
    return {
      ...planned,
      run: (context) => now(context).run(context),
      ...(planned.undo !== undefined && {
        undo: async (context, output) => now(context).undo?.(context, output),
      }),
    };
  });
}

/** Whether applications use the new shard. */
export async function isInCharge(context: Context, move: ExpandPrepared): Promise<boolean> {
  return (await finalEntry(context, plannedMove(context, move))) !== null;
}

/**
 * The same steps, but their undo keeps the new shard if applications use it. This happens when the job is
 * cancelled at the moment of the switch.
 */
export function undoneUnlessInCharge(prepared: SplitPrepared, node: PlanNode<Services>): PlanNode<Services> {
  if (node.kind === 'point_of_no_return') return node;
  if (node.kind !== 'step')
    return { ...node, steps: node.steps.map((one) => undoneUnlessInCharge(prepared, one)) };
  if (node.undo === undefined) return node;
  return {
    ...node,
    async undo(context, output) {
      if (!(await isInCharge(context, prepared.move))) await node.undo?.(context, output);
    },
  };
}
