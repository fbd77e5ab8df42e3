import Type from 'typebox';
import { defineImmediateJob } from '../../../../control/jobs/immediate.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { requireRunningMove, runningMoveFields } from './running-move.ts';

const common = {
  aliases: [],
  touches: 'named clusters' as const,
  paras: Type.Object(runningMoveFields),
  example: { cluster_id: '1', move_id: '35' },
  changes: true,
};

/** Both can be repeated. The move notices them within a second (`unless-paused.ts`). */
export const pauseMove = defineImmediateJob<Services>()({
  ...common,
  jobType: 'pause_move',
  summary: 'Pause a running move: it stops copying and comparing rows, and does not switch applications',
  async answer({ catalog }, paras, signal) {
    await catalog.database.write(async (sql) => {
      const move = await requireRunningMove(catalog, sql, paras);
      await catalog.pausedMoves.replace(sql, { ...move, info: {} }, 'the move waits for resume_move');
    }, signal);
    return {};
  },
});

export const resumeMove = defineImmediateJob<Services>()({
  ...common,
  jobType: 'resume_move',
  summary: 'Let a paused move go on',
  async answer({ catalog }, paras, signal) {
    await catalog.database.write(async (sql) => {
      const { job } = await requireRunningMove(catalog, sql, paras);
      await catalog.pausedMoves.setStatus(sql, job, 'done', 'the move was resumed');
    }, signal);
    return {};
  },
});
