import { metadataClusterId } from '../../core/ids.ts';
import { defineMission } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { admitChange } from '../clusters/admit-change.ts';
import { machineViolations } from '../placing/machine-violations.ts';
import { addNodesAttachment } from './attachment.ts';
import { addNodesExample, addNodesParas } from './parameters.ts';
import { addNodesPlan } from './plan.ts';
import { addNodesRules, prepareAddNodes } from './prepare.ts';
import { admitMetadataNodes, prepareMetadataNodes } from './prepare-metadata.ts';
import { addNodesPrepared } from './prepared.ts';

export const addNodes = defineMission<Services>()({
  jobType: 'add_nodes',
  aliases: ['add_node'],
  summary: 'Add storage nodes to one shard, to all shards of a cluster, or to the metadata cluster',
  paras: addNodesParas,
  prepared: addNodesPrepared,
  example: addNodesExample,
  doneText: 'add new nodes successfully',
  isRepair: true,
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
  plan: (_, prepared) => addNodesPlan(prepared),
  attachment: addNodesAttachment,
});
