import { connect, type Socket } from 'node:net';
import type { Connection, QueryResult, RowDataPacket } from 'mysql2/promise';
import { serverName as certifiedName } from '../../../core/trust/server-certificates.ts';
import { bounded } from '../../bounded.ts';
import { deadlineError, sqlError } from '../../sql-error.ts';
import {
  bindable,
  defaultConnectTimeoutMs,
  defaultStatementTimeoutMs,
  type Change,
  type SqlAddress,
  type SqlParameter,
  type SqlRow,
  type SqlSession,
  type StatementOptions,
  type OnServer,
} from '../../sql.ts';
import { loggedReasons } from './logged-reasons.ts';
import { logIn } from './log-in.ts';
import { boundedStatement } from '../../long-statement.ts';
import { readStatementWork } from './statement-work.ts';

/** An open connection. The code that opened it must close it. */
export interface MysqlLink {
  readonly connection: Connection;
  /** Closes the connection at once, without a message to the server. */
  readonly cut: () => void;
  /** False after either side has closed it. */
  readonly isOpen: () => boolean;
}

function serverName(address: SqlAddress): string {
  return `MySQL ${address.hostaddr}:${String(address.port)}`;
}

function isRows(result: QueryResult): result is RowDataPacket[] {
  return Array.isArray(result);
}

/** Runs statements over a link; the signal of the user limits their time. */
export class MysqlSession implements SqlSession {
  private readonly address: SqlAddress;
  private readonly signal: AbortSignal;
  private readonly link: MysqlLink;
  private readonly beside: OnServer;

  /** @param beside opens the session that watches a long statement; default: by the address */
  constructor(address: SqlAddress, signal: AbortSignal, link: MysqlLink, beside?: OnServer) {
    this.beside = beside ?? ((watching, work) => withMysql(address, watching, work));
    this.address = address;
    this.signal = signal;
    this.link = link;
  }

  async rows(
    text: string,
    parameters: readonly SqlParameter[] = [],
    options: StatementOptions = {},
  ): Promise<readonly SqlRow[]> {
    const result = await this.run(options, () =>
      this.link.connection.execute<RowDataPacket[]>(text, parameters.map(bindable)),
    );
    return isRows(result) ? result : [];
  }

  async execute(
    text: string,
    parameters: readonly SqlParameter[] = [],
    options: StatementOptions = {},
  ): Promise<Change> {
    const result = await this.run(options, () =>
      this.link.connection.execute(text, parameters.map(bindable)),
    );
    if (!('affectedRows' in result)) return { affectedRows: 0, insertId: 0 };
    return { affectedRows: result.affectedRows, insertId: result.insertId };
  }

  async query(text: string, options: StatementOptions = {}): Promise<readonly SqlRow[]> {
    // Without null the driver searches the text for placeholders, which blocks the process for seconds with a large row.
    const result = await this.run(options, () => this.link.connection.query<RowDataPacket[]>(text, null));
    return isRows(result) ? result : [];
  }

  private async run<Result extends QueryResult>(
    options: StatementOptions,
    statement: () => Promise<[Result, unknown]>,
  ): Promise<Result> {
    const milliseconds = options.timeoutMs ?? this.address.statementTimeoutMs ?? defaultStatementTimeoutMs;
    const server = serverName(this.address);
    const start = performance.now();
    const [result] = await boundedStatement(
      {
        signal: this.signal,
        milliseconds,
        interrupt: this.link.cut,
        readWork: (signal) =>
          this.beside(signal, (other) => readStatementWork(other, this.link.connection.threadId)),
        deadlineError: () => deadlineError(server, 'statement', milliseconds),
      },
      () =>
        statement().catch(async (error: unknown) => {
          const logged = await loggedReasons(this.link.connection, error, performance.now() - start);
          throw sqlError(server, 'statement', error, logged);
        }),
    );
    return result;
  }
}

/** How the driver converts values on every connection. */
export const valueOptions = {
  charset: 'utf8mb4',
  timezone: 'Z',
  dateStrings: true,
  jsonStrings: true,
  supportBigNumbers: true,
} as const;

