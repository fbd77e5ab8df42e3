import Type from 'typebox';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { storageLock } from './create.ts';
import { storageName } from './parameters.ts';
import { requireStorage } from './update.ts';
import { catalogStep } from '../../../../control/missions/catalog-step.ts';

/** Removes a backup storage from the catalog. The stored backups are not deleted. */
export const deleteBackupStorage = defineMission<Services>()({
  jobType: 'delete_backup_storage',
  aliases: [],
  touches: 'installation',
  summary: 'Remove a backup storage from the list. Its files stay',
  paras: Type.Object({ name: storageName }),
  prepared: Type.Object({}),
  example: { name: 'backups' },
  doneText: 'delete backup storage successfully',

  async admit(services, { name }) {
    await requireUnused(services, name);
    return { admitted: true, locks: [storageLock(name)] };
  },

  async prepare({ services }, { name }) {
    await requireUnused(services, name);
    return {};
  },

  plan: ({ name }) => serial('delete_backup_storage', `forget ${name}`, [pointOfNoReturn, removeStep(name)]),

  attachment: () => ({}),
});

/** @throws KlusterError backup_storage_not_found, backup_storage_in_use */
async function requireUnused(services: Services, name: string): Promise<void> {
  await requireStorage(services, name);
  const { database, backups } = services.catalog;
  const clusters = await database.read((sql) => backups.clustersIn(sql, name));
  if (clusters.length > 0)
    throw new KlusterError('backup_storage_in_use', `${name} has backups of ${clusters.join(', ')}`);
}

function removeStep(name: string): Step<Services> {
  return catalogStep({
    key: 'remove',
    title: `remove ${name} from the catalog`,
    deadlineMs: 20_000,
    write: ({ backupStorages }, sql) => backupStorages.remove(sql, name),
  });
}
