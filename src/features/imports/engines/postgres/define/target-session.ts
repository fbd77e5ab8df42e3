import { Socket } from 'node:net';
import { DatabaseError } from 'pg';
import Type from 'typebox';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { hidden } from '../../../../../base/core/user-values.ts';
import { bounded } from '../../../../../base/engines/bounded.ts';
import {
  closePostgres,
  openPostgres,
  PostgresSession,
  type PostgresLink,
} from '../../../../../base/engines/postgres/connection.ts';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { hideFrom, withoutQuotedValues } from '../../../../../base/engines/quoted-values.ts';
import { deadlineError, EngineSqlError, sqlError } from '../../../../../base/engines/sql-error.ts';
import type { SqlAddress, SqlSession } from '../../../../../base/engines/sql.ts';
import { serverVersion, typedRows } from '../definitions/catalog-query.ts';
import type { TargetRoles } from '../definitions/roles.ts';

/** The cluster of an import. */
export interface Target {
  /** Of the import. The names of its objects begin with it. */
  readonly name: string;
  /** As a superuser, with the database of the import. The first one that answers is used. */
  readonly comps: readonly SqlAddress[];
  readonly signal: AbortSignal;
  /** Runs first in each session that changes the database of the import. */
  readonly prepare?: ((session: SqlSession) => Promise<void>) | undefined;
}

export const targetDatabase = ({ comps }: Target): string => comps[0]?.database ?? 'postgres';
export const trialDatabase = ({ name }: Target): string => `${name}_trial`;

/** Building an index or filling a view takes as long as its table is large. A lost server ends the wait earlier. */
const definitionMs = 24 * 3_600_000;
const statementTimeoutMs = 300_000;
const keepAliveMs = 10_000;

/** Classes of SQLSTATE that say nothing about a definition: connections, conflicts, resources, locks, shutdowns. */
const passing = /^(?:08|40|53|57|58(?!P01)|55P03|55006|25006)/u;
/** A function, a table or a type was not found. */
const unresolved = /^(?:42883|42P01|42704)$/u;

const sentence = (text: string): string =>
  `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith('.') ? '' : '.'}`;

/** What a compute node says about a definition, in sentences. */
export interface Remark {
  readonly problem: string;
  /** What `problem` hides. */
  readonly userValues: readonly string[];
  readonly hint: string | undefined;
  readonly sqlState: string;
}

function remarkOf(
  said: Partial<Record<'message' | 'detail' | 'hint' | 'code' | 'routine', string | undefined>>,
): Remark {
  const { message = '', detail, hint, code: sqlState = '', routine } = said;
  const head = sentence(message);
  const whole = detail === undefined ? head : `${head} ${sentence(detail)}`;
  let split = withoutQuotedValues(whole, { sqlState, routine });
  // The detail of a violated constraint has the row.
  if (split.userValues.length === 0 && sqlState.startsWith('23')) split = hideFrom(whole, head.length + 1);
  return {
    problem: split.message,
    userValues: split.userValues,
    hint: split.message === hidden ? undefined : hint,
    sqlState,
  };
}

/** A session of a compute node that creates definitions. */
export class TargetSession extends PostgresSession {
  readonly #link: PostgresLink;
  readonly #signal: AbortSignal;
  readonly #server: string;
  #notices: Remark[] = [];
  /** Runs before each commit, and throws if the session may no longer write. */
  fence: (() => Promise<void>) | null = null;

