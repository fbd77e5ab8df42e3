import { defineMission } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { machineViolations, type AddressList } from '../placing/machine-violations.ts';
import { requireRoom } from '../placing/place-nodes.ts';
import { missingPrograms } from '../proxies/missing-programs.ts';
import { createClusterAttachment } from './attachment.ts';
import { createClusterExample, createClusterParas, type CreateClusterParas } from './parameters.ts';
import { createClusterPlan } from './plan.ts';
import { nodesToPlace, prepareCreateCluster } from './prepare.ts';
import { createClusterPrepared } from './prepared.ts';
import { crossFieldViolations } from './rules.ts';

export const createCluster = defineMission<Services>()({
  jobType: 'create_cluster',
  aliases: [],
  touches: 'installation',
  summary: 'Create a cluster with shards and compute nodes',
  paras: createClusterParas,
  prepared: createClusterPrepared,
  example: createClusterExample,
  doneText: 'create cluster successfully',
  async admit(services, paras) {
    const [first, ...rest] = [
      ...crossFieldViolations(paras),
      ...(await machineViolations(services, addressLists(paras))),
      ...(await missingPrograms(services, { settings: paras, addresses: paras.computer_iplists })),
    ];
    if (first !== undefined) return { admitted: false, violations: [first, ...rest] };
    await requireRoom(services, nodesToPlace(paras));
    // A new cluster has no id to lock yet. `completenessRule` refuses other jobs on it until it is complete.
    return { admitted: true, locks: [] };
  },
  // Two jobs that prepare in parallel could both reserve the same memory.
  preparesUnder: 'placement',
  prepare: prepareCreateCluster,
  plan: createClusterPlan,
  attachment: createClusterAttachment,
});

function addressLists(paras: CreateClusterParas): readonly AddressList[] {
  return [
    {
      machineType: 'storage',
      field: 'storage_iplists',
      addresses: paras.storage_iplists,
      code: 70_181,
    },
    {
      machineType: 'computer',
      field: 'computer_iplists',
      addresses: paras.computer_iplists,
      code: 70_182,
    },
  ];
}
