import { sleep } from '../../../../base/core/timing.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { cutoverTime, isDue } from '../../../../control/missions/clusters/cutover.ts';
import { awaitSmallLag } from './follow-changes.ts';
import { calmMs, mayPass, unfollow } from './follower.ts';
import { followingOf, type Move } from './move.ts';
import { endPause, isPaused, pausedNote } from './unless-paused.ts';
import { allowRepairs } from '../../../../control/missions/shared-locks.ts';

/** In ms; how soon a changed cutover is noticed. */
const pollMs = 1000;

/** Waits until applications may be switched. Meanwhile the copies get every change, and repairs may run. */
export async function awaitCutover(context: Context, move: Move): Promise<void> {
  let noted: string | null = null;
  for (;;) {
    const wish = await whyNotNow(context, move);
    const [repair] = allowRepairs(context, wish !== null);
    const reason =
      wish ?? (repair === undefined ? null : `applications are switched after job ${String(repair)}`);
    if (reason === null) break;
    if (noted === null) await unfollow(context, await followingOf(context, move));
    if (noted !== reason) await context.note(reason);
    noted = reason;
    // After a failover, this continues with the new primary.
    await awaitSmallLag(context, move, calmMs).catch((error: unknown) => {
      // A repair may stop a shard for long. The copies get the missed changes afterwards.
      if (context.signal.aborted || !mayPass(error)) throw error;
    });
    await sleep(pollMs, context.signal);
  }
  // The next one is faster, because applications wait for it.
  if (noted !== null) await unfollow(context, await followingOf(context, move));
}

/** Null if applications may be switched. */
async function whyNotNow(context: Context, move: Move): Promise<string | null> {
  if (await isPaused(context)) return pausedNote;
  const rule = await cutoverOf(context, move);
  return isDue(rule, new Date())
    ? null
    : `the copies are complete; applications are switched ${cutoverTime(rule)}`;
}

/** Ends a wait that somebody has asked for with `set_cutover` or `pause_move`. */
export async function endCutover(context: Context, { job }: Move, why: string): Promise<void> {
  const { database, cutovers } = context.services.catalog;
  await database.write((sql) => cutovers.setStatus(sql, job, 'done', why), context.signal);
  await endPause(context, why);
}

async function cutoverOf({ services, signal }: Context, { job, prepared }: Move): Promise<string> {
  const { database, cutovers } = services.catalog;
  const changed = await database.read((sql) => cutovers.find(sql, job), signal);
  return changed?.info.cutover ?? prepared.cutover ?? 'automatic';
}
