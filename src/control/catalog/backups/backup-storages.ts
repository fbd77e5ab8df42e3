import Value from 'typebox/value';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { seal, unseal } from '../../../base/core/trust/seal.ts';
import { publicAddress, storageTypes, VaultAddress, type StorageType } from '../../../base/vault/address.ts';
import { oneOf } from '../database/columns.ts';
import { isDuplicate } from '../database/metadata-error.ts';
import { firstRow, numberOf, textOf, textOrNull, type Sql, type SqlRow } from '../database/sql.ts';

export interface BackupStorage {
  readonly name: string;
  readonly type: StorageType;
  readonly address: VaultAddress;
}

/** Public data of a backup storage for consoles; fields without a value are empty. */
export interface ShownStorage {
  readonly name: string;
  readonly stype: string;
  readonly hostaddr: string;
  readonly port: string;
}

const parseShown = (row: SqlRow): ShownStorage => ({
  name: textOf(row, 'name'),
  stype: textOf(row, 'stype'),
  hostaddr: textOrNull(row, 'hostaddr') ?? '',
  port: textOrNull(row, 'port') ?? '',
});

/** Registered backup storages. Their credentials are in a private table, encrypted. */
export class BackupStorages {
  readonly #key: string;

  constructor(key: string) {
    this.#key = key;
  }

  list(sql: Sql): Promise<readonly ShownStorage[]> {
    return sql.rows('SELECT name, stype, hostaddr, port FROM backup_storage ORDER BY id', [], parseShown);
  }

  /** The storage with this name; without a name the first registered one. */
  async find(sql: Sql, name?: string): Promise<BackupStorage | undefined> {
    return firstRow(
      sql,
      `SELECT name, stype, sealed_address FROM backup_storage AS place
         JOIN kluster_backup_storage AS own ON own.storage_id = place.id
        WHERE ? IS NULL OR name = ? ORDER BY id LIMIT 1`,
      [name ?? null, name ?? null],
      (row) => ({
        name: textOf(row, 'name'),
        type: oneOf(row, 'stype', storageTypes),
        address: Value.Parse(VaultAddress, JSON.parse(this.#opened(textOf(row, 'sealed_address')))),
      }),
    );
  }

  async exists(sql: Sql, name: string): Promise<boolean> {
    return (await this.#find(sql, name)) !== undefined;
  }

  /** @throws KlusterError backup_storage_exists */
  async insert(sql: Sql, storage: BackupStorage): Promise<void> {
    const { hostaddr, port, user } = publicAddress(storage.address);
    try {
      const { insertId } = await sql.execute(
        'INSERT INTO backup_storage (name, stype, hostaddr, port, user_name) VALUES (?, ?, ?, ?, ?)',
        [storage.name, storage.type, hostaddr, port, user],
      );
      await sql.execute('INSERT INTO kluster_backup_storage (storage_id, sealed_address) VALUES (?, ?)', [
        insertId,
        this.#sealed(storage.address),
      ]);
    } catch (error) {
      if (!isDuplicate(error)) throw error;
      throw new KlusterError('backup_storage_exists', `a backup storage named ${storage.name} exists`);
    }
  }

  /** @throws KlusterError backup_storage_not_found */
  async update(sql: Sql, { name, type, address }: BackupStorage): Promise<void> {
    const id = await this.#find(sql, name);
    if (id === undefined)
      throw new KlusterError('backup_storage_not_found', `there is no backup storage named ${name}`);
    const { hostaddr, port, user } = publicAddress(address);
    await sql.execute(
      'UPDATE backup_storage SET stype = ?, hostaddr = ?, port = ?, user_name = ? WHERE id = ?',
      [type, hostaddr, port, user, id],
    );
    await sql.execute(
      `INSERT INTO kluster_backup_storage (storage_id, sealed_address) VALUES (?, ?) AS given
         ON DUPLICATE KEY UPDATE sealed_address = given.sealed_address`,
      [id, this.#sealed(address)],
    );
  }

  async remove(sql: Sql, name: string): Promise<void> {
    await sql.execute('DELETE FROM backup_storage WHERE name = ?', [name]);
  }

  #find(sql: Sql, name: string): Promise<number | undefined> {
    return firstRow(sql, 'SELECT id FROM backup_storage WHERE name = ?', [name], (row) =>
      numberOf(row, 'id'),
    );
  }

  #opened(sealed: string): string {
    try {
      return unseal(this.#key, 'vault-address', sealed);
    } catch (error) {
      const why = 'the address of a backup storage cannot be decrypted with secrets/key of this manager';
      throw new KlusterError('metadata', why, { cause: error });
    }
  }

  #sealed(address: VaultAddress): string {
    return seal(this.#key, 'vault-address', JSON.stringify(address));
  }
}
