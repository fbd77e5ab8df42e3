import { defineMission } from '../../../../control/jobs/mission.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { cloneParas, clonePrepared } from './parameters.ts';
import { cloneAttachment, clonePlan } from './plan.ts';
import { admitClone, prepareClone } from './prepare.ts';

/** Creates a cluster like another one, and restores the other one into it. */
export const cloneCluster = defineMission<Services>()({
  jobType: 'clone_cluster',
  aliases: [],
  // Like create_cluster, it takes room on the machines.
  touches: 'installation',
  summary: 'Make a new cluster with the shape and the data of another one, now or at a given time',
  paras: cloneParas,
  prepared: clonePrepared,
  example: { cluster_id: '1', nick_name: 'staging' },
  doneText: 'clone cluster successfully',
  admit: admitClone,
  prepare: prepareClone,
  plan: clonePlan,
  attachment: cloneAttachment,
});
