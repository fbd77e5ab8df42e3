import { defineMission } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { admitChange } from '../clusters/admit-change.ts';
import { machineViolations } from '../placing/machine-violations.ts';
import { addShardsAttachment } from './attachment.ts';
import { addShardsExample, addShardsParas } from './parameters.ts';
import { addShardsPlan } from './plan.ts';
import { addShardsRules, prepareAddShards } from './prepare.ts';
import { addShardsPrepared } from './prepared.ts';

export const addShards = defineMission<Services>()({
  jobType: 'add_shards',
  aliases: ['add_shard'],
  summary: 'Add shards to a cluster',
  paras: addShardsParas,
  prepared: addShardsPrepared,
  example: addShardsExample,
  doneText: 'add shards successfully',
  async admit(services, paras) {
    const { storage_iplists: addresses } = paras;
    const field = 'storage_iplists';
    const others = await machineViolations(services, [
      { machineType: 'storage', field, addresses, code: 70_184 },
    ]);
    return admitChange(services, { ...addShardsRules(paras), others });
  },
  // Two jobs that prepare in parallel could both reserve the same memory.
  preparesUnder: 'placement',
  async prepare(context, paras) {
    const { database, backups } = context.services.catalog;
    const known = await database.read((sql) => backups.list(sql, paras.cluster_id), context.signal);
    return { ...(await prepareAddShards(context, paras)), hasBackup: known.length > 0 };
  },
  plan: (_, prepared) => addShardsPlan(prepared),
  attachment: addShardsAttachment,
});
