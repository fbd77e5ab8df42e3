import Type from 'typebox';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { StoredCopies } from '../../../../control/catalog/backups/table-backups.ts';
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

  plan: (paras) =>
    serial('delete_backup_storage', `forget ${paras.name}`, [pointOfNoReturn, removeStep(paras)]),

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
  requireForgettable(await copiesIn(services, name), paras);
}

function requireForgettable(
  copies: readonly StoredCopies[],
  { name, forget_table_copies: forgets }: DeleteParas,
): void {
  if (copies.length > 0 && forgets !== true)
    throw new KlusterError(
      'backup_storage_in_use',
      `${name} has copies of tables: ${copiesText(copies)}. Save those that you need with fetch-table, and repeat the request with forget_table_copies`,
    );
}

function removeStep(paras: DeleteParas): Step<Services> {
  const { name } = paras;
  return catalogStep({
    key: 'remove',
    title: `remove ${name} from the catalog`,
    deadlineMs: 20_000,
    async write({ backupStorages, tableBackups }, sql) {
      const all = await tableBackups.inStorage(sql, name);
      // No lock keeps the first copy of a cluster away.
      requireForgettable(all, paras);
      for (const copies of all) await tableBackups.forget(sql, copies);
      await backupStorages.remove(sql, name);
    },
  });
}
