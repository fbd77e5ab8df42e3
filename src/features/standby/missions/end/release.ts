import Type, { type Static } from 'typebox';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { sleep } from '../../../../base/core/timing.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import type { FollowerFacts, Orders } from '../../core/follow/protocol.ts';
import { SequenceSpan } from '../../core/metadata-log.ts';
import { defaultSequenceGap } from '../../core/sequence-gap.ts';
import { defineSideNote, type Side } from '../../../../base/core/pairs/side.ts';
import { openCluster } from '../closure/close.ts';
import { takeOverDefinitions } from '../definitions/take-over.ts';
import { aloneWithFollower, endFollower, runFollower } from '../keep/follower.ts';
import { readNote, writeNote } from '../pair/sides.ts';
import { arrivedNote, startsNote, takeOverNote } from '../switch/notes.ts';

/** Where the standby has ended. It is stored, because a follower that is shut out cannot tell it again. */
const Ending = Type.Object({
  isConsistent: Type.Boolean(),
  spans: Type.Array(SequenceSpan),
  sequenceGap: Type.Integer(),
});
type Ending = Static<typeof Ending>;
const endingNote = defineSideNote('ending', Ending);

const endingAt = ({ isConsistent, spans }: FollowerFacts, sequenceGap: number): Ending => ({
  isConsistent: isConsistent === true,
  spans,
  sequenceGap,
});

/** In ms; how long a follower may have a problem before the standby does without the last changes. */
const patienceMs = 10_000;
const pollMs = 50;

export const isWhole = ({
  shards,
  following,
}: Pick<Side, 'following'> & { readonly shards: readonly { readonly state: string }[] }): boolean =>
  following?.isConsistent === true && shards.every(({ state }) => state === 'following');

/** @returns why the follower does not get on, if it does not reach the goal */
async function reach(context: Context, { cluster }: Side, orders: Orders): Promise<FollowerFacts | string> {
  let [workedAt, done] = [performance.now(), 0];
  for (; ; await sleep(pollMs, context.signal)) {
    const facts = await aloneWithFollower(context, cluster, (side) =>
      runFollower(context, side, { orders, waitMs: 1000 }),
    );
    if (facts?.hasReached === true) return facts;
    const obstacle =
      facts === null
        ? 'it does not start'
        : (facts.shards.find(({ lost }) => lost !== null)?.lost ?? facts.problem);
    if (obstacle === null || (facts !== null && facts.transactions !== done)) workedAt = performance.now();
    else if (performance.now() - workedAt > patienceMs) return obstacle;
    done = facts?.transactions ?? 0;
  }
}

/** A standby that is stopped or delayed stays as it is: somebody wants it to be behind. */
async function lastChanges(context: Context, side: Side, hasPrimary: boolean): Promise<Ending> {
  const isHeldBack = side.isStopped || side.delaySeconds > 0;
  const all =
    hasPrimary && !isHeldBack
      ? await reach(context, side, { goal: 'all', id: `delete-${side.pair}-${String(context.jobId)}` })
      : null;
  if (all !== null && typeof all !== 'string') return endingAt(all, 0);
  const facts = await reach(context, side, { goal: 'arrived', until: isHeldBack ? 0 : null });
  const standby = `the standby cluster ${String(side.cluster)}`;
  if (typeof facts === 'string')
    throw new KlusterError('pair_wrong_state', `${standby} cannot finish its last changes: ${facts}`);
  const moment =
    facts.appliedUntil === null ? 'an earlier time' : new Date(facts.appliedUntil / 1000).toISOString();
  await context.note(
    `${standby} has the data that the primary cluster had at ${moment}${all === null ? '' : `: ${all}`}`,
  );
  return endingAt(facts, hasPrimary && all === null ? 0 : defaultSequenceGap);
}

/** A promotion or a switch that has failed after the last round has left shards that no follower can claim. */
async function earlierEnding(context: Context, { cluster, term }: Side): Promise<Ending | undefined> {
  const arrived = await readNote(context, cluster, arrivedNote);
  if (arrived !== undefined && arrived.term > term)
    return { isConsistent: true, spans: arrived.spans, sequenceGap: defaultSequenceGap };
  const switched =
    (await readNote(context, cluster, takeOverNote)) ?? (await readNote(context, cluster, startsNote));
  return switched === undefined
    ? undefined
    : { isConsistent: true, spans: [], sequenceGap: defaultSequenceGap };
}

/**
 * Lets the follower apply its last changes. Until the standby is released, it can follow again.
 * @param hasPrimary whether the primary cluster answers
 */
export async function bringToRest(context: Context, side: Side, hasPrimary: boolean): Promise<void> {
  if (await isAtRest(context, side)) return;
  const ending =
    (await earlierEnding(context, side)) ??
    (isWhole(side)
      ? await lastChanges(context, side, hasPrimary)
      : { isConsistent: false, spans: [], sequenceGap: 0 });
  await writeNote(context, side.cluster, endingNote, ending);
}

export const isAtRest = async (context: Context, { cluster }: Side): Promise<boolean> =>
  (await readNote(context, cluster, endingNote)) !== undefined;

export const forgetRest = (context: Context, { cluster }: Side): Promise<void> =>
  writeNote(context, cluster, endingNote, undefined);

/** Makes a standby independent that is at rest. One whose copy is not complete stays closed, because it has parts of transactions. */
export async function releaseStandby(context: Context, side: Side): Promise<void> {
  const { services, signal } = context;
  const { cluster } = side;
  const ending = await readNote(context, cluster, endingNote);
  if (ending?.isConsistent !== true) {
    const reason = 'this cluster was a standby, and its pair was deleted before its copy was complete';
    const { database, closures } = services.catalog;
    await database.write(
      (sql) => closures.set(sql, cluster, { refuses: 'queries', reason, hint: 'Delete the cluster.' }),
      signal,
    );
    return context.note(
      `cluster ${String(cluster)} refuses queries, because its copy is not complete: delete it`,
    );
  }
  await endFollower(context, cluster);
  context.faultPoint('shut-out');
  await takeOverDefinitions(context, side, ending);
  await openCluster(services, cluster, signal);
  await context.services.leftovers.inDatabases(context, cluster);
}
