import { Client } from 'pg';
import type { HostPort } from '../../src/base/core/model.ts';
import {
  closeMysql,
  MysqlSession,
  openMysql,
  type MysqlLink,
} from '../../src/base/engines/mysql/session/connection.ts';
import type { WriteTarget } from './writer.ts';

/** In ms; how long an application with several server addresses waits for one before it tries the next. */
const patienceMs = 1000;
/** In ms; an application only knows the compute node, so it waits much longer. */
const hungMs = 30_000;

interface Login {
  readonly user: string;
  readonly password: string;
}

async function within<T>(work: Promise<T>, giveUp: () => void): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => {
      giveUp();
      reject(new Error(`no answer within ${String(hungMs)} ms`));
    }, hungMs);
  });
  work.catch(() => undefined);
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}

/** Writes through a compute node. The session is kept after errors, as long as it answers. */
export class ComputeTarget implements WriteTarget {
  readonly #options: HostPort & Login;
  readonly #statement: (id: number) => string;
  #client: Client | null = null;
  /** Number of sessions that were closed because a statement got no answer. */
  hung = 0;
  /** Number of sessions that the compute node has closed. */
  broken = 0;

  constructor(
    options: HostPort & Login,
    statement = (id: number): string => `INSERT INTO audit VALUES (${String(id)})`,
  ) {
    this.#options = options;
    this.#statement = statement;
  }

  async write(id: number): Promise<void> {
    const client = this.#client ?? this.#open();
    await within(
      client.query(this.#statement(id)).then(() => undefined),
      () => {
        this.hung += 1;
        this.#drop();
      },
    );
  }

  async close(): Promise<void> {
    this.#drop();
  }

  #open(): Client {
    const { hostaddr: host, port, user, password } = this.#options;
    const client = new Client({ host, port, user, password, database: 'postgres' });
    client.on('error', () => {
      if (this.#client !== client) return;
      this.broken += 1;
      this.#client = null;
    });
    client.connect().catch(() => {
      if (this.#client === client) this.#client = null;
    });
    this.#client = client;
    return client;
  }

  #drop(): void {
    const client = this.#client;
    this.#client = null;
    client?.end().catch(() => undefined);
  }
}

/**
 * Writes directly to the server that accepts writes; after a failure it tries the next one. A proxy is used as a
 * single server.
 */
export class DirectTarget implements WriteTarget {
  readonly #servers: readonly HostPort[];
  readonly #login: Login;
  readonly #insert: string;
  #index = 0;
  #link: MysqlLink | null = null;

  constructor(servers: readonly HostPort[], login: Login, table: 'direct' | 'proxied' = 'direct') {
    this.#servers = servers;
    this.#login = login;
    this.#insert = `INSERT INTO app.${table} VALUES (?)`;
  }

  async write(id: number): Promise<void> {
    const server = this.#servers[this.#index % this.#servers.length];
    if (server === undefined) throw new Error('there is no server');
    const address = { ...server, ...this.#login, connectTimeoutMs: 300, statementTimeoutMs: patienceMs };
    const never = new AbortController().signal;
    try {
      this.#link ??= await openMysql(address, never);
      await new MysqlSession(address, never, this.#link).execute(this.#insert, [id]);
    } catch (error) {
      this.#drop();
      this.#index += 1;
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#drop();
  }

  #drop(): void {
    if (this.#link !== null) closeMysql(this.#link);
    this.#link = null;
  }
}
