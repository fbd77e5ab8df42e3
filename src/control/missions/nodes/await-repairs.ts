import type { ShardId } from '../../../base/core/ids.ts';
import { until } from '../../../base/core/timing.ts';
import { remainingRepairs } from '../../ha/act/remaining-repairs.ts';
import { readShardContext, type ShardContext } from '../../ha/act/shard-context.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services, ShardDiagnosis } from '../../jobs/services.ts';

const deadlineMs = 60_000;
/** In ms; time for nodes to follow by themselves before a needed rebuild counts. */
const rebuildLookMs = 5000;

/** An errant node without an action waits for a rebuild by an operator. */
const needsRebuild = ({ state, action }: ShardDiagnosis): boolean =>
  action?.kind === 'rebuild' || state === 'replica_errant';

/**
 * Waits until the health checks of a shard have nothing left to do, except a rebuild: its job starts only after this
 * one has ended.
 * @param isOver true if there is no reason to wait any more
 * @throws KlusterError step_deadline after a minute
 */
export async function awaitRepairs(
  step: StepContext<Services>,
  shard: { readonly id: ShardId; readonly name: string },
  isOver: (context: ShardContext) => boolean = () => false,
): Promise<void> {
  const { services, signal } = step;
  const began = performance.now();
  await until(signal, deadlineMs, `${shard.name} to be healthy`, async () => {
    const context = await readShardContext(services.catalog, shard.id, signal);
    if (isOver(context)) return true;
    const unsettled = await remainingRepairs(context, signal);
    const diagnosis = services.shards.lastDiagnosis(shard.id);
    const waitsForRebuild =
      diagnosis !== null && needsRebuild(diagnosis) && performance.now() - began > rebuildLookMs;
    if (unsettled === null || !waitsForRebuild) return unsettled ?? true;
    await step.note(`the health checks continue with: ${diagnosis.reason}`);
    return true;
  });
}
