import Type from 'typebox';
import { archivesOf } from '../../catalog/archives.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { endArchive } from './end-archive.ts';
import { vaultAddress } from '../../../../base/vault/address.ts';
import { storageLock } from './create.ts';
import { missingImages } from './missing-images.ts';
import { backupStorageParas, type BackupStorageParas } from './parameters.ts';
import { probeStep } from './probe.ts';
import { catalogStep } from '../../../../control/missions/catalog-step.ts';

/** @throws KlusterError backup_storage_not_found */
export async function requireStorage({ catalog }: Services, name: string): Promise<void> {
  const isThere = await catalog.database.read((sql) => catalog.backupStorages.exists(sql, name));
  if (!isThere)
    throw new KlusterError('backup_storage_not_found', `there is no backup storage named ${name}`);
}

/**
 * Changes the address or the account of a backup storage after every storage machine has tested the new one.
 */
export const updateBackupStorage = defineMission<Services>()({
  jobType: 'update_backup_storage',
  aliases: [],
  touches: 'installation',
  summary: 'Change the address or the account of a backup storage',
  paras: backupStorageParas,
  prepared: Type.Object({}),
  example: { name: 'backups', stype: 'LOCAL', path: '/srv/backups' },
  doneText: 'update backup storage successfully',

  async admit(services, paras) {
    vaultAddress(paras);
    await requireStorage(services, paras.name);
    return { admitted: true, locks: [storageLock(paras.name)] };
  },

  async prepare({ services }, paras) {
    await requireStorage(services, paras.name);
    return {};
  },

  plan: (paras) =>
    serial('update_backup_storage', `change ${paras.name}`, [
      probeStep(paras.name, vaultAddress(paras)),
      compareStep(paras),
      pointOfNoReturn,
      recordStep(paras),
      redirectStep(paras.name),
    ]),

  attachment: () => ({}),
});

/** Checks that all known backups exist at the new address, so that none becomes unreachable. */
function compareStep(paras: BackupStorageParas): Step<Services> {
  const { name } = paras;
  return {
    kind: 'step',
    key: 'compare',
    title: `look for the backups of ${name} there`,
    deadlineMs: 600_000,
    async run({ services, signal }) {
      const { catalog } = services;
      const all = await catalog.database.read((sql) => catalog.backups.list(sql), signal);
      const backups = all.filter(({ storage }) => storage === name);
      const missing = await missingImages(services, vaultAddress(paras), backups, signal);
      const lost = backups.filter((one) => one.images.some(({ image }) => missing.has(image)));
      if (lost.length === 0) return null;
      const names = lost.map(({ clusterName, takenAt }) => `${clusterName} of ${takenAt.toISOString()}`);
      throw new KlusterError('backups_not_found', `the new storage lacks backups: ${names.join(', ')}`);
    },
  };
}

function recordStep(paras: BackupStorageParas): Step<Services> {
  const { name, stype: type } = paras;
  return catalogStep({
    key: 'record',
    title: `record the new address of ${name}`,
    deadlineMs: 20_000,
    async write({ backupStorages }, sql) {
      const storage = { name, type, address: vaultAddress(paras) };
      await backupStorages.update(sql, storage);
    },
  });
}

/** From now on binary logs are stored at the new address. */
function redirectStep(name: string): Step<Services> {
  return {
    kind: 'step',
    key: 'redirect',
    title: `store binary logs at the new address of ${name}`,
    deadlineMs: 60_000,
    async run({ services, signal }) {
      const archives = await services.catalog.database.read((sql) => archivesOf(services, sql), signal);
      for (const archive of archives.filter(({ storage }) => storage.name === name))
        await endArchive(services, archive, signal);
      return null;
    },
  };
}
