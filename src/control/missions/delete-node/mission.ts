import { Check } from 'typebox/value';
import { metadataClusterId } from '../../../base/core/ids.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import { defineMission, type JobView } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { hostList, jobPart } from '../attachment-parts.ts';
import { admitChange } from '../clusters/admit-change.ts';
import { admitMetadataNode, prepareMetadataNode } from './metadata-node.ts';
import { deleteNodeExample, deleteNodeParas } from './parameters.ts';
import { deleteNodePlan } from './plan.ts';
import { deleteNodeRules, prepareDeleteNode } from './prepare.ts';
import { deleteNodePrepared } from './prepared.ts';
import { nodesLock } from '../../jobs/job-shard.ts';

export const deleteNode = defineMission<Services>()({
  jobType: 'delete_node',
  aliases: ['delete_nodes'],
  touches: 'named clusters',
  summary: 'Delete a replica from a shard',
  paras: deleteNodeParas,
  prepared: deleteNodePrepared,
  example: deleteNodeExample,
  doneText: 'delete node successfully',
  priority: 'repair',
  async admit(services, paras) {
    if (paras.cluster_id === metadataClusterId) return admitMetadataNode(services, paras);
    const admission = await admitChange(services, deleteNodeRules(services, paras));
    // The request need not name the shard.
    const { database, storageNodes } = services.catalog;
    const node = await database.read((sql) => storageNodes.findByAddress(sql, paras));
    if (!admission.admitted || node === undefined) return admission;
    return { admitted: true, locks: [...admission.locks, nodesLock(node.clusterId, node.shardId)] };
  },
  prepare: (context, paras) =>
    paras.cluster_id === metadataClusterId
      ? prepareMetadataNode(context, paras)
      : prepareDeleteNode(context, paras),
  plan: (_, prepared) => deleteNodePlan(prepared),
  attachment: deleteNodeAttachment,
});

/** The keys that consoles read. */
function deleteNodeAttachment(job: JobView): JsonObject | null {
  const { prepared } = job;
  if (!Check(deleteNodePrepared, prepared)) {
    // XPanel shows the reason of a refusal only if there is an attachment.
    return job.status === 'failed' ? { storage_state: 'failed', storage_hosts: '', shard_id: '' } : null;
  }
  const part = jobPart(job, () => true);
  return {
    cluster_id: String(prepared.clusterId),
    cluster_name: prepared.clusterName,
    shard_id: String(prepared.shardId),
    storage_hosts: hostList([prepared.place]),
    storage_state: part.state,
    error_code: part.errorCode,
    error_info: part.errorInfo,
  };
}
