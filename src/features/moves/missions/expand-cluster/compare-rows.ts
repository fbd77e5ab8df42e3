import { runOperation } from '../../../../base/client/agent-operation.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { hidden } from '../../../../base/core/user-values.ts';
import { atTable } from '../../../../base/engines/mysql/at-table.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { readColumns, within, type Key } from '../../../../base/engines/mysql/key-ranges.ts';
import { firstDifferences } from '../../../../base/changes/pipeline/compare.ts';
import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { keyRanges } from '../../engines/mysql/copy-in-ranges.ts';
import { readPosition } from '../../engines/mysql/row-applier.ts';
import { digestOf, freezeReads, withReadLocks } from '../../../../base/engines/mysql/table-digest.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { chooseSource } from '../../../../control/missions/nodes/clone-source.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { requireGtids } from './define-copies.ts';
import { awaitSmallLag } from './follow-changes.ts';
import { followRequest, moveRetry, unfollow, unfollowForRestart } from './follower.ts';
import { followingOf, moveOf, type Move } from './move.ts';
import { tableText } from '../../../../control/queries/tables/tables-to-move.ts';
import { endPause, unlessPaused } from './unless-paused.ts';

const deadlineMs = 24 * 3_600_000;
const followSeconds = 60;
const maximumDelay = 60;

/**
 * Compares all rows of both shards in the same state. A replica of the old shard reports its executed
 * transactions, and the copies stop exactly there until reading has started.
 */
export function compareRows(prepared: ExpandPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'compare',
    title: 'compare all rows of both shards',
    weight: 5,
    deadlineMs,
    retry: moveRetry,
    async run(context) {
      const move = moveOf(context, prepared);
      const stop = async (): Promise<void> => unfollow(context, await followingOf(context, move));
      await unlessPaused(context, (own) => compareAtOneMoment(own, move), stop);
      return null;
    },
    undo: (context) => endPause(context, 'the move has ended'),
  };
}

async function compareAtOneMoment(context: Context, move: Move): Promise<void> {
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
      await compare(move, old, fresh);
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

async function compare(move: Move, old: SqlSession, fresh: SqlSession): Promise<void> {
  for (const table of move.tables) {
    const [there, here] = await atTable(table, () =>
      Promise.all([digestOf(old, table), digestOf(fresh, table.copy)]),
    );
    if (there === here) continue;
    throw new KlusterError(
      'moved_rows_differ',
      `${tableText(table)} has ${there} at the old shard, and its copy ${here}; ${hidden}`,
      { userValues: [await firstDifference(old, fresh, table)] },
    );
  }
}

/** Both sessions still read the same moment. */
async function firstDifference(
  old: SqlSession,
  fresh: SqlSession,
  table: Move['tables'][number],
): Promise<string> {
  const columns = await readColumns(old, table);
  const shown = (key: Key | null): string => (key === null ? 'an end' : `(${key.join(', ')})`);
  const [range] = await firstDifferences({
    source: keyRanges(old, { from: table, columns, end: null }),
    async differing(rows) {
      const where = within(columns, rows);
      const [there, here] = await Promise.all([
        digestOf(old, table, where),
        digestOf(fresh, table.copy, where),
      ]);
      return there === here ? [] : [rows];
    },
  });
  if (range === undefined) return 'all ranges were equal when they were read again';
  const names = columns.key.map(({ name }) => name).join(', ');
  return `the first difference is between ${names} = ${shown(range.after)} and ${shown(range.upTo)}`;
}
