import { Check } from 'typebox/value';
import type { JsonObject } from '../../../base/core/json.ts';
import { defineMission, type JobView } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { jobPart, outputOf } from '../attachment-parts.ts';
import { admitChange } from '../clusters/admit-change.ts';
import { computePart, startedNode } from '../clusters/part-attachments.ts';
import { machineViolations } from '../placing/machine-violations.ts';
import { addCompsExample, addCompsParas } from './parameters.ts';
import { addCompsPlan } from './plan.ts';
import { addCompsRules, prepareAddComps } from './prepare.ts';
import { addCompsPrepared, recordedComps, stepPaths } from './prepared.ts';

export const addComps = defineMission<Services>()({
  jobType: 'add_comps',
  aliases: ['add_comp'],
  touches: 'named clusters',
  summary: 'Add compute nodes to a cluster',
  paras: addCompsParas,
  prepared: addCompsPrepared,
  example: addCompsExample,
  doneText: 'add comps successfully',
  async admit(services, paras) {
    const { computer_iplists: addresses } = paras;
    const field = 'computer_iplists';
    const others = await machineViolations(services, [
      { machineType: 'computer', field, addresses, code: 70_185 },
    ]);
    return admitChange(services, { ...addCompsRules(paras), others });
  },
  // Two jobs that prepare in parallel could both reserve the same memory.
  preparesUnder: 'placement',
  prepare: prepareAddComps,
  plan: (_, prepared) => addCompsPlan(prepared),
  attachment: addCompsAttachment,
});

/**
 * The attachment has the keys of the API document and the keys that consoles read. `shards` and `comps` are
 * the totals of the cluster.
 */
function addCompsAttachment(job: JobView): JsonObject | null {
  const { prepared } = job;
  if (!Check(addCompsPrepared, prepared)) return null;
  const nodes = prepared.comps.flatMap(({ place }, index) =>
    startedNode(job, stepPaths.computeNode(index + 1), place.hostaddr),
  );
  const recorded = outputOf(job, stepPaths.record, recordedComps)?.comps ?? [];
  const part = jobPart(job, () => true);
  return {
    cluster_id: String(prepared.clusterId),
    cluster_name: prepared.clusterName,
    nick_name: prepared.nickName,
    shards: String(prepared.shards),
    comps: String(prepared.others.length + prepared.comps.length),
    list_comp: recorded.map(({ id, name }) => ({ comp_id: String(id), comp_name: name })),
    storage_state: part.state,
    ...computePart(job, part, nodes),
  };
}
