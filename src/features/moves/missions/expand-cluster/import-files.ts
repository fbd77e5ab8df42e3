import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { setMoveStage } from '../../catalog/table-moves.ts';
import { atTable } from '../../../../base/engines/mysql/at-table.ts';
import { importTable, linkCopies, dropTables } from '../../../../base/engines/mysql/table-copies.ts';
import { storePosition } from '../../engines/mysql/row-applier.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { failoverRetry } from '../../../../control/missions/nodes/instances.ts';
import { awaitReplicas } from './await-replicas.ts';
import { dropFiles, requireSameDefinitions } from './define-copies.ts';
import { moveOf, shardsOf, placeholderOf } from './move.ts';
import { copied, isPhysical, stepPaths } from './prepared.ts';
import { stalledMs } from '../../../../base/core/progress.ts';
import { sharedStep, repairsAndBackups } from '../../../../control/missions/shared-locks.ts';

/**
 * The primary imports the table files. Each replica imports its own copy when it executes the replicated
 * statement. Copied rows need no import.
 */
export function importFiles(prepared: ExpandPrepared): Step<Services> {
  // Neither a clone nor an image of the new shard has the files that wait for their import.
  const sharing = isPhysical(prepared)
    ? { repairs: true, exceptShards: [prepared.target], backups: false }
    : repairsAndBackups;
  return sharedStep(sharing, {
    kind: 'step',
    key: 'import',
    title: isPhysical(prepared) ? 'import the files at the new shard' : 'connect the copies by foreign keys',
    weight: 5,
    deadlineMs: stalledMs,
    retry: failoverRetry,
    async run(context) {
      const move = moveOf(context, prepared);
      const { gtids } = context.outputOf(stepPaths.copy, copied);
      await requireSameDefinitions(context, move);
      const { source, target } = await shardsOf(context, move);
      const copies = move.tables.map(({ database, table, copy }) => ({
        from: { database, table },
        to: copy,
      }));
      await target.access.mysql(target.primary, context.signal, async (session) => {
        // First, because it ends copies of rows that were given up.
        await storePosition(session, move.forward.position, gtids);
        for (const table of move.tables) await atTable(table, () => importTable(session, table.copy));
        if (isPhysical(prepared)) await dropTables(session, [placeholderOf(move)]);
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
  });
}
