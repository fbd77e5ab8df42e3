import { metadataClusterId } from '../../core/ids.ts';
import { defineMission } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { admitChange } from '../clusters/admit-change.ts';
import { deleteNodeAttachment } from './attachment.ts';
import { deleteNodeExample, deleteNodeParas } from './parameters.ts';
import { admitMetadataNode, prepareMetadataNode } from './metadata-node.ts';
import { deleteNodePlan } from './plan.ts';
import { deleteNodeRules, prepareDeleteNode } from './prepare.ts';
import { deleteNodePrepared } from './prepared.ts';

export const deleteNode = defineMission<Services>()({
  jobType: 'delete_node',
  aliases: ['delete_nodes'],
  summary: 'Delete a replica from a shard',
  paras: deleteNodeParas,
  prepared: deleteNodePrepared,
  example: deleteNodeExample,
  doneText: 'delete node successfully',
  isRepair: true,
  admit: (services, paras) =>
    paras.cluster_id === metadataClusterId
      ? admitMetadataNode(services, paras)
      : admitChange(services, deleteNodeRules(services, paras)),
  prepare: (context, paras) =>
    paras.cluster_id === metadataClusterId
      ? prepareMetadataNode(context, paras)
      : prepareDeleteNode(context, paras),
  plan: (_, prepared) => deleteNodePlan(prepared),
  attachment: deleteNodeAttachment,
});
