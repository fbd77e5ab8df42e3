import { randomBytes } from 'node:crypto';
import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { generatePassword, seal, unseal } from '../../../base/core/trust/seal.ts';
import { lockKey } from '../../../base/core/backups/key-lock.ts';
import { firstRow, numberOf, textOf, type Sql } from '../database/sql.ts';

const Sealed = Type.Object({
  /** Encryption key of the backups, in base64. */
  key: Type.String(),
  /** The same key, locked with the passphrase, as it is stored with the backups; in base64. */
  lock: Type.String(),
  /** The generated passphrase until an operator has read it; then null. */
  untaken: Type.Union([Type.String(), Type.Null()]),
});

export interface BackupKey {
  /** Whether new backups are encrypted. */
  readonly isUsed: boolean;
  /** 32 bytes. */
  readonly key: Buffer;
  readonly lock: Buffer;
  readonly untaken: string | null;
}

const untakenLength = 32;

/**
 * Creates a key for the backups of a cluster, or locks the existing key with a new passphrase.
 * @param text passphrase of the operator; undefined: a generated one, which an operator must read
 */
export async function newBackupKey(
  text: string | undefined,
  former: BackupKey | undefined,
): Promise<BackupKey> {
  const key = former?.key ?? randomBytes(32);
  const untaken = text === undefined ? generatePassword(untakenLength) : null;
  return { isUsed: true, key, lock: await lockKey(key, text ?? untaken ?? ''), untaken };
}

/** Encryption keys of clusters' backups. They are kept after the cluster is deleted, like its backups. */
export class BackupKeys {
  readonly #secret: string;

  constructor(secret: string) {
    this.#secret = secret;
  }

  /** Undefined if no backup of the cluster was ever encrypted. */
  async find(sql: Sql, cluster: ClusterId): Promise<BackupKey | undefined> {
    return firstRow(
      sql,
      'SELECT is_used, sealed_key FROM kluster_backup_keys WHERE cluster_id = ?',
      [cluster],
      (row) => {
        const { key, lock, untaken } = this.#opened(textOf(row, 'sealed_key'));
        return {
          isUsed: numberOf(row, 'is_used') === 1,
          key: Buffer.from(key, 'base64'),
          lock: Buffer.from(lock, 'base64'),
          untaken,
        };
      },
    );
  }

  /** @throws KlusterError metadata when the cluster has no key */
  async require(sql: Sql, cluster: ClusterId): Promise<BackupKey> {
    const found = await this.find(sql, cluster);
    if (found !== undefined) return found;
    throw new KlusterError('metadata', `the key for the backups of cluster ${String(cluster)} is missing`);
  }

  async put(sql: Sql, cluster: ClusterId, { isUsed, key, lock, untaken }: BackupKey): Promise<void> {
    const text = JSON.stringify({ key: key.toString('base64'), lock: lock.toString('base64'), untaken });
    await sql.execute(
      `INSERT INTO kluster_backup_keys (cluster_id, is_used, sealed_key) VALUES (?, ?, ?) AS given
         ON DUPLICATE KEY UPDATE is_used = given.is_used, sealed_key = given.sealed_key`,
      [cluster, isUsed ? 1 : 0, seal(this.#secret, 'backup-key', text)],
    );
  }

  async remove(sql: Sql, cluster: ClusterId): Promise<void> {
    await sql.execute('DELETE FROM kluster_backup_keys WHERE cluster_id = ?', [cluster]);
  }

  #opened(sealed: string): Static<typeof Sealed> {
    try {
      return Value.Parse(Sealed, JSON.parse(unseal(this.#secret, 'backup-key', sealed)));
    } catch (error) {
      const why = 'the key of a cluster’s backups cannot be decrypted with the key file of this manager';
      throw new KlusterError('metadata', why, { cause: error });
    }
  }
}
