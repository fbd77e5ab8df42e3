import Type, { type Static } from 'typebox';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import type { Context } from '../../../missions/clusters/orders.ts';
import type { FollowerFacts } from '../../core/follow/protocol.ts';
import { SequenceSpan } from '../../core/metadata-log.ts';
import { defaultSequenceGap } from '../../core/sequence-gap.ts';
import { defineSideNote, type Side } from '../../core/side.ts';
import { closeCluster, openCluster } from '../closure/close.ts';
import { takeOverDefinitions } from '../definitions/take-over.ts';
import { dismissFollower, endFollower, reachGoal } from '../keep/follower.ts';
import { readNote, writeNote } from '../pair/sides.ts';

/** Where the standby has ended. It is stored, because a follower that is shut out cannot tell it again. */
const Ending = Type.Object({ isConsistent: Type.Boolean(), spans: Type.Array(SequenceSpan) });
const endingNote = defineSideNote('ending', Ending);

/** In ms; how long a follower may have a problem before the standby does without the last changes. */
const patienceMs = 10_000;

export const isWhole = ({
  shards,
  following,
}: Pick<Side, 'following'> & { readonly shards: readonly { readonly state: string }[] }): boolean =>
  following?.isConsistent === true && shards.every(({ state }) => state === 'following');

class Stuck extends Error {
  override readonly name = 'Stuck';
}

/** Null if the follower does not get there. */
async function caughtUp(context: Context, { cluster }: Side): Promise<FollowerFacts | null> {
  let workedAt = performance.now();
  const seen = ({ problem, shards }: FollowerFacts): void => {
    const obstacle = problem ?? shards.find(({ lost }) => lost !== null)?.lost ?? null;
    if (obstacle === null) workedAt = performance.now();
    else if (performance.now() - workedAt > patienceMs) throw new Stuck(obstacle);
  };
  try {
    return await reachGoal(context, cluster, { goal: 'all', id: `delete-${String(context.jobId)}` }, seen);
  } catch (error) {
    if (!(error instanceof Stuck)) throw error;
    await context.note(`the standby could not get the last changes: ${error.message}`);
    return null;
  }
}

/** A standby that is stopped or delayed stays as it is: somebody wants it to be behind. */
async function comeToRest(context: Context, side: Side, hasPrimary: boolean): Promise<Static<typeof Ending>> {
  if (!isWhole(side)) return { isConsistent: false, spans: [] };
  const isHeldBack = side.isStopped || side.delaySeconds > 0;
  const last = hasPrimary && !isHeldBack ? await caughtUp(context, side) : null;
  const facts =
    last ?? (await reachGoal(context, side.cluster, { goal: 'arrived', until: isHeldBack ? 0 : null }));
  if (last === null && facts.appliedUntil !== null) {
    const moment = new Date(facts.appliedUntil / 1000).toISOString();
    await context.note(
      `cluster ${String(side.cluster)} has the data that the primary cluster had at ${moment}`,
    );
  }
  if (facts.isConsistent === null)
    throw new KlusterError('agent_no_answer', 'the follower has not read its position yet');
  return { isConsistent: facts.isConsistent, spans: facts.spans };
}

/**
 * Makes a standby independent. One whose copy is not complete stays closed, because it would show parts of transactions.
 * @param hasPrimary whether the primary cluster answers
 */
export async function releaseStandby(context: Context, side: Side, hasPrimary: boolean): Promise<void> {
  const { services, signal } = context;
  const { cluster } = side;
  const ending =
    (await readNote(context, cluster, endingNote)) ?? (await comeToRest(context, side, hasPrimary));
  await writeNote(context, cluster, endingNote, ending);
  if (!ending.isConsistent) {
    await dismissFollower(context, cluster);
    const reason = 'it was a standby, and its pair was deleted before its copy was complete';
    await closeCluster(
      services,
      cluster,
      { refuses: 'queries', reason, hint: 'Delete the cluster.' },
      signal,
    );
    await context.note(
      `cluster ${String(cluster)} refuses queries, because its copy is not complete: delete it`,
    );
    return;
  }
  await endFollower(context, cluster);
  context.faultPoint('shut-out');
  await takeOverDefinitions(context, side, {
    sequenceGap: hasPrimary ? 0 : defaultSequenceGap,
    spans: ending.spans,
  });
  await openCluster(services, cluster, signal);
}
