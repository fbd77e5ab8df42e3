import Type from 'typebox';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { storageLock } from './create.ts';
import { copiesIn, copiesText, locksOfCopies } from './copies-there.ts';
import { forgetTableCopies, storageName } from './parameters.ts';
import { requireStorage } from './update.ts';
import { catalogStep } from '../../../../control/missions/catalog-step.ts';

const deleteParas = Type.Object({ name: storageName, forget_table_copies: forgetTableCopies });
type DeleteParas = Type.Static<typeof deleteParas>;

/** Removes a backup storage from the catalog. The stored backups are not deleted. */
export const deleteBackupStorage = defineMission<Services>()({
  jobType: 'delete_backup_storage',
  aliases: [],
  touches: 'installation',
  summary: 'Remove a backup storage from the list. Its files stay',
  paras: deleteParas,
  prepared: Type.Object({}),
  example: { name: 'backups' },
  doneText: 'delete backup storage successfully',

  async admit(services, paras) {
    await requireUnused(services, paras);
    return {
      admitted: true,
      locks: [storageLock(paras.name), ...(await locksOfCopies(services, paras.name))],
    };
  },

  async prepare({ services }, paras) {
    await requireUnused(services, paras);
    return {};
  },

  plan: ({ name }) => serial('delete_backup_storage', `forget ${name}`, [pointOfNoReturn, removeStep(name)]),

  attachment: () => ({}),
});

/** @throws KlusterError backup_storage_not_found, backup_storage_in_use */
async function requireUnused(services: Services, paras: DeleteParas): Promise<void> {
  const { name } = paras;
  await requireStorage(services, name);
  const { database, backups } = services.catalog;
  const clusters = await database.read((sql) => backups.clustersIn(sql, name));
  if (clusters.length > 0)
    throw new KlusterError('backup_storage_in_use', `${name} has backups of ${clusters.join(', ')}`);
  const copies = await copiesIn(services, name);
  if (copies.length > 0 && paras.forget_table_copies !== true)
    throw new KlusterError(
      'backup_storage_in_use',
      `${name} has copies of tables: ${copiesText(copies)}. Save those that you need with fetch-table, and repeat the request with forget_table_copies`,
    );
}

function removeStep(name: string): Step<Services> {
  return catalogStep({
    key: 'remove',
    title: `remove ${name} from the catalog`,
    deadlineMs: 20_000,
    async write({ backupStorages, tableBackups }, sql) {
      for (const copies of await tableBackups.inStorage(sql, name)) await tableBackups.forget(sql, copies);
      await backupStorages.remove(sql, name);
    },
  });
}
