import Type from 'typebox';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { serial, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { vaultAddress } from '../../../../base/vault/address.ts';
import { backupStorageParas, type BackupStorageParas } from './parameters.ts';
import { probeStep } from './probe.ts';
import { catalogStep } from '../../../../control/missions/catalog-step.ts';

export const storageLock = (name: string): string => `backup storage:${name}`;

async function requireNew({ catalog }: Services, name: string): Promise<void> {
  const isTaken = await catalog.database.read((sql) => catalog.backupStorages.exists(sql, name));
  if (isTaken) throw new KlusterError('backup_storage_exists', `a backup storage named ${name} exists`);
}

/** Registers a backup storage after every storage machine has tested it. */
export const createBackupStorage = defineMission<Services>()({
  jobType: 'create_backup_storage',
  aliases: [],
  touches: 'installation',
  summary: 'Register a backup storage',
  paras: backupStorageParas,
  prepared: Type.Object({}),
  example: { name: 'backups', stype: 'LOCAL', path: '/srv/backups' },
  doneText: 'create backup storage successfully',

  async admit(services, paras) {
    vaultAddress(paras);
    await requireNew(services, paras.name);
    return { admitted: true, locks: [storageLock(paras.name)] };
  },

  async prepare({ services }, paras) {
    await requireNew(services, paras.name);
    return {};
  },

  plan: (paras) =>
    serial('create_backup_storage', `register ${paras.name}`, [
      probeStep(paras.name, vaultAddress(paras)),
      recordStep(paras),
    ]),

  attachment: () => ({}),
});

/**
 * An existing row was written by an earlier attempt of this step: `prepare` found none, and the name has been
 * locked since.
 */
function recordStep(paras: BackupStorageParas): Step<Services> {
  const { name, stype: type } = paras;
  return catalogStep({
    key: 'record',
    title: `record ${name}`,
    deadlineMs: 20_000,
    async write({ backupStorages }, sql) {
      if (await backupStorages.exists(sql, name)) return;
      await backupStorages.insert(sql, { name, type, address: vaultAddress(paras) });
    },
    undo: ({ backupStorages }, sql) => backupStorages.remove(sql, name),
  });
}
