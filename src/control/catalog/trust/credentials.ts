import type { ClusterId } from '../../../base/core/ids.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { seal, unseal } from '../../../base/core/trust/seal.ts';
import type { TlsOf } from '../../../base/engines/sql.ts';
import type { MetadataDatabase } from '../database/database.ts';
import { textOf, type Sql, type SqlRow } from '../database/sql.ts';

export interface Credential {
  readonly user: string;
  readonly password: string;
  /** Which servers must prove their identity before they get the password; default: none. It is not stored. */
  readonly tlsOf?: TlsOf;
}

/** The key of a cluster's accounts. */
export const clusterScope = (id: ClusterId): string => `cluster:${String(id)}`;

/** The key of its accounts with former and next passwords, while a job changes them. */
export const passwordChangeScope = (id: ClusterId): string => `password-change:${String(id)}`;

/**
 * Accounts of the engines. Passwords are encrypted with the installation's key, so a copy of the metadata
 * database does not reveal them.
 */
export class Credentials {
  private readonly database: MetadataDatabase;
  private readonly key: string;
  private readonly tls: Pick<Credential, 'tlsOf'>;

  constructor(database: MetadataDatabase, key: string, tlsOf?: TlsOf) {
    this.database = database;
    this.key = key;
    this.tls = tlsOf === undefined ? {} : { tlsOf };
  }

  /** Stores an account and replaces an older one with the same purpose. */
  async put(sql: Sql, scope: string, purpose: string, credential: Credential): Promise<void> {
    await sql.execute(
      `INSERT INTO kluster_credentials (scope, purpose, user_name, sealed_password) VALUES (?, ?, ?, ?) AS given
       ON DUPLICATE KEY UPDATE user_name = given.user_name, sealed_password = given.sealed_password`,
      [scope, purpose, credential.user, this.sealed(credential)],
    );
  }

  /** Stores only missing accounts, so that a repeated step keeps the passwords of its first run. */
  putMissing(
    scope: string,
    accounts: Readonly<Record<string, Credential>>,
    signal?: AbortSignal,
  ): Promise<void> {
    return this.database.write(async (sql) => {
      for (const [purpose, credential] of Object.entries(accounts)) {
        await sql.execute(
          `INSERT INTO kluster_credentials (scope, purpose, user_name, sealed_password) VALUES (?, ?, ?, ?) AS given
           ON DUPLICATE KEY UPDATE user_name = kluster_credentials.user_name`,
          [scope, purpose, credential.user, this.sealed(credential)],
        );
      }
    }, signal);
  }

  /** @throws KlusterError metadata when the password was encrypted with another key */
  async find(sql: Sql, scope: string, purpose: string): Promise<Credential | undefined> {
    return (await this.list(sql, scope)).get(purpose);
  }

  /** All accounts of a scope by their purpose. */
  async list(sql: Sql, scope: string): Promise<ReadonlyMap<string, Credential>> {
    return (await this.listScopes(sql, [scope]))(scope);
  }

  /**
   * The accounts of several scopes. Each scope is decrypted only on request, so that a damaged one does not
   * affect the others.
   */
  async listScopes(
    sql: Sql,
    scopes: readonly string[],
  ): Promise<(scope: string) => ReadonlyMap<string, Credential>> {
    const rows = await sql.rows(
      `SELECT scope, purpose, user_name, sealed_password FROM kluster_credentials WHERE scope IN (
         SELECT given.scope FROM JSON_TABLE(?, '$[*]' COLUMNS (
           scope VARCHAR(64) CHARACTER SET ascii PATH '$')) AS given)`,
      [JSON.stringify(scopes)],
      (row) => row,
    );
    return (scope) => {
      const own = rows.filter((row) => textOf(row, 'scope') === scope);
      return new Map(own.map((row) => [textOf(row, 'purpose'), this.opened(row)]));
    };
  }

  /** The accounts of all scopes. */
  all(sql: Sql): Promise<readonly Credential[]> {
    return sql.rows('SELECT scope, purpose, user_name, sealed_password FROM kluster_credentials', [], (row) =>
      this.opened(row),
    );
  }

  /** Like `list`, in its own transaction. */
  read(scope: string, signal?: AbortSignal): Promise<ReadonlyMap<string, Credential>> {
    return this.database.read((sql) => this.list(sql, scope), signal);
  }

  async removeScope(sql: Sql, scope: string): Promise<void> {
    await sql.execute('DELETE FROM kluster_credentials WHERE scope = ?', [scope]);
  }

  private sealed(credential: Credential): string {
    return seal(this.key, 'catalog-credentials', credential.password);
  }

  private opened(row: SqlRow): Credential {
    const user = textOf(row, 'user_name');
    try {
      const password = unseal(this.key, 'catalog-credentials', textOf(row, 'sealed_password'));
      return { user, password, ...this.tls };
    } catch (error) {
      throw new KlusterError(
        'metadata',
        `the password of ${user} (${textOf(row, 'scope')}, ${textOf(row, 'purpose')}) cannot be decrypted with the ` +
          'key of this manager: it was encrypted with another one',
        { cause: error },
      );
    }
  }
}
