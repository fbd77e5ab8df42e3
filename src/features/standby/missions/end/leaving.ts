import Type from 'typebox';
import { unfinishedJobs } from '../../../../control/catalog/inspection.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { jobId, type ClusterId } from '../../../../base/core/ids.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { ownJob } from '../../../../control/jobs/directory.ts';
import { followers } from '../../catalog/followers.ts';
import { definePeerCall } from '../../../../base/core/pairs/peer.ts';
import { defineSideNote, type Side } from '../../../../base/core/pairs/side.ts';
import { dropPairAccount } from '../copy/pair-accounts.ts';
import { greet } from '../pair/greeting.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import { findSide, peerOf, readNote, writeNote, writeSides, type Scope } from '../pair/sides.ts';

export const deleteJob = 'delete_rcr';

export const isRefused = (error: unknown): boolean =>
  error instanceof KlusterError && error.kind === 'pair_refused';

export async function removeSide(scope: Scope, cluster: ClusterId): Promise<void> {
  await writeSides(scope, async (sides, sql) => {
    await followers.retire(sql, cluster);
    await sides.remove(sql, cluster);
  });
}

/** The end of a side that has nothing to open. */
export async function forgetPair(
  scope: Scope,
  { cluster, pair }: Pick<Side, 'cluster' | 'pair'>,
): Promise<void> {
  if ((await findSide(scope, cluster))?.pair !== pair) return;
  await dropPairAccount(scope, cluster);
  await removeSide(scope, cluster);
}

const hasNoStandbyYet = ({ role, state }: Side): boolean => role === 'primary' && state === 'creating';

/** Greets the peer. A primary whose standby has given up its creation leaves the pair. */
export async function keepContact(scope: Scope, side: Side): Promise<void> {
  try {
    await greet(scope, side);
  } catch (error) {
    if (!isRefused(error) || (side.state !== 'creating' && side.state !== 'deleting')) throw error;
    // Otherwise a job is between the two sides.
    if (hasNoStandbyYet(side)) await forgetPair(scope, side);
  }
}

/** The job that a call of the peer has submitted last. */
const askedJobNote = defineSideNote(
  'delete-job',
  Type.Object({ id: Type.Integer(), isReported: Type.Boolean() }),
);

/** `waits`: a job ends this side. `left`: it has ended, or a job of a user ends it, which may wait for the caller. */
const leaveCall = definePeerCall({
  name: 'leave',
  change: 'end a pair',
  request: Type.Object({ isForced: Type.Boolean() }),
  answer: Type.Enum(['waits', 'left']),
  deadlineMs: 30_000,
});

export const leaveHandler = definePeerHandler(leaveCall, async (scope, { isForced }) => {
  const { side, services, signal } = scope;
  if (hasNoStandbyYet(side)) return forgetPair(scope, side).then(() => 'left' as const);
  const asked = await readNote(scope, side.cluster, askedJobNote);
  const running = (await services.catalog.database.read(unfinishedJobs, signal)).filter(
    ({ jobType, locks }) => jobType === deleteJob && locks.includes(`cluster:${String(side.cluster)}`),
  );
  if (running.length > 0) return running.every(({ id }) => id === asked?.id) ? 'waits' : 'left';
  if (asked?.isReported === false) {
    await writeNote(scope, side.cluster, askedJobNote, { ...asked, isReported: true }).catch(unlessEnded);
    const { error } = await services.jobs.waitFor(jobId(asked.id), signal);
    if (error === null) return 'left';
    throw new KlusterError('pair_wrong_state', `its job ${String(asked.id)} has failed: ${error.message}`);
  }
  const order = ownJob(deleteJob, { cluster_id: String(side.cluster), force: isForced });
  const id = await services.jobs.submit({
    ...order,
    idempotencyKey: `leave-${side.pair}-${String(asked?.id ?? 0)}-${String(isForced)}`,
  });
  await writeNote(scope, side.cluster, askedJobNote, { id, isReported: false }).catch(unlessEnded);
  return 'waits';
});

/** The job may end at any moment. */
function unlessEnded(error: unknown): void {
  if (!(error instanceof KlusterError && error.kind === 'pair_not_found')) throw error;
}

const pollMs = 300;

/** Ends the other side, and waits for this. */
export async function dismissPeer(scope: Scope, side: Side, isForced: boolean): Promise<void> {
  const peer = await peerOf(scope, side);
  try {
    while ((await peer.call(leaveCall, { isForced }, scope.signal)) === 'waits')
      await sleep(pollMs, scope.signal);
  } catch (error) {
    if (!isRefused(error)) throw error;
  }
}
