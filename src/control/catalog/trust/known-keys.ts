import { textOf, type Sql } from '../database/sql.ts';

/**
 * The public keys of machines and managers (PEM). Only the first key of each counts: somebody who has stolen the secrets of
 * the installation could act as one of them, and give another key. An administrator who invites a machine or adds a manager
 * allows it to have another key.
 */
export const knownKeys = {
  /** @param owner address of a machine, or `address:port` of a manager */
  async remember(sql: Sql, owner: string, publicKey: string): Promise<void> {
    await sql.execute('INSERT IGNORE INTO kluster_known_keys (owner, public_key) VALUES (?, ?)', [
      owner,
      publicKey,
    ]);
  },

  /** By owner. */
  async all(sql: Sql): Promise<ReadonlyMap<string, string>> {
    const rows = await sql.rows(
      'SELECT owner, public_key FROM kluster_known_keys',
      [],
      (row) => [textOf(row, 'owner'), textOf(row, 'public_key')] as const,
    );
    return new Map(rows);
  },

  async forget(sql: Sql, owner: string): Promise<void> {
    await sql.execute('DELETE FROM kluster_known_keys WHERE owner = ?', [owner]);
  },
};
