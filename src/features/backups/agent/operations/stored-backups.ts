import Type from 'typebox';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { BackupDescription } from '../../../../base/core/backups/description.ts';
import { BackupPlace, SealedAddress, type FoundBackups } from '../../core/operations.ts';
import { findDescriptions, putDescription } from '../../vault/descriptions.ts';
import { seal, unseal } from '../../../../base/core/trust/seal.ts';
import { withBackupPlace, withVault } from './backup-place.ts';

/** Writes the description of a cluster's backups to the storage. */
export const describeBackupsOperation = defineOperation({
  name: 'describe-backups',
  request: Type.Object({
    place: BackupPlace,
    description: BackupDescription,
    /** Result of `lockKey` in base64; null if the cluster never had a key. */
    lock: Type.Union([Type.String(), Type.Null()]),
  }),
  subject: ({ place }) => place.folder,
  async run({ signal, secret }, { place, description, lock }) {
    await withBackupPlace(place, secret, (opened) =>
      putDescription(opened, description, lock === null ? null : Buffer.from(lock, 'base64'), signal),
    );
    return null;
  },
});

/** Lists the backups in a storage, from any installation. */
export const findBackupsOperation = defineOperation({
  name: 'find-backups',
  request: Type.Object({
    sealedAddress: SealedAddress,
    /** The passphrase for encrypted backups; null: only unencrypted backups can be read. */
    sealedText: Type.Union([Type.String(), Type.Null()]),
  }),
  subject: () => 'find-backups',
  async run({ signal, secret }, { sealedAddress, sealedText }) {
    const text = sealedText === null ? null : unseal(secret, 'backup-key', sealedText);
    const found = await withVault(sealedAddress, secret, (vault) => findDescriptions(vault, text, signal));
    return found.map(({ folder, description, reason, key, lock }): FoundBackups => {
      const opened =
        key === null || lock === null
          ? null
          : JSON.stringify({ key: key.toString('base64'), lock: lock.toString('base64') });
      const sealedKey = opened === null ? null : seal(secret, 'backup-key', opened);
      return { folder, description, reason, sealedKey };
    });
  },
});

/** Finds the images that are missing in a backup storage. */
export const missingImagesOperation = defineOperation({
  name: 'missing-images',
  request: Type.Object({
    sealedAddress: SealedAddress,
    images: Type.Array(Type.Object({ folder: Type.String(), image: Type.String() })),
  }),
  subject: () => 'missing-images',
  run: ({ signal, secret }, { sealedAddress, images }) =>
    withVault(sealedAddress, secret, async (vault) => {
      const missing: string[] = [];
      for (const { folder, image } of images) {
        const manifest = `${folder}/images/${image}/manifest`;
        const found = await vault.get(manifest, signal, { offset: 0, length: 1 });
        if (found === null) missing.push(image);
      }
      return missing;
    }),
});

/** Deletes everything in some folders of a backup storage. */
export const removeBackupsOperation = defineOperation({
  name: 'remove-backups',
  request: Type.Object({
    sealedAddress: SealedAddress,
    folders: Type.Array(Type.String({ minLength: 1, maxLength: 400 })),
  }),
  subject: () => 'remove-backups',
  async run({ signal, secret, report }, { sealedAddress, folders }) {
    await withVault(sealedAddress, secret, async (vault) => {
      for (const folder of folders) {
        const objects = await vault.list(folder, signal);
        for (const [index, { name }] of objects.entries()) {
          report({ doing: 'removing', done: index, total: objects.length });
          await vault.remove(name, signal);
        }
      }
    });
    return null;
  },
});
