import Value from 'typebox/value';
import { BackupDescription } from '../../../base/core/backups/description.ts';
import { descriptionsFolder } from '../../../base/core/backups/folders.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { unlockKey } from '../../../base/core/backups/key-lock.ts';
import { getSealed, putSealed, type SealedFolder } from './sealed-folder.ts';
import type { Vault } from '../../../base/vault/vault.ts';

const listName = 'list';
const lockName = 'key';

/**
 * Replaces the description of a cluster's backups in the storage.
 * @param lock the key, locked by `lockKey`; null if the description is not encrypted
 */
export async function putDescription(
  place: SealedFolder,
  description: BackupDescription,
  lock: Buffer | null,
  signal: AbortSignal,
): Promise<void> {
  // The key first, because the description is encrypted with it.
  if (lock !== null) await place.vault.put(`${place.folder}/${lockName}`, lock, signal);
  await putSealed(place, listName, Buffer.from(JSON.stringify(description)), signal);
}

/** The description of one cluster in a storage. */
export interface FoundDescription {
  readonly folder: string;
  /** Null if it cannot be read; then `reason` says why. */
  readonly description: BackupDescription | null;
  readonly reason: string;
  readonly key: Buffer | null;
  readonly lock: Buffer | null;
}

/**
 * Reads all descriptions in a storage.
 * @param text the operator's passphrase; null without one
 */
export async function findDescriptions(
  vault: Vault,
  text: string | null,
  signal: AbortSignal,
): Promise<readonly FoundDescription[]> {
  const objects = await vault.list(descriptionsFolder, signal);
  const ending = `/${listName}`;
  const folders = objects.flatMap(({ name }) =>
    name.endsWith(ending) ? [name.slice(0, -ending.length)] : [],
  );
  const found: FoundDescription[] = [];
  for (const folder of folders) found.push(await findOne({ vault, folder }, text, signal));
  return found;
}

async function findOne(
  { vault, folder }: Pick<SealedFolder, 'vault' | 'folder'>,
  text: string | null,
  signal: AbortSignal,
): Promise<FoundDescription> {
  const lock = await vault.get(`${folder}/${lockName}`, signal);
  const none = { folder, description: null, key: null, lock };
  const key = lock === null || text === null ? null : await unlockKey(lock, text);
  if (lock !== null && text !== null && key === null) return { ...none, reason: 'it has another key' };
  // Refused, because anybody with write access to the storage could have created an unencrypted description.
  if (lock === null && text !== null) return { ...none, reason: 'it is not encrypted: leave out the key' };
  try {
    const content = await getSealed({ vault, folder, key }, listName, signal);
    const description: unknown = JSON.parse(content?.toString('utf8') ?? 'null');
    if (!Value.Check(BackupDescription, description))
      return { ...none, reason: 'this version cannot read its format' };
    // The locked key stays when the encryption is turned off.
    return { folder, description, reason: '', key, lock: key === null ? null : lock };
  } catch (error) {
    if (!(error instanceof KlusterError) || !error.kind.startsWith('backup_')) throw error;
    if (lock === null) return { ...none, reason: errorText(error) };
    if (key === null) return { ...none, reason: 'it is encrypted: give its key' };
    return {
      ...none,
      reason: `${errorText(error)}; if you have turned the encryption off, leave out the key`,
    };
  }
}
