import { Check } from 'typebox/value';
import { expandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { newMoveToken } from '../../catalog/table-moves.ts';
import { backupLock } from '../../../../base/core/backups/lock.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { expandAttachment } from './attachment.ts';
import { chooseTables } from './choose-tables.ts';
import { compareRows } from './compare-rows.ts';
import { copyTables } from './copy-tables.ts';
import { defineCopies } from './define-copies.ts';
import { followChanges } from './follow-changes.ts';
import { importFiles } from './import-files.ts';
import { moveLeftovers } from './leftovers.ts';
import { expandParas } from './parameters.ts';
import { isPhysical, stepPaths } from './prepared.ts';
import { awaitRoutes, cleanUp } from './settle.ts';
import { storeImage } from './store-image.ts';
import { switchShards } from './switch.ts';

const admitMs = 20_000;

/** Moves tables to another shard while applications use them. */
export const expandCluster = defineMission<Services>()({
  jobType: 'expand_cluster',
  aliases: [],
  touches: 'named clusters',
  leftovers: moveLeftovers,
  summary: 'Move tables to another shard of their cluster while they are read and written',
  paras: expandParas,
  prepared: expandPrepared,
  example: { cluster_id: '1', src_shard_id: '1', dst_shard_id: '2', table_list: ['postgres.public.test1'] },
  doneText: 'expand cluster successfully',

  async admit(services, paras) {
    await chooseTables(services, paras, AbortSignal.timeout(admitMs));
    // The backup that this job makes must be the newest one at the end.
    return { admitted: true, locks: [`cluster:${String(paras.cluster_id)}`, backupLock(paras.cluster_id)] };
  },

  async prepare(context, paras) {
    const { services, signal } = context;
    const { notes, ...chosen } = await chooseTables(services, paras, signal);
    for (const note of notes) await context.note(note);
    return { ...chosen, token: await services.catalog.database.read(newMoveToken, signal) };
  },

  plan: (_paras, prepared) =>
    serial(stepPaths.root, 'move tables', [
      defineCopies(prepared),
      copyTables(prepared),
      importFiles(prepared),
      followChanges(prepared),
      // Binary logs contain the copied rows, but no imported files.
      ...(isPhysical(prepared) ? storeImage(prepared) : []),
      compareRows(prepared),
      switchShards(prepared),
      pointOfNoReturn,
      awaitRoutes(prepared),
      cleanUp(prepared),
    ]),

  attachment: (job) =>
    Check(expandPrepared, job.prepared)
      ? expandAttachment(job, job.prepared)
      : { memo_info: { stage: 'not_started' } },
});
