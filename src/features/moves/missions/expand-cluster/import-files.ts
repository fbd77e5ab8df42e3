import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { setMoveStage } from '../../catalog/table-moves.ts';
import { atTable } from '../../../../base/engines/mysql/at-table.ts';
import { importTable, linkCopies } from '../../../../base/engines/mysql/table-copies.ts';
import { storePosition } from '../../engines/mysql/row-applier.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { failoverRetry } from '../../../../control/missions/nodes/instances.ts';
import { awaitReplicas, dropFiles } from './define-copies.ts';
import { moveOf, shardsOf } from './move.ts';
import { copied, isPhysical, stepPaths } from './prepared.ts';

const deadlineMs = 24 * 3_600_000;

/**
 * The primary imports the table files. Each replica imports its own copy when it executes the replicated
 * statement. Copied rows need no import.
 */
export function importFiles(prepared: ExpandPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'import',
    title: isPhysical(prepared) ? 'import the files at the new shard' : 'connect the copies by foreign keys',
    weight: 5,
    deadlineMs,
    retry: failoverRetry,
    async run(context) {
      const move = moveOf(context, prepared);
      const { gtids } = context.outputOf(stepPaths.copy, copied);
      const { source, target } = await shardsOf(context, move);
      const copies = move.tables.map(({ database, table, copy }) => ({
        from: { database, table },
        to: copy,
      }));
      await target.access.mysql(target.primary, context.signal, async (session) => {
        // First, because it ends copies of rows that were given up.
        await storePosition(session, move.forward.position, gtids);
        for (const table of move.tables) await atTable(table, () => importTable(session, table.copy));
        await source.access.mysql(source.primary, context.signal, (there) =>
          linkCopies(there, session, copies),
        );
      });
      if (isPhysical(prepared)) {
        await awaitReplicas(context, target);
        await dropFiles(context, move, ['cfg']);
      }
      const { database } = context.services.catalog;
      await database.write((sql) => setMoveStage(sql, move.job, 'loaded'), context.signal);
      return null;
    },
  };
}
