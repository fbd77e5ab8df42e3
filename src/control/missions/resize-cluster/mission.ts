import { Check } from 'typebox/value';
import { defineMission } from '../../jobs/mission.ts';
import { serial } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { admitChange } from '../clusters/admit-change.ts';
import { resizeClusterParas, resizeRules } from './parameters.ts';
import { resizeSteps } from './plan.ts';
import { prepareResize } from './prepare.ts';
import { changedNodes, resizePrepared } from './prepared.ts';

export const resizeCluster = defineMission<Services>()({
  jobType: 'resize_cluster',
  aliases: [],
  touches: 'named clusters',
  summary: 'Change the memory, connections or processor cores of the nodes of a running cluster',
  paras: resizeClusterParas,
  prepared: resizePrepared,
  example: { cluster_id: '1', innodb_size: '2048', max_connections: '1000' },
  doneText: 'OK',
  admit: (services, paras) => admitChange(services, resizeRules(paras)),
  // Another job could be given the memory that this one finds free.
  preparesUnder: 'placement',
  prepare: prepareResize,
  plan: (_, prepared) => serial('resize_cluster', `resize ${prepared.clusterName}`, resizeSteps(prepared)),
  attachment({ prepared }) {
    if (!Check(resizePrepared, prepared)) return null;
    const nodes = changedNodes(prepared);
    return {
      cluster_id: String(prepared.clusterId),
      changed_nodes: String(nodes.length),
      restarted_nodes: String(nodes.filter(({ restarts }) => restarts).length),
    };
  },
});