/** One object for all connections, because the driver creates a TLS context for each new object. */
export const anyServer = { rejectUnauthorized: false };

/** Ends the socket with an error unless it is connected in time. */
function limitConnecting(socket: Socket, milliseconds: number): void {
  const giveUp = (): void => {
    if (socket.connecting) socket.destroy(new Error(`no answer within ${String(milliseconds)} ms`));
  };
  // After a stall of this process, timers run before it learns what has arrived meanwhile.
  setTimeout(() => setImmediate(giveUp), milliseconds).unref();
}

/**
 * Always with TLS, so caching_sha2_password needs no RSA key exchange. A server without a certificate of the
 * installation has created one itself. This protects against eavesdropping, but not against a false server.
 */
export async function openMysql(address: SqlAddress, signal: AbortSignal): Promise<MysqlLink> {
  const { hostaddr, port, connectTimeoutMs = defaultConnectTimeoutMs } = address;
  const server = serverName(address);
  const tls = address.tlsOf?.(hostaddr);
  // An own socket, because the driver's destroy() only closes its half of the connection. With a hung server
  // it would stay open forever.
  const socket = connect({ host: hostaddr, port, noDelay: true });
  if (address.keepAliveMs !== undefined) socket.setKeepAlive(true, address.keepAliveMs);
  if (address.reachTimeoutMs !== undefined) limitConnecting(socket, address.reachTimeoutMs);
  const cut = (): void => {
    socket.destroy();
  };
  const connection = await bounded(
    {
      signal,
      milliseconds: connectTimeoutMs,
      interrupt: cut,
      deadlineError: () => deadlineError(server, 'connect', connectTimeoutMs),
    },
    () =>
      logIn({
        stream: () => socket,
        // Only for the certificate: the driver cannot compare addresses.
        host: tls === undefined ? hostaddr : certifiedName(hostaddr),
        port,
        user: address.user,
        password: address.password,
        ...(address.database === undefined ? {} : { database: address.database }),
        ssl: tls ?? anyServer,
        connectTimeout: connectTimeoutMs,
        multipleStatements: address.severalStatements === true,
        // Otherwise the driver captures a stack for each statement, which `sqlError` does not show.
        trace: false,
        ...valueOptions,
      }).catch((error: unknown) => {
        cut();
        throw sqlError(server, 'connect', error);
      }),
  );
  // Called when the connection breaks between statements. The next statement fails with the same error.
  connection.on('error', cut);
  return { connection, cut, isOpen: () => !socket.destroyed };
}

/** Sends COM_QUIT, so that the server does not count an aborted client, and does not wait. */
export function closeMysql(link: MysqlLink): void {
  link.connection.destroy();
  setImmediate(link.cut);
}

/**
 * Opens a connection, runs the callback and closes the connection. Throws EngineSqlError, or the reason of
 * the signal if it is aborted.
 */
export async function withMysql<T>(
  address: SqlAddress,
  signal: AbortSignal,
  run: (session: SqlSession) => Promise<T>,
): Promise<T> {
  const link = await openMysql(address, signal);
  try {
    return await run(new MysqlSession(address, signal, link));
  } finally {
    closeMysql(link);
  }
}

/**
 * Connects to all addresses in parallel, and runs the callback when each connection is open or has failed.
 * The callback decides about failed connections.
 */
export async function withMysqlEach<T>(
  addresses: readonly SqlAddress[],
  signal: AbortSignal,
  run: (sessions: readonly PromiseSettledResult<SqlSession>[]) => Promise<T>,
): Promise<T> {
  const links: MysqlLink[] = [];
  const sessions = await Promise.allSettled(
    addresses.map(async (address): Promise<SqlSession> => {
      const link = await openMysql(address, signal);
      links.push(link);
      return new MysqlSession(address, signal, link);
    }),
  );
  try {
    signal.throwIfAborted();
    return await run(sessions);
  } finally {
    for (const link of links) closeMysql(link);
  }
}
