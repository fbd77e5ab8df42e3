import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { setMoveStage } from '../../catalog/table-moves.ts';
import { dropTables } from '../../../../base/engines/mysql/table-copies.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { announceMove } from '../expand-cluster/define-copies.ts';
import { moveOf, shardsOf } from '../expand-cluster/move.ts';

/** From now on the move of the tables is visible for consoles. */
export function claimStep(prepared: ExpandPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'claim',
    title: 'record which tables move',
    deadlineMs: 600_000,
    async run(context) {
      await announceMove(context, moveOf(context, prepared));
      return null;
    },
    async undo(context) {
      const move = moveOf(context, prepared);
      const { target } = await shardsOf(context, move);
      await target.access.mysql(target.primary, context.signal, (session) =>
        dropTables(session, [move.forward.position]),
      );
      const { database } = context.services.catalog;
      await database.write((sql) => setMoveStage(sql, move.job, 'failed'), context.signal);
    },
  };
}
