import { Check } from 'typebox/value';
import type { JsonObject } from '../../../base/core/json.ts';
import { defineMission, type AnyMission, type JobView } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { jobPart, outputOf } from '../attachment-parts.ts';
import { admitChange } from '../clusters/admit-change.ts';
import { storageNodePath } from '../clusters/orders.ts';
import { shardPart, startedNode } from '../clusters/part-attachments.ts';
import { machineViolations } from '../placing/machine-violations.ts';
import { addShardsExample, addShardsParas } from './parameters.ts';
import { addShardsPlan, type AddShardsSteps } from './plan.ts';
import { addShardsRules, prepareAddShards } from './prepare.ts';
import { addShardsPrepared, recordedShards, stepPaths } from './prepared.ts';

export const addShards = (steps: AddShardsSteps): AnyMission<Services> =>
  defineMission<Services>()({
    jobType: 'add_shards',
    aliases: ['add_shard'],
    touches: 'named clusters',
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
      return {
        ...(await prepareAddShards(context, paras)),
        hasBackup: known.length > 0,
        copiesVariables: true,
      };
    },
    plan: (_, prepared) => addShardsPlan(prepared, steps),
    attachment: addShardsAttachment,
  });

/**
 * The attachment has the keys of the API document and the keys that consoles read. `shards` and `comps` are
 * the totals of the cluster.
 */
function addShardsAttachment(job: JobView): JsonObject | null {
  const { prepared } = job;
  if (!Check(addShardsPrepared, prepared)) return null;
  const shardIds = outputOf(job, stepPaths.record, recordedShards)?.shardIds;
  const shards = prepared.shards.map(({ name, nodes }, index) => ({
    name,
    id: shardIds?.[index],
    nodes: nodes.flatMap(({ hostaddr }, node) =>
      startedNode(job, storageNodePath({ parent: stepPaths.install, name }, node + 1), hostaddr),
    ),
  }));
  return {
    cluster_id: String(prepared.clusterId),
    cluster_name: prepared.clusterName,
    nick_name: prepared.nickName,
    ha_mode: prepared.haMode,
    shards: String(prepared.shardsBefore + prepared.shards.length),
    comps: String(prepared.comps.length),
    list_shard: shards.map(({ name, id }) => ({ shard_id: String(id ?? ''), shard_name: name })),
    ...shardPart(
      job,
      jobPart(job, () => true),
      shards,
    ),
  };
}
