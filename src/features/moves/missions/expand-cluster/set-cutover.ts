import Type from 'typebox';
import { defineImmediateJob } from '../../../../control/jobs/immediate.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { cutover } from '../../../../control/missions/clusters/cutover.ts';
import { codes, findWaitingUpdate, requireRunningMove } from './running-move.ts';
import { identifier, identifierOrMetadata } from '../../../../base/core/parameters/fields.ts';

/** Lets a running move or update wait before it switches applications, or go on. */
export const setCutover = defineImmediateJob<Services>()({
  jobType: 'set_cutover',
  aliases: [],
  touches: 'named clusters',
  summary: 'Set when a running move or update switches applications',
  paras: Type.Object({
    cluster_id: identifierOrMetadata({ description: 'The cluster. -1: the metadata cluster.', codes }),
    move_id: identifier({
      description: 'The job that waits: expand_cluster, move_back, split_shard or update_cluster.',
      codes,
      example: '35',
    }),
    cutover,
  }),
  example: { cluster_id: '1', move_id: '35', cutover: 'automatic' },
  changes: true,
  async answer({ catalog }, { cutover: rule, ...named }, signal) {
    await catalog.database.write(async (sql) => {
      const move = (await findWaitingUpdate(sql, named)) ?? (await requireRunningMove(catalog, sql, named));
      await catalog.cutovers.replace(
        sql,
        { ...move, info: { cutover: rule } },
        `applications are switched: ${rule}`,
      );
    }, signal);
    return {};
  },
});
