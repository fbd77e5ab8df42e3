import { Socket } from 'node:net';
import { createSecureContext, type ConnectionOptions, type SecureContext } from 'node:tls';
import { Client, type QueryResult } from 'pg';
import { bounded } from '../bounded.ts';
import { deadlineError, EngineSqlError, sqlError } from '../sql-error.ts';
import {
  bindable,
  defaultConnectTimeoutMs,
  defaultStatementTimeoutMs,
  type Change,
  type SqlAddress,
  type SqlCell,
  type SqlParameter,
  type SqlRow,
  type SqlSession,
  type StatementOptions,
  type OnServer,
  textOf,
} from '../sql.ts';
import { ownRole, superuserSettings } from './session-settings.ts';
import { boundedStatement } from '../long-statement.ts';

export interface PostgresLink {
  readonly client: Client;
  /** Closes the connection at once, without a message to the server. */
  readonly cut: () => void;
}

function serverName(address: SqlAddress): string {
  return `PostgreSQL ${address.hostaddr}:${String(address.port)}`;
}

/** Type oids from pg_type.dat with an exact equivalent in JavaScript; all other types stay text. */
const oid = { bool: 16, int8: 20, int2: 21, int4: 23, oid: 26, float4: 700, float8: 701 } as const;

export function parserOf(type: number): (text: string) => SqlCell {
  switch (type) {
    case oid.bool:
      return (text) => text === 't';
    case oid.int2:
    case oid.int4:
    case oid.oid:
    case oid.float4:
    case oid.float8:
      return Number;
    case oid.int8:
      return (text) => (Number.isSafeInteger(Number(text)) ? Number(text) : text);
    default:
      return (text) => text;
  }
}

export class PostgresSession implements SqlSession {
  private readonly address: SqlAddress;
  private readonly signal: AbortSignal;
  private readonly link: PostgresLink;
  private readonly beside: OnServer;

  /** @param beside opens the session that watches a long statement; default: by the address */
  constructor(address: SqlAddress, signal: AbortSignal, link: PostgresLink, beside?: OnServer) {
    this.beside = beside ?? ((watching, work) => withPostgres(address, watching, work));
    this.address = address;
    this.signal = signal;
    this.link = link;
  }

  async rows(
    text: string,
    parameters: readonly SqlParameter[] = [],
    options: StatementOptions = {},
  ): Promise<readonly SqlRow[]> {
    return (await this.run(options, text, parameters)).rows;
  }

  async execute(
    text: string,
    parameters: readonly SqlParameter[] = [],
    options: StatementOptions = {},
  ): Promise<Change> {
    const result = await this.run(options, text, parameters);
    return { affectedRows: result.rowCount ?? 0, insertId: 0 };
  }

  async query(text: string, options: StatementOptions = {}): Promise<readonly SqlRow[]> {
    return (await this.run(options, text, undefined)).rows;
  }

  private run(
    options: StatementOptions,
    text: string,
    parameters: readonly SqlParameter[] | undefined,
  ): Promise<QueryResult<Record<string, SqlCell>>> {
    const milliseconds = options.timeoutMs ?? this.address.statementTimeoutMs ?? defaultStatementTimeoutMs;
    const server = serverName(this.address);
    const values = parameters === undefined ? {} : { values: parameters.map(bindable) };
    return boundedStatement(
      {
        signal: this.signal,
        milliseconds,
        interrupt: this.link.cut,
        readWork: (signal) => this.beside(signal, (other) => readStatementWork(other, this.link.client)),
        deadlineError: () => deadlineError(server, 'statement', milliseconds),
      },
      () =>
        this.link.client.query<Record<string, SqlCell>>({ text, ...values }).catch((error: unknown) => {
          throw sqlError(server, 'statement', error);
        }),
    );
  }
}

/** PostgreSQL has no counter for every kind of statement. So one that runs, and waits for no lock and no client, counts as working. */
async function readStatementWork(session: SqlSession, client: Client): Promise<string | null> {
  if (!('processID' in client) || typeof client.processID !== 'number') return null;
  const [row] = await session.rows(
    `SELECT now() AS work FROM pg_stat_activity
      WHERE pid = $1 AND state = 'active' AND COALESCE(wait_event_type, '') NOT IN ('Lock', 'Client')`,
    [client.processID],
    { timeoutMs: defaultStatementTimeoutMs },
  );
  return row === undefined ? null : textOf(row, 'work');
}

const anyServer = { rejectUnauthorized: false };
const contexts = new WeakMap<ConnectionOptions, SecureContext>();
/** By default PostgreSQL before 18 accepts only P-256 (`ssl_ecdh_curve`). Another first offer wastes a key and a round trip. */
const ecdhCurve = 'P-256:X25519:P-384:P-521';

/** Otherwise each connection would make a context, and parse the certificates of the authority. */
function withContext(options: ConnectionOptions): ConnectionOptions {
  const secureContext = contexts.get(options) ?? createSecureContext({ ...options, ecdhCurve });
  contexts.set(options, secureContext);
  return { ...options, secureContext };
}

async function connectOnce(address: SqlAddress, signal: AbortSignal, tls: boolean): Promise<PostgresLink> {
  const { hostaddr, port, connectTimeoutMs = defaultConnectTimeoutMs } = address;
  const server = serverName(address);
  const socket = new Socket();
  const cut = (): void => {
    socket.destroy();
  };
  const client = new Client({
    stream: () => socket,
    host: hostaddr,
    port,
    user: address.user,
    password: address.password,
    database: address.database ?? 'postgres',
    application_name: 'kluster',
    ...(address.options !== undefined && { options: address.options }),
    ssl: tls && withContext(address.tlsOf?.(hostaddr) ?? anyServer),
    types: { getTypeParser: parserOf },
  });
  // Called when the connection breaks between statements. The next statement fails with the same error.
  client.on('error', cut);
  await bounded(
    {
      signal,
      milliseconds: connectTimeoutMs,
      interrupt: cut,
      deadlineError: () => deadlineError(server, 'connect', connectTimeoutMs),
    },
    async () => {
      try {
        await client.connect();
        await client.query(`${ownRole}; ${superuserSettings}`);
      } catch (error) {
        cut();
        throw sqlError(server, 'connect', error);
      }
    },
  );
  return { client, cut };
}

/**
 * A machine without a certificate of the installation may have servers without TLS. They get a connection in clear
 * text, like with sslmode=prefer of libpq. SCRAM protects the password in any case.
 */
export async function openPostgres(address: SqlAddress, signal: AbortSignal): Promise<PostgresLink> {
  try {
    return await connectOnce(address, signal, true);
  } catch (error) {
    const withoutTls =
      address.tlsOf?.(address.hostaddr) === undefined &&
      error instanceof EngineSqlError &&
      error.message.endsWith('The server does not support SSL connections');
    if (!withoutTls) throw error;
    return connectOnce(address, signal, false);
  }
}

/**
 * Opens a connection (default database: `postgres`), runs the callback and closes the connection. Throws
 * EngineSqlError, or the reason of the signal if it is aborted.
 */
export async function withPostgres<T>(
  address: SqlAddress,
  signal: AbortSignal,
  run: (session: SqlSession) => Promise<T>,
): Promise<T> {
  const link = await openPostgres(address, signal);
  try {
    return await run(new PostgresSession(address, signal, link));
  } finally {
    closePostgres(link);
  }
}

/** Does not wait for an answer, because a hung server sends none. */
export function closePostgres(link: PostgresLink): void {
  link.client.end().catch(link.cut);
  setImmediate(link.cut);
}
