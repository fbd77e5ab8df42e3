import type { ClusterId } from '../../../base/core/ids.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import { parasOf } from '../../../control/missions/shapes/change.ts';
import type { Scope } from '../../../control/missions/shapes/read-variables.ts';
import { updateShardDegradeConf } from '../../../control/missions/update-shard-degrade-conf.ts';
import { updateBackupRetention } from '../../backups/missions/backup/update-retention.ts';
import { secretsFor } from './compare-storages.ts';
import { requireSteadyCounts } from './node-counts.ts';
import type { FleetChange } from './parameters.ts';
import type { Secrets } from './read-secrets.ts';

/** The job types of changes that have no steps. */
export const immediateJobs = [updateShardDegradeConf, updateBackupRetention];

/** The whole parameters of the job of a change, with ids and secrets. */
export async function changeParas(
  scope: Scope,
  change: FleetChange,
  { secrets, cluster }: { readonly secrets: Secrets; readonly cluster: () => ClusterId },
): Promise<JsonObject> {
  const { of, jobType, paras } = change;
  if (jobType === 'delete_backup_storage') return paras;
  if (jobType.endsWith('_backup_storage')) {
    const { database, backupStorages } = scope.services.catalog;
    const present = await database.read((sql) => backupStorages.find(sql, of), scope.signal);
    return { ...paras, ...secretsFor(paras, present, secrets.storages.get(of)?.values) };
  }
  const { computer_password, backup_encrypt_key } = secrets.clusters.get(of)?.values ?? {};
  if (jobType === 'create_cluster') return { ...paras, computer_password };
  await requireSteadyCounts(scope, change);
  return {
    ...(await parasOf(scope, cluster(), change)),
    ...(paras['enable_backup_encrypt'] === true && { backup_encrypt_key }),
  };
}
