import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { setMoveStage } from '../../catalog/table-moves.ts';
import { jobId } from '../../../../base/core/ids.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { awaitDefinitions } from '../../../../base/engines/postgres/definitions.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { unfollow } from './follower.ts';
import { followingOf, moveOf, shardsOf } from './move.ts';
import { leaveOldTables, dropPosition, openWayBack } from './way-back.ts';
import { stepPaths, switched } from './prepared.ts';

const deadlineMs = 3_600_000;

/**
 * Waits until all compute nodes use the new shard. A compute node that is down reads the change before it
 * accepts clients.
 */
export function awaitRoutes(prepared: ExpandPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'routes',
    title: 'check that every compute node uses the new shard',
    deadlineMs,
    async run(context) {
      const { entry } = context.outputOf(stepPaths.switch, switched);
      const { source } = await shardsOf(context, moveOf(context, prepared));
      for (const comp of source.comps.filter(({ status }) => status === 'active')) {
        try {
          await source.access.postgres(comp, context.signal, (session) =>
            awaitDefinitions(session, comp.name, entry, context.signal),
          );
        } catch (error) {
          context.signal.throwIfAborted();
          if (!(error instanceof KlusterError) || error.kind !== 'engine_sql') throw error;
          await context.note(`${comp.name} will use the new shard when it answers: ${errorText(error)}`);
        }
      }
      return null;
    },
  };
}

/**
 * Removes everything that was needed only for the move. The old tables stay as long as the move can be
 * reversed.
 */
export function cleanUp(prepared: ExpandPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'tidy',
    title: 'remove temporary objects',
    deadlineMs,
    async run(context) {
      const move = moveOf(context, prepared);
      const following = await followingOf(context, move);
      await unfollow(context, following);
      await dropPosition(context, following);
      const { database, waysBack } = context.services.catalog;
      const { backOf, reverseSeconds } = prepared;
      if (backOf !== null)
        await database.write(
          (sql) => waysBack.setStatus(sql, jobId(backOf), 'done', `used by job ${String(move.job)}`),
          context.signal,
        );
      if (reverseSeconds > 0) await openWayBack(context, move);
      else await leaveOldTables(context, move);
      await database.write((sql) => setMoveStage(sql, move.job, 'done'), context.signal);
      return null;
    },
  };
}