  constructor(address: SqlAddress, signal: AbortSignal, link: PostgresLink) {
    super({ ...address, statementTimeoutMs }, signal, link);
    this.#link = link;
    this.#signal = signal;
    this.#server = `PostgreSQL ${address.hostaddr}:${String(address.port)}`;
    link.client.on('notice', (notice) => this.#notices.push(remarkOf(notice)));
  }

  /** Those of the last `attempt`. */
  get notices(): readonly Remark[] {
    return this.#notices;
  }

  /**
   * Runs the statements in one transaction, and returns why they were refused, or null. Definitions name everything with
   * its schema, but the bodies of the functions that they call may need `searchPath`.
   * @throws EngineSqlError if a later attempt may succeed
   */
  async attempt(statements: readonly string[], searchPath = ''): Promise<Remark | null> {
    const refusal = await this.#transaction(statements, '');
    const mayHelp = refusal !== null && unresolved.test(refusal.sqlState) && searchPath !== '';
    return mayHelp ? this.#transaction(statements, `pg_catalog, ${searchPath}`) : refusal;
  }

  async #transaction(statements: readonly string[], searchPath: string): Promise<Remark | null> {
    this.#notices = [];
    await this.query('BEGIN');
    if (searchPath !== '') await this.rows("SELECT set_config('search_path', $1, true)", [searchPath]);
    try {
      for (const text of statements) await this.#send(text);
      await this.fence?.();
      await this.#send('COMMIT');
      return null;
    } catch (error) {
      this.#signal.throwIfAborted();
      if (error instanceof EngineSqlError || error instanceof KlusterError) throw error;
      if (!(error instanceof DatabaseError) || passing.test(error.code ?? ''))
        throw sqlError(this.#server, 'statement', error);
      await this.query('ROLLBACK');
      return remarkOf(error);
    }
  }

  /** Unlike `query`, this keeps the detail and the hint of an error. */
  async #send(text: string): Promise<void> {
    const bounds = {
      signal: this.#signal,
      milliseconds: definitionMs,
      interrupt: this.#link.cut,
      deadlineError: () => deadlineError(this.#server, 'statement', definitionMs),
    };
    await bounded(bounds, () => this.#link.client.query(text));
  }
}

async function connect(
  { comps, signal }: Target,
  database: string,
): Promise<readonly [SqlAddress, PostgresLink]> {
  let failure: unknown = new TypeError('a cluster without compute nodes');
  for (const comp of comps) {
    const address = { ...comp, database };
    try {
      return [address, await openPostgres(address, signal)];
    } catch (error) {
      if (!(error instanceof EngineSqlError && error.connectionLost)) throw error;
      failure = error;
    }
  }
  throw failure;
}

/** A body of a function can use what is created later. The server ends a statement whose client is gone. A table is not copied again for each of its indexes. */
const settings =
  "SET check_function_bodies = off; SET xmloption = content; SET client_connection_check_interval = '2s'; " +
  "SELECT set_config(name, '-1', false) FROM pg_settings WHERE name = 'kluster.long_build_rows'";

export async function withTarget<T>(
  target: Target,
  database: string,
  work: (session: TargetSession) => Promise<T>,
): Promise<T> {
  const [address, link] = await connect(target, database);
  try {
    const { stream } = link.client.connection;
    if (stream instanceof Socket) stream.setKeepAlive(true, keepAliveMs);
    const session = new TargetSession(address, target.signal, link);
    await session.query(settings);
    return await work(session);
  } finally {
    closePostgres(link);
  }
}

/** For roles and databases. Every cluster has this database. */
export const withMaintenance = <T>(
  target: Target,
  work: (session: TargetSession) => Promise<T>,
): Promise<T> => withTarget(target, 'postgres', work);

export async function readTargetRoles(session: SqlSession): Promise<TargetRoles> {
  const Row = Type.Object({ rolname: Type.String(), rolsuper: Type.Boolean() });
  const rows = await typedRows(session, Row, 'SELECT rolname, rolsuper FROM pg_roles');
  return {
    version: await serverVersion(session),
    roles: new Map(rows.map((row) => [row.rolname, row.rolsuper])),
  };
}

export async function hasDatabase(session: SqlSession, name: string): Promise<boolean> {
  return (await session.rows('SELECT FROM pg_database WHERE datname = $1', [name])).length > 0;
}

export async function dropDatabase(session: SqlSession, name: string): Promise<void> {
  if (await hasDatabase(session, name))
    await session.query(`DROP DATABASE IF EXISTS ${quoteIdentifier(name)} WITH (FORCE)`);
}
