import Type from 'typebox';
import { newBackupKey } from '../../../../control/catalog/backups/backup-keys.ts';
import type { Backup } from '../../../../control/catalog/backups/backups.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { flag, identifier } from '../../../../base/core/parameters/fields.ts';
import { backupLock } from '../../../../base/core/backups/lock.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { pointOfNoReturn, serial, type Step, type StepContext } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { backupEncryptKey, noteAboutKey } from '../../../../control/missions/clusters/backup-key.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import { missingImages } from '../backup-storage/missing-images.ts';
import { describeBackups } from './describe.ts';
import { requirePlace } from './place.ts';
import { storeRetry } from './store-steps.ts';

const updateEncryptionParas = Type.Object({
  cluster_id: identifier({
    description: 'The cluster.',
    codes: { missing: 70_503, invalid: 70_503 },
    example: '1',
  }),
  enable_backup_encrypt: flag({
    description: '1: the next backups are encrypted. Older backups stay as they are.',
    codes: { missing: 70_005, invalid: 70_005 },
    example: '1',
  }),
  backup_encrypt_key: Type.Optional(backupEncryptKey),
});
type UpdateEncryptionParas = Type.Static<typeof updateEncryptionParas>;

/** Turns the encryption of backups on or off or changes its key. Existing backups are not stored again. */
export const updateBackupEncrypt = defineMission<Services>()({
  jobType: 'update_backup_encrypt',
  aliases: [],
  touches: 'named clusters',
  summary: 'Turn encryption of the backups of a cluster on or off, or change the key',
  paras: updateEncryptionParas,
  prepared: Type.Object({}),
  example: { cluster_id: '1', enable_backup_encrypt: '1' },
  doneText: 'update backup encryption successfully',

  async admit({ catalog }, { cluster_id: id }) {
    await catalog.database.read((sql) => requireCluster(catalog, sql, id));
    // The key must not change during a backup.
    return { admitted: true, locks: [backupLock(id)] };
  },

  prepare: () => Promise.resolve({}),
  plan: (paras) =>
    serial('update_backup_encrypt', 'change the encryption of backups', [
      pointOfNoReturn,
      setStep(paras),
      tellStep(paras),
    ]),
  attachment: () => ({}),
});

function setStep(paras: UpdateEncryptionParas): Step<Services> {
  const { cluster_id: id, enable_backup_encrypt: isOn, backup_encrypt_key: text } = paras;
  return {
    kind: 'step',
    key: 'set',
    title: isOn ? 'encrypt backups from the next one on' : 'encrypt no further backups',
    deadlineMs: 60_000,
    async run(context) {
      const { services, signal } = context;
      const { database, backupKeys } = services.catalog;
      const cluster = clusterId(id);
      const known = await database.read((sql) => backupKeys.find(sql, cluster), signal);
      if (known === undefined && !isOn) return null;
      const keeps = known !== undefined && (!isOn || (text === undefined && known.isUsed));
      const key = keeps ? known : await newBackupKey(text, known);
      await database.write((sql) => backupKeys.put(sql, cluster, { ...key, isUsed: isOn }), signal);
      await noteAboutKey(context, cluster, { given: keeps ? undefined : text, untaken: key.untaken });
      return null;
    },
  };
}

const isOfStorage = (error: unknown): boolean =>
  error instanceof KlusterError && (error.kind === 'vault_unreachable' || error.kind === 'vault_refused');

/** An empty mount point would take the new key, and the real storage would keep the former one. */
async function hasNone(
  { services, signal }: StepContext<Services>,
  storage: string,
  stored: readonly Backup[],
): Promise<boolean> {
  const { address } = await requirePlace(services, storage, signal);
  const missing = await missingImages(services, address, stored, signal);
  return stored.every(({ images }) => images.every(({ image }) => missing.has(image)));
}

/** From now on the backup storages can be read only with the new key. */
function tellStep({ cluster_id: id }: UpdateEncryptionParas): Step<Services> {
  return {
    kind: 'step',
    key: 'tell',
    title: 'encrypt the key in the backup storages again',
    deadlineMs: 600_000,
    retry: storeRetry,
    async run(context) {
      const { database, backups } = context.services.catalog;
      const known = await database.read((sql) => backups.list(sql, id), context.signal);
      for (const [storage, stored] of Map.groupBy(known, (backup) => backup.storage)) {
        const passOver = (why: string): Promise<void> =>
          context.note(
            `the backups in ${storage} keep their former key: ${why}. Repeat this job when the storage works`,
          );
        try {
          if (await hasNone(context, storage, stored)) await passOver('none of them is there');
          else await describeBackups(context, stored);
        } catch (error) {
          // A former storage may be lost for good, which must not keep the others from getting the key.
          if (storage === known[0]?.storage || !isOfStorage(error)) throw error;
          await passOver(errorText(error));
        }
      }
      return null;
    },
  };
}
