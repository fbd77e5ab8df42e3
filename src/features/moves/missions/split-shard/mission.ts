import { Check } from 'typebox/value';
import { newMoveToken } from '../../catalog/table-moves.ts';
import { isInUse } from '../../../../base/core/model.ts';
import { backupLock } from '../../../../base/core/backups/lock.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import {
  addShardsRules,
  prepareAddShards,
  type NewShards,
} from '../../../../control/missions/add-shards/prepare.ts';
import { recordedShards } from '../../../../control/missions/add-shards/prepared.ts';
import { outputOf } from '../../../../control/missions/attachment-parts.ts';
import { admitChange } from '../../../../control/missions/clusters/admit-change.ts';
import { expandAttachment } from '../expand-cluster/attachment.ts';
import { backupFor, mebibyte } from '../expand-cluster/choose-tables.ts';
import { moveLeftovers } from '../expand-cluster/leftovers.ts';
import { defaultReverseSeconds } from '../expand-cluster/parameters.ts';
import { machineViolations } from '../../../../control/missions/placing/machine-violations.ts';
import { chooseHalf } from './choose-half.ts';
import { splitParas, type SplitParas } from './parameters.ts';
import { splitPlan } from './plan.ts';
import { splitPaths, splitPrepared } from './prepared.ts';

const admitMs = 20_000;

/** Makes two shards of one while applications use it. */
export const splitShard = defineMission<Services>()({
  jobType: 'split_shard',
  aliases: [],
  touches: 'named clusters',
  leftovers: moveLeftovers,
  summary: 'Divide a shard that is too large into two while it is read and written',
  paras: splitParas,
  prepared: splitPrepared,
  example: { cluster_id: '1', shard_id: '1' },
  doneText: 'split shard successfully',

  async admit(services, paras) {
    const half = await chooseHalf(services, paras, AbortSignal.timeout(admitMs));
    const { storage_iplists: addresses } = paras;
    const others = await machineViolations(services, [
      { machineType: 'storage', field: 'storage_iplists', addresses, code: 70_184 },
    ]);
    const admission = await admitChange(services, { ...addShardsRules(newShard(paras, half)), others });
    if (!admission.admitted) return admission;
    // The backup that this job makes must be the newest one at the end.
    return { admitted: true, locks: [...admission.locks, backupLock(paras.cluster_id)] };
  },

  // Two jobs that prepare in parallel could both reserve the same memory.
  preparesUnder: 'placement',
  async prepare(context, paras) {
    const { services, signal } = context;
    const half = await chooseHalf(services, paras, signal);
    const { source, tables, notes } = half;
    for (const note of notes) await context.note(note);
    const added = await prepareAddShards(context, newShard(paras, half));
    const shardName = added.shards[0]?.name ?? '';
    return {
      ...added,
      sourceName: source.shard.name,
      move: {
        clusterId: added.clusterId,
        clusterName: added.clusterName,
        source: source.shard.id,
        target: 0,
        tables,
        dropOld: true,
        reverseSeconds: paras.reverse_window ?? defaultReverseSeconds,
        cutover: paras.cutover ?? 'automatic',
        backOf: null,
        bytesPerSecond: paras.pv_limit === undefined ? null : paras.pv_limit * mebibyte,
        backup: await backupFor(services, source.cluster.id, shardName),
        token: await services.catalog.database.read(newMoveToken, signal),
      },
    };
  },

  plan: (_paras, prepared) => splitPlan(prepared),

  attachment(job) {
    if (!Check(splitPrepared, job.prepared)) return { memo_info: { stage: 'not_started' } };
    const [id] = outputOf(job, splitPaths.record, recordedShards)?.shardIds ?? [];
    const name = job.prepared.shards[0]?.name ?? '';
    return {
      ...expandAttachment(job, job.prepared.move),
      list_shard: [{ shard_id: String(id ?? ''), shard_name: name }],
    };
  },
});

/** The new shard, as add_shards would be asked for it. */
function newShard(
  { cluster_id: cluster, nodes, storage_iplists: addresses }: SplitParas,
  { source, dataMb }: Awaited<ReturnType<typeof chooseHalf>>,
): NewShards {
  return {
    cluster_id: cluster,
    shards: 1,
    nodes: nodes ?? source.nodes.filter(isInUse).length,
    ...(addresses !== undefined && { storage_iplists: addresses }),
    dataMb,
    copyOf: source.shard.id,
  };
}
