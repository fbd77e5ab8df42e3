import { runOperation } from '../../../../base/client/agent-operation.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { readPosition } from '../../engines/mysql/row-applier.ts';
import { freezeReads, withReadLocks } from '../../../../base/engines/mysql/table-digest.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { chooseSource } from '../../../../control/missions/nodes/clone-source.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { requireGtids } from './define-copies.ts';
import { awaitSmallLag } from './follow-changes.ts';
import { followRequest, moveRetry, unfollow, unfollowForRestart, mayPass } from './follower.ts';
import { followingOf, moveOf, type Move } from './move.ts';
import { tableText } from '../../../../control/queries/tables/tables-to-move.ts';
import { endPause, unlessPaused } from './unless-paused.ts';
import { stalledMs } from '../../../../base/core/progress.ts';
import { sharedStep, repairsAndBackups } from '../../../../control/missions/shared-locks.ts';
import { TableComparison } from '../../engines/mysql/table-comparison.ts';

const followSeconds = 60;
const maximumDelay = 60;
/** In ms; how long one moment is read. Meanwhile both servers keep all old versions of rows. */
const momentMs = 300_000;

/**
 * Compares all rows of both shards in the same state. A replica of the old shard reports its executed
 * transactions, and the copies stop exactly there until reading has started.
 */
export function compareRows(prepared: ExpandPrepared): Step<Services> {
  // It outlasts pauses and repairs.
  let comparison: TableComparison | undefined;
  return sharedStep(repairsAndBackups, {
    kind: 'step',
    key: 'compare',
    title: 'compare all rows of both shards',
    weight: 5,
    deadlineMs: stalledMs,
    retry: moveRetry,
    async run(context) {
      const move = moveOf(context, prepared);
      const stop = async (): Promise<void> => unfollow(context, await followingOf(context, move));
      const begun = (comparison ??= new TableComparison(
        move.tables.map((table) => ({ ...table, text: tableText(table) })),
      ));
      await unlessPaused(context, (own) => compareAll(own, move, begun), stop);
      return null;
    },
    undo: (context) => endPause(context, 'the move has ended'),
  });
}

async function compareAll(context: Context, move: Move, comparison: TableComparison): Promise<void> {
  for (let failedAt = comparison.ranges; !comparison.isDone;) {
    try {
      await compareAtOneMoment(context, move, comparison);
    } catch (error) {
      // Of hundreds of moments, some get no locks. Only failures in a row use up the attempts of the step.
      if (context.signal.aborted || !mayPass(error) || comparison.ranges === failedAt) throw error;
      failedAt = comparison.ranges;
    }
  }
}

async function compareAtOneMoment(context: Context, move: Move, comparison: TableComparison): Promise<void> {
  const following = await followingOf(context, move);
  const { from, to } = following;
  await unfollowForRestart(context, following);
  const wish = { except: [], allowPrimary: true, maximumDelay };
  const replica = await chooseSource(from, wish, context.signal);
  const reached = await to.access.mysql(to.primary, context.signal, (session) =>
    readPosition(session, move.forward.position),
  );
  await from.access.mysql(replica, context.signal, async (old) =>
    to.access.mysql(to.primary, context.signal, async (fresh) => {
      await requireGtids(old, replica, reached.toString(), followSeconds);
      const moment = await from.access.mysql(replica, context.signal, (locking) =>
        withReadLocks(locking, move.tables, async () => {
          const gtids = await executedGtids(locking);
          await freezeReads(old);
          return gtids;
        }),
      );
      await followUntil(context, move, moment);
      await freezeReads(fresh);
      await awaitSmallLag(context, move);
      const end = performance.now() + momentMs;
      while (!comparison.isDone && performance.now() < end) await comparison.compareNext({ old, fresh });
    }),
  );
}

/** Brings the copies exactly to the state after these transactions. */
async function followUntil(context: Context, move: Move, moment: string): Promise<void> {
  const following = await followingOf(context, move);
  const agent = context.services.agents.of(following.from.primary);
  const operation = followRequest(context, following, { until: moment, idleMs: 10 });
  await runOperation(agent, operation, context.signal);
  await agent.removeOperation(operation.key, { signal: context.signal });
}
