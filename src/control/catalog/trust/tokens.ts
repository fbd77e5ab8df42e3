import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { roles, type Role } from '../../../base/core/api/roles.ts';
import { dateOf, numbersOrNull, oneOf } from '../database/columns.ts';
import { isDuplicate } from '../database/metadata-error.ts';
import { textOf, type Sql, type SqlRow } from '../database/sql.ts';

export interface NewToken {
  readonly name: string;
  readonly role: Role;
  /** SHA-256 of the token in hexadecimal; the token itself is not stored. */
  readonly sha256: string;
  readonly createdBy: string;
  /** Null: never. */
  readonly expiresAt: Date | null;
  /** Ids of the clusters that it may use; null: all, and the rest of the installation. */
  readonly clusters: readonly number[] | null;
}

export interface Token extends NewToken {
  readonly createdAt: Date;
}

const tokenOf = (row: SqlRow): Token => ({
  name: textOf(row, 'name'),
  role: oneOf(row, 'role', roles),
  sha256: textOf(row, 'sha256'),
  createdBy: textOf(row, 'created_by'),
  createdAt: dateOf(row, 'created_at'),
  expiresAt: row['expires_at'] === null ? null : dateOf(row, 'expires_at'),
  clusters: numbersOrNull(row, 'clusters'),
});

/** API tokens (kluster_tokens). */
export class Tokens {
  /** All tokens, including expired ones. */
  list(sql: Sql): Promise<readonly Token[]> {
    return sql.rows(
      'SELECT name, role, sha256, created_by, created_at, expires_at, clusters FROM kluster_tokens ORDER BY name',
      [],
      tokenOf,
    );
  }

  /** @throws KlusterError token_name_taken */
  async add(sql: Sql, { name, role, sha256, createdBy, expiresAt, clusters }: NewToken): Promise<void> {
    try {
      await sql.execute(
        'INSERT INTO kluster_tokens (name, role, sha256, created_by, expires_at, clusters) VALUES (?, ?, ?, ?, ?, ?)',
        [name, role, sha256, createdBy, expiresAt, clusters === null ? null : JSON.stringify(clusters)],
      );
    } catch (error) {
      if (!isDuplicate(error)) throw error;
      throw new KlusterError('token_name_taken', `there is a token with the name ${name} already`);
    }
  }

  /** @returns whether there was such a token */
  async remove(sql: Sql, name: string): Promise<boolean> {
    const { affectedRows } = await sql.execute('DELETE FROM kluster_tokens WHERE name = ?', [name]);
    return affectedRows > 0;
  }
}
