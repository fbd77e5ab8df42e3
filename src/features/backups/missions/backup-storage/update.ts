import Type from 'typebox';
import { archivesOf } from '../../catalog/archives.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type Step, type StepContext } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { endArchive } from './end-archive.ts';
import { vaultAddress } from '../../../../base/vault/address.ts';
import { storageLock } from './create.ts';
import { missingImages } from './missing-images.ts';
import { copiesIn, copiesText, locksOfCopies, missingCopies } from './copies-there.ts';
import { backupStorageParas, forgetTableCopies } from './parameters.ts';
import { probeStep } from './probe.ts';
import { catalogStep } from '../../../../control/missions/catalog-step.ts';

const updateParas = Type.Object({ ...backupStorageParas.properties, forget_table_copies: forgetTableCopies });
type UpdateParas = Type.Static<typeof updateParas>;

/** Output of `compareStep`: the tables whose copies are given up. Null in jobs of earlier versions. */
const givenUp = Type.Union([
  Type.Array(Type.Object({ clusterId: Type.Integer(), tables: Type.String() })),
  Type.Null(),
]);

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
  paras: updateParas,
  prepared: Type.Object({}),
  example: { name: 'backups', stype: 'LOCAL', path: '/srv/backups' },
  doneText: 'update backup storage successfully',

  async admit(services, paras) {
    vaultAddress(paras);
    await requireStorage(services, paras.name);
    return {
      admitted: true,
      locks: [storageLock(paras.name), ...(await locksOfCopies(services, paras.name))],
    };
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

/** Checks that all known backups and copies of tables exist at the new address, so that none becomes unreachable. */
function compareStep(paras: UpdateParas): Step<Services> {
  const { name } = paras;
  return {
    kind: 'step',
    key: 'compare',
    title: `look for the backups of ${name} there`,
    deadlineMs: 600_000,
    async run(context) {
      const { services, signal } = context;
      const { catalog } = services;
      const all = await catalog.database.read((sql) => catalog.backups.list(sql), signal);
      const backups = all.filter(({ storage }) => storage === name);
      const missing = await missingImages(services, vaultAddress(paras), backups, signal);
      const lost = backups.filter((one) => one.images.some(({ image }) => missing.has(image)));
      if (lost.length === 0) return compareCopies(context, paras);
      const names = lost.map(({ clusterName, takenAt }) => `${clusterName} of ${takenAt.toISOString()}`);
      throw new KlusterError('backups_not_found', `the new storage lacks backups: ${names.join(', ')}`);
    },
  };
}

async function compareCopies(
  context: StepContext<Services>,
  paras: UpdateParas,
): Promise<Type.Static<typeof givenUp>> {
  const { services, signal } = context;
  const copies = await copiesIn(services, paras.name, signal);
  const lost = await missingCopies(services, vaultAddress(paras), copies, signal);
  if (lost.length === 0) return [];
  const lack = `the new storage lacks copies of tables: ${copiesText(lost)}`;
  if (paras.forget_table_copies !== true)
    throw new KlusterError(
      'backups_not_found',
      `${lack}. Copy all files of the storage there, or repeat the request with forget_table_copies`,
    );
  await context.note(lack);
  return lost.map(({ clusterId, tables }) => ({ clusterId, tables }));
}

function recordStep(paras: UpdateParas): Step<Services> {
  const { name, stype: type } = paras;
  return catalogStep({
    key: 'record',
    title: `record the new address of ${name}`,
    deadlineMs: 20_000,
    async write({ backupStorages, tableBackups }, sql, context) {
      const storage = { name, type, address: vaultAddress(paras) };
      await backupStorages.update(sql, storage);
      const lost = context.outputOf('update_backup_storage/compare', givenUp) ?? [];
      for (const copies of await tableBackups.inStorage(sql, name))
        if (lost.some(({ clusterId, tables }) => clusterId === copies.clusterId && tables === copies.tables))
          await tableBackups.forget(sql, copies);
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
