import { Check } from 'typebox/value';
import type { JsonObject } from '../../../base/core/json.ts';
import { defineMission, type AnyMission, type JobView } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { hostList, jobPart } from '../attachment-parts.ts';
import { admitChange } from '../clusters/admit-change.ts';
import { deleteShardParas } from './parameters.ts';
import { deleteShardPlan, type DeleteShardSteps } from './plan.ts';
import { deleteShardRules, prepareDeleteShard } from './prepare.ts';
import { deleteShardPrepared } from './prepared.ts';

export const deleteShard = (steps: DeleteShardSteps): AnyMission<Services> =>
  defineMission<Services>()({
    jobType: 'delete_shard',
    aliases: ['delete_shards'],
    touches: 'named clusters',
    summary: 'Delete a shard without tables from a cluster',
    paras: deleteShardParas,
    prepared: deleteShardPrepared,
    example: { cluster_id: '1', shard_id: '1' },
    doneText: 'delete shard successfully',
    admit: (services, paras) => admitChange(services, deleteShardRules(paras)),
    prepare: prepareDeleteShard,
    plan: (_, prepared) => deleteShardPlan(prepared, steps),
    attachment: deleteShardAttachment,
  });

/** The keys that consoles read. There are no sub-jobs, so their id is the id of this job. */
function deleteShardAttachment(job: JobView): JsonObject | null {
  const { prepared } = job;
  const part = jobPart(job, () => true);
  const state = {
    storage_id: String(job.id),
    storage_state: part.state,
    rollback_flag: '1',
    error_code: part.errorCode,
    error_info: part.errorInfo,
  };
  if (!Check(deleteShardPrepared, prepared)) {
    // XPanel shows the reason of a refusal only if there is an attachment with a list of hosts.
    return job.status === 'failed' ? { storage_hosts: '', ...state } : null;
  }
  return {
    cluster_id: String(prepared.clusterId),
    cluster_name: prepared.clusterName,
    shard_id: String(prepared.shardId),
    shard_ids: `${String(prepared.shardId)},`,
    storage_hosts: hostList(prepared.nodes.map(({ place }) => place)),
    ...state,
  };
}
