import { Check } from 'typebox/value';
import { metadataClusterId } from '../../../base/core/ids.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import { defineMission, type JobView } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { hostList, jobPart, outputOf } from '../attachment-parts.ts';
import { admitChange } from '../clusters/admit-change.ts';
import { storageNodePath } from '../clusters/orders.ts';
import { startedNode } from '../clusters/part-attachments.ts';
import { machineViolations } from '../placing/machine-violations.ts';
import { addNodesExample, addNodesParas } from './parameters.ts';
import { addNodesPlan } from './plan.ts';
import { admitMetadataNodes, prepareMetadataNodes } from './prepare-metadata.ts';
import { addNodesRules, prepareAddNodes } from './prepare.ts';
import { addNodesPrepared, recordedNodes, stepPaths } from './prepared.ts';

export const addNodes = defineMission<Services>()({
  jobType: 'add_nodes',
  aliases: ['add_node'],
  touches: 'named clusters',
  summary: 'Add storage nodes to one shard, to all shards of a cluster, or to the metadata cluster',
  paras: addNodesParas,
  prepared: addNodesPrepared,
  example: addNodesExample,
  doneText: 'add new nodes successfully',
  priority: 'repair',
  async admit(services, paras) {
    const { cluster_id: cluster, storage_iplists: addresses } = paras;
    const field = 'storage_iplists';
    const others = await machineViolations(services, [
      { machineType: 'storage', field, addresses, code: 70_183 },
    ]);
    if (cluster === metadataClusterId) return admitMetadataNodes(services, paras, others);
    return admitChange(services, { ...addNodesRules(services, paras), others });
  },
  // Two jobs that prepare in parallel could both reserve the same memory.
  preparesUnder: 'placement',
  prepare: (context, paras) =>
    paras.cluster_id === metadataClusterId
      ? prepareMetadataNodes(context, paras)
      : prepareAddNodes(context, paras),
  plan: (paras, prepared) => addNodesPlan(prepared, paras.pv_limit),
  attachment: addNodesAttachment,
});

/** The shard_id that older clients expect when all shards get nodes. */
const everyShard = '-2';

/**
 * The attachment has the keys of the API document and the keys that consoles read. There are no sub-jobs, so
 * their ids are the id of this job.
 */
function addNodesAttachment(job: JobView): JsonObject | null {
  const { prepared } = job;
  if (!Check(addNodesPrepared, prepared)) return null;
  const part = jobPart(job, () => true);
  const nodeIds = outputOf(job, stepPaths.record, recordedNodes)?.nodeIds;
  const shards = prepared.shards.map((shard, index) => ({
    id: String(shard.shardId),
    name: shard.name,
    nodes: shard.nodes.flatMap(({ hostaddr }, node) =>
      startedNode(job, storageNodePath({ parent: stepPaths.install, name: shard.name }, node + 1), hostaddr),
    ),
    ids: nodeIds?.[index] ?? [],
  }));
  const [first] = prepared.shards;
  return {
    cluster_id: String(prepared.clusterId),
    cluster_name: prepared.clusterName,
    shards: String(prepared.shardCount),
    comps: String(prepared.comps.length),
    shard_id: prepared.everyShard ? everyShard : String(first?.shardId ?? ''),
    nodes: String(first?.nodes.length ?? 0),
    list_shard: shards.map(({ id, name, nodes: started, ids }) => ({
      shard_id: id,
      shard_name: name,
      nodes: String(started.length),
      list_node: started.map(({ hostaddr, port }, node) => ({
        hostaddr,
        node_id: String(ids[node] ?? ''),
        port: String(port),
      })),
    })),
    shard_hosts: shards.map(({ id, nodes: started }) => ({ [id]: hostList(started) })),
    shard_map_ids: shards.map(({ id }) => ({ [id]: String(job.id) })),
    shard_state: shards.map(({ id, name }) => ({
      [id]: jobPart(job, (path) => path.includes(`/${name}/`)).state,
    })),
    storage_hosts: hostList(shards.flatMap(({ nodes: started }) => started)),
    storage_state: part.state,
    error_code: part.errorCode,
    error_info: part.errorInfo,
  };
}
