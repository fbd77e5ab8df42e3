import Type, { type Static } from 'typebox';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { BackupDescription } from '../../../../base/core/backups/description.ts';
import { BackupPlace, ImageNames, SealedAddress, type FoundBackups } from '../../core/operations.ts';
import { findDescriptions, putDescription } from '../../vault/descriptions.ts';
import { matching } from '../../vault/read-listed.ts';
import { seal, unseal } from '../../../../base/core/trust/seal.ts';
import type { Vault } from '../../../../base/vault/vault.ts';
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

const manifestOf = ({ folder, image }: Static<typeof ImageNames>[number]): string =>
  `${folder}/images/${image}/manifest`;

/**
 * Writes and deletes the marks by which machines find out whether they see the same storage. A mark has the name of an
 * image's manifest, so that agents of earlier versions can look for it too, with `missing-images`.
 */
export const markStorageOperation = defineOperation({
  name: 'mark-storage',
  request: Type.Object({ sealedAddress: SealedAddress, put: ImageNames, remove: ImageNames }),
  subject: () => null,
  async run({ signal, secret }, { sealedAddress, put, remove }) {
    const change = async (vault: Vault): Promise<void> => {
      for (const mark of put) await vault.put(manifestOf(mark), Buffer.from(mark.image), signal);
      for (const mark of remove) await vault.remove(manifestOf(mark), signal);
    };
    await withVault(sealedAddress, secret, change);
    return null;
  },
});

/** Finds the images that are missing in a backup storage. */
export const missingImagesOperation = defineOperation({
  name: 'missing-images',
  request: Type.Object({ sealedAddress: SealedAddress, images: ImageNames }),
  // A storage that hangs must not delay the backups to other storages.
  subject: () => null,
  run: ({ signal, secret }, { sealedAddress, images }) =>
    withVault(sealedAddress, secret, async (vault) => {
      const missing: string[] = [];
      for (const one of images) {
        const found = await vault.get(manifestOf(one), signal, { offset: 0, length: 1 });
        if (found === null) missing.push(one.image);
      }
      return missing;
    }),
});

/** Lists the ids of the complete copies of tables in each folder. It reads none, so it needs no key. */
export const findCopiesOperation = defineOperation({
  name: 'find-copies',
  request: Type.Object({ sealedAddress: SealedAddress, folders: Type.Array(Type.String()) }),
  subject: () => null,
  run: ({ signal, secret, report }, { sealedAddress, folders }) =>
    withVault(sealedAddress, secret, async (vault) => {
      const found: Record<string, string[]> = {};
      for (const [index, folder] of folders.entries()) {
        report({ doing: 'listing', done: index, total: folders.length });
        found[folder] = [...matching(await vault.list(folder, signal), /\/([^/]+)\/manifest$/).values()];
      }
      return found;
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
