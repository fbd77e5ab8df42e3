import Type from 'typebox';
import { defineImmediateJob } from '../../../jobs/immediate.ts';
import type { Services } from '../../../jobs/services.ts';
import { cutover } from './cutover.ts';
import { requireRunningMove, runningMoveFields } from './running-move.ts';

/** Lets a running move wait before it switches applications, or go on. */
export const setCutover = defineImmediateJob<Services>()({
  jobType: 'set_cutover',
  aliases: [],
  summary: 'Set when a running move switches applications to the other shard',
  paras: Type.Object({ ...runningMoveFields, cutover }),
  example: { cluster_id: '1', move_id: '35', cutover: 'automatic' },
  changes: true,
  async answer({ catalog }, { cutover: rule, ...named }, signal) {
    await catalog.database.write(async (sql) => {
      const move = await requireRunningMove(catalog, sql, named);
      await catalog.cutovers.replace(
        sql,
        { ...move, info: { cutover: rule } },
        `applications are switched: ${rule}`,
      );
    }, signal);
    return {};
  },
});
