import Type from 'typebox';
import { isGuessable, safeLength } from '../../vault/key-lock.ts';
import { violationsError } from '../../../core/errors/kluster-error.ts';
import { clusterId, type ClusterId } from '../../../core/ids.ts';
import { identifier, text } from '../../../core/parameters/fields.ts';
import { defineImmediateJob } from '../../../jobs/immediate.ts';
import type { Services } from '../../../jobs/services.ts';
import type { Context } from '../../../missions/clusters/orders.ts';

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

/** Shows the key once. If the key is lost, update_backup_encrypt sets a new one. */
export const takeBackupKey = defineImmediateJob<Services>()({
  jobType: 'take_backup_key',
  aliases: [],
  touches: 'named clusters',
  summary: 'Show the random key for the backups of a cluster. It is shown only once',
  paras: Type.Object({
    cluster_id: identifier({
      description: 'The cluster.',
      codes: { missing: 70_503, invalid: 70_503 },
      example: '1',
    }),
  }),
  example: { cluster_id: '1' },
  changes: true,
  async answer({ catalog }, { cluster_id: id }, signal) {
    const { database, backupKeys } = catalog;
    const cluster = clusterId(id);
    const taken = await database.write(async (sql) => {
      const key = await backupKeys.find(sql, cluster);
      if (key === undefined || key.untaken === null) return null;
      await backupKeys.put(sql, cluster, { ...key, untaken: null });
      return key.untaken;
    }, signal);
    if (taken !== null) return { cluster_id: String(id), backup_encrypt_key: taken };
    const rule = 'must be a cluster with a generated key that was not shown yet';
    throw violationsError([{ field: 'paras.cluster_id', value: String(id), rule, code: 70_503 }]);
  },
});
