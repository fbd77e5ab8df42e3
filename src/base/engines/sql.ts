/** Types for parameters and results of statements, common to both engines. */
export type SqlParameter = string | number | bigint | boolean | null | Uint8Array;
/** Dates, decimals and JSON are text, as sent by the server. Integers beyond 2^53 are text too. */
export type SqlCell = string | number | boolean | null | Uint8Array;
export type SqlRow = Readonly<Record<string, SqlCell>>;

/** A column as text, or null for NULL. Throws if the row has no such column. */
export function textOrNull(row: SqlRow, column: string): string | null {
  const cell = row[column];
  if (cell === undefined) throw new TypeError(`the result has no column ${column}`);
  if (cell === null) return null;
  return cell instanceof Uint8Array ? Buffer.from(cell).toString('utf8') : String(cell);
}

/** A column as text. Throws for NULL. */
export function textOf(row: SqlRow, column: string): string {
  const text = textOrNull(row, column);
  if (text === null) throw new TypeError(`column ${column} is NULL`);
  return text;
}

/** A column as a finite number. */
export function numberOf(row: SqlRow, column: string): number {
  const text = textOf(row, column);
  const number = Number(text);
  if (text.trim() === '' || !Number.isFinite(number)) {
    throw new TypeError(`column ${column} is not a number: ${text}`);
  }
  return number;
}

/** Options of both drivers for a server that must have a certificate of the installation's authority. */
export interface VerifiedTls {
  /** The certificate of the authority (PEM). */
  readonly ca: string;
  readonly rejectUnauthorized: true;
  readonly verifyIdentity: true;
}

/** How to connect to the servers of a machine; undefined: with any certificate. */
export type TlsOf = (hostaddr: string) => VerifiedTls | undefined;

/** Address and login of a server. */
export interface SqlAddress {
  readonly hostaddr: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  readonly database?: string;
  /** Default: every certificate is accepted. */
  readonly tlsOf?: TlsOf;
  /** In ms, for TCP, TLS and login together; default 2000. */
  readonly connectTimeoutMs?: number;
  /** In ms, for TCP alone, which even a busy machine answers at once. Only for MySQL; default: no limit of its own. */
  readonly reachTimeoutMs?: number | undefined;
  /** In ms; after this silence TCP checks that the other machine still has the connection. Only for MySQL; default: never. */
  readonly keepAliveMs?: number;
  /** In ms, for one statement; default 10000. */
  readonly statementTimeoutMs?: number;
  /** Whether `query` of MySQL may send several statements at once; default: no. */
  readonly severalStatements?: boolean;
  /** Only for PostgreSQL: settings that no later statement can make, in the form of PGOPTIONS. */
  readonly options?: string;
}

export interface StatementOptions {
  /** In ms; replaces the default of the connection. An hour or more is a time without progress (`long-statement.ts`). */
  readonly timeoutMs?: number;
}

export interface Change {
  readonly affectedRows: number;
  /**
   * AUTO_INCREMENT value created by the statement; 0 if there is none. Always 0 on PostgreSQL: use RETURNING.
   */
  readonly insertId: number;
}

/** An administrative connection. It is open while the callback of `withMysql` or `withPostgres` runs. */
export interface SqlSession {
  /** Runs a prepared statement that returns rows. */
  rows(
    text: string,
    parameters?: readonly SqlParameter[],
    options?: StatementOptions,
  ): Promise<readonly SqlRow[]>;
  /** Runs a prepared statement that changes data. */
  execute(text: string, parameters?: readonly SqlParameter[], options?: StatementOptions): Promise<Change>;
  /** Runs a statement that cannot be prepared. Names in it must go through `quoteIdentifier`. */
  query(text: string, options?: StatementOptions): Promise<readonly SqlRow[]>;
}

/** Runs `work` in a new session. Aborting closes the session. */
export type OnServer = <T>(signal: AbortSignal, work: (session: SqlSession) => Promise<T>) => Promise<T>;

/** For a statement that reads the definitions or the files of all tables. */
export const overAllTables = { timeoutMs: 600_000 } as const;

export const defaultConnectTimeoutMs = 2000;
/** For long work, which must not fail because a server is busy for a moment. */
export const patientLogin = { connectTimeoutMs: 10_000 } as const;
export const defaultStatementTimeoutMs = 10_000;

/** A parameter in a form that both drivers accept. */
export function bindable(parameter: SqlParameter): string | number | boolean | null | Buffer {
  if (parameter instanceof Uint8Array) return Buffer.from(parameter);
  return typeof parameter === 'bigint' ? parameter.toString() : parameter;
}
