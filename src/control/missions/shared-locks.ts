import { errorText } from '../../base/core/errors/kluster-error.ts';
import type { JobId } from '../../base/core/ids.ts';
import { reportProgress } from '../../base/core/progress.ts';
import { sleep } from '../../base/core/timing.ts';
import { noSharing, onlySwitchovers, type Sharing } from '../jobs/lock-queue.ts';
import type { PlanNode, Step, StepContext } from '../jobs/plan.ts';
import { isLastingFault } from '../../base/engines/faults.ts';

type Context = Pick<StepContext<unknown>, 'share' | 'signal' | 'note'>;

const pollMs = 200;

export const repairsAndBackups: Sharing = { repairs: true, backups: true };
const onlyRepairs: Sharing = { repairs: true, backups: false };

/**
 * Ends the sharing, unless repairs are running: one may take hours, and others must not queue behind a job that only waits for it.
 * @returns these repairs
 */
function endSharing({ share }: Context, meanwhile: Sharing): readonly JobId[] {
  const { repairs } = share(noSharing);
  return repairs.length === 0 ? repairs : share(meanwhile).repairs;
}

/**
 * For a step that only waits: sets whether repairs and backups may start.
 * @returns the repairs that are running
 */
export const allowRepairs = (context: Context, isAllowed: boolean): readonly JobId[] =>
  isAllowed ? context.share(repairsAndBackups).repairs : endSharing(context, repairsAndBackups);

async function untilNone(context: Context, running: () => readonly JobId[]): Promise<void> {
  for (let noted: JobId | undefined; ; await sleep(pollMs, context.signal)) {
    const [other] = running();
    if (other === undefined) return;
    if (other !== noted) await context.note(`waiting for the end of job ${String(other)}`);
    noted = other;
    // The steps of the other job have their own deadlines.
    reportProgress(context.signal);
  }
}

/** Waits until no other job uses the locks. Repairs may still start while a backup runs. */
export async function untilAlone(context: Context): Promise<void> {
  await untilNone(context, () => context.share(onlyRepairs).unwanted);
  await untilNone(context, () => endSharing(context, onlyRepairs));
}

/**
 * Runs long work while other jobs use the locks of its job. Work that fails beside a repair begins again after it, so repairs use
 * up no attempts. A permanent error is not repeated: the next try might not find it. No repair runs at the end.
 */
export async function besideOthers<T>(
  context: Context,
  sharing: Sharing,
  work: () => Promise<T>,
): Promise<T> {
  for (;;) {
    await untilNone(context, () => context.share(sharing).unwanted);
    const { endedRepairs } = context.share(sharing);
    const [outcome] = await Promise.allSettled([work()]);
    if (outcome.status === 'rejected' && context.signal.aborted) throw outcome.reason;
    // Without a repair nothing is shared any more: the work may have waited for the last backup.
    await untilNone(context, () => endSharing(context, sharing));
    if (outcome.status === 'fulfilled') return outcome.value;
    const wasDisturbed = context.share(noSharing).endedRepairs > endedRepairs;
    if (!wasDisturbed || isLastingFault(outcome.reason)) throw outcome.reason;
    await context.note(`the work begins again after a repair: ${errorText(outcome.reason)}`);
  }
}

/** The same step, run with `besideOthers`. */
export const sharedStep = <Services>(sharing: Sharing, step: Step<Services>): Step<Services> => ({
  ...step,
  run: (context) => besideOthers(context, sharing, () => step.run(context)),
});

/** The same steps, which let switchovers run. */
export function besideSwitchovers<Services>(node: PlanNode<Services>): PlanNode<Services> {
  if (node.kind === 'point_of_no_return') return node;
  return node.kind === 'step'
    ? sharedStep(onlySwitchovers, node)
    : { ...node, steps: node.steps.map(besideSwitchovers) };
}
