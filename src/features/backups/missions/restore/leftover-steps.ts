import Type from 'typebox';
import { clusterId, shardId } from '../../../../base/core/ids.ts';
import { PastMove } from '../../../../control/catalog/moves/move-plan.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { placementOf } from './placement.ts';
import { stepPaths, type RestorePrepared } from './prepared.ts';

/** Part of the output of the step `cut`. Absent in jobs of earlier versions. */
const PastMoves = Type.Object({
  moves: Type.Optional(Type.Array(PastMove)),
  drops: Type.Optional(Type.Array(Type.Integer())),
});

/** In ms; large copies are dropped. */
const deadlineMs = 3_600_000;

/** No job of the restored cluster continues the jobs of the restored time. */
export function clearShards(prepared: RestorePrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'moves',
    title: 'end the moves of tables that were under way',
    deadlineMs,
    retry: restartRetry,
    async run(context) {
      const { moves = [], drops = [] } = context.outputOf(stepPaths.cut, PastMoves);
      const shards = placementOf(context, prepared).shards.map(({ id, image }) => ({
        id: shardId(id),
        formerId: image.shardId,
      }));
      await context.services.leftovers.onShards(context, { shards, moves, drops });
      return null;
    },
  };
}

export function clearDatabases({ target }: RestorePrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'leftovers',
    title: 'remove what unfinished jobs have left in the databases',
    deadlineMs,
    retry: restartRetry,
    async run(context) {
      await context.services.leftovers.inDatabases(context, clusterId(target.id));
      return null;
    },
  };
}
