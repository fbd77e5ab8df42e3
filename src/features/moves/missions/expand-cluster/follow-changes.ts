import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { setMoveStage } from '../../catalog/table-moves.ts';
import { sleep } from '../../../../base/core/timing.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { follow, followFacts, mayPass, unfollow, type FollowFacts, type Following } from './follower.ts';
import { followingOf, moveOf, type Move } from './move.ts';
import { sharedStep, repairsAndBackups } from '../../../../control/missions/shared-locks.ts';

/** In ms in which the lag reaches no new minimum. Applications may write faster than it is copied for days. */
const deadlineMs = 7 * 24 * 3_600_000;
/** In ms; applications wait for the remaining lag during the switch. */
const smallLagMs = 500;
const pollMs = 200;
/** In ms; a small lag is often found as soon as the agent has opened its connections. */
const firstPollMs = 25;
/** In ms; short, because applications wait for the last changes. */
const eagerMs = 10;
/** In ms; long enough for a failover or the restart of a machine. */
const patienceMs = 120_000;

/**
 * Applies the changes of applications to the copies until the lag is small, and continues in the background.
 */
export function followChanges(prepared: ExpandPrepared): Step<Services> {
  return sharedStep(repairsAndBackups, {
    kind: 'step',
    key: 'follow',
    title: 'copy the changes made meanwhile',
    weight: 5,
    deadlineMs,
    async run(context) {
      const move = moveOf(context, prepared);
      await awaitSmallLag(context, move);
      const { database } = context.services.catalog;
      await database.write((sql) => setMoveStage(sql, move.job, 'caught_up'), context.signal);
      return null;
    },
    async undo(context) {
      await unfollow(context, await followingOf(context, moveOf(context, prepared)));
    },
  });
}

/**
 * Waits until the lag is small. After a temporary fault it starts again with the current primaries of the
 * shards.
 */
export async function awaitSmallLag(context: Context, move: Move, idleMs = eagerMs): Promise<Following> {
  let goodAt = performance.now();
  let pauseMs = firstPollMs;
  for (;;) {
    try {
      const following = await followingOf(context, move);
      const view = await follow(context, following, idleMs);
      const facts = view.state === 'running' ? await followFacts(context, following) : null;
      if (facts !== null) {
        goodAt = performance.now();
        context.work({ doing: 'copying changes', done: 0, total: 0, lagMs: facts.lagMs });
      }
      if (facts !== null && isClose(facts)) return following;
    } catch (error) {
      context.signal.throwIfAborted();
      if (!mayPass(error) || performance.now() - goodAt > patienceMs) throw error;
      await unfollow(context, await followingOf(context, move));
    }
    await sleep(pauseMs, context.signal);
    pauseMs = Math.min(pollMs, 2 * pauseMs);
  }
}

const isClose = ({ lagMs }: FollowFacts): boolean => lagMs < smallLagMs;
