import { isGuessable, safeLength } from '../../../base/core/backups/key-lock.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { text } from '../../../base/core/parameters/fields.ts';
import type { Context } from './orders.ts';

/** The passphrase that unlocks the encryption key of the backups; the API calls it the key. */
export const backupEncryptKey = text({
  description:
    'Key or password for decrypting the backups; one with fewer than 16 characters gives a warning. Keep it outside of this installation. Default: a random key, which take_backup_key shows once.',
  minLength: 1,
  maxLength: 1000,
  codes: { invalid: 70_005 },
  secret: true,
});

/** Tells the operator what to do about a key that was just set. */
export async function noteAboutKey(
  { note }: Pick<Context, 'note'>,
  cluster: ClusterId,
  { given, untaken }: { readonly given: string | undefined; readonly untaken: string | null },
): Promise<void> {
  if (untaken !== null) await note(untakenKeyText(cluster));
  if (given !== undefined && isGuessable(given)) await note(guessableKeyText);
}

const guessableKeyText = `warning: the key for the backups is short, so somebody who can read the backup storage may guess it. Set one with at least ${String(safeLength)} characters with update_backup_encrypt`;

const untakenKeyText = (cluster: ClusterId): string =>
  `a key for the backups was created: show it with take_backup_key (cluster_id ${String(cluster)}) and keep it outside of this installation`;
