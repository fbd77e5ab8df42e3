import { Check } from 'typebox/value';
import { backupLock } from '../../../base/core/backups/lock.ts';
import { metadataClusterId } from '../../../base/core/ids.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';
import { defineMission, type Admission, type JobView } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { admitChange } from '../clusters/admit-change.ts';
import { invalidCode, updateClusterParas, type UpdateClusterParas } from './parameters.ts';
import { updateClusterPlan } from './plan.ts';
import { prepareUpdateCluster, updateClusterRules } from './prepare.ts';
import { updateClusterPrepared } from './prepared.ts';

export const updateCluster = defineMission<Services>()({
  jobType: 'update_cluster',
  aliases: [],
  touches: 'named clusters',
  summary: 'Update MySQL and PostgreSQL of a cluster, node by node',
  paras: updateClusterParas,
  prepared: updateClusterPrepared,
  example: { cluster_id: '1', mysql_version: '9.7' },
  doneText: 'OK',
  admit,
  prepare: prepareUpdateCluster,
  plan: updateClusterPlan,
  attachment,
});

/** Each restart would interrupt a backup, so the job has their lock too. */
async function admit(services: Services, paras: UpdateClusterParas): Promise<Admission> {
  const { cluster_id: id, postgres_version: postgres } = paras;
  if (id !== metadataClusterId) {
    const admission = await admitChange(services, updateClusterRules(paras));
    if (!admission.admitted) return admission;
  } else if (postgres !== undefined) {
    const rule = 'must not be given for the metadata cluster, which has no compute nodes';
    return { admitted: false, violations: [parasViolation('postgres_version', postgres, rule, invalidCode)] };
  }
  return { admitted: true, locks: [`cluster:${String(id)}`, backupLock(id)] };
}

/** A version is absent if no node needs it. */
function attachment({ prepared }: JobView): JsonObject | null {
  if (!Check(updateClusterPrepared, prepared)) return null;
  const mysql = prepared.metadataServer ?? prepared.shards[0] ?? prepared.proxies[0];
  const [postgres] = prepared.comps;
  return {
    cluster_id: String(prepared.clusterId),
    ...(mysql !== undefined && { mysql_version: mysql.to }),
    ...(postgres !== undefined && { postgres_version: postgres.to }),
  };
}
