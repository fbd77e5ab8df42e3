import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Client } from 'pg';
import { findPostgres } from '../../src/base/engines/installation/installation.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import type { ProgramCommand } from '../../src/base/system/run-program.ts';
import { Pgbench } from '../../test/support/pgbench.ts';

/** An empty password leaves the search in ~/.pgpass or PGPASSFILE to the drivers. */
export interface Login extends SqlAddress {
  readonly database: string;
  /** All clients get it, because libpq alone would use TLS with a compute node, and none with PostgreSQL. */
  readonly sslmode: 'disable' | 'require' | 'verify-full';
  /** Of further compute nodes at the same address. */
  readonly otherPorts?: readonly number[];
}

/** How a server distributes tables. */
type Kind = 'kluster' | 'citus' | 'plain';

const schemaPrefix = 'benchmark_';
const connectMs = 30_000;
const deadlineMs = 900_000;

/** The caller ends the session. */
async function connect(login: Login, options: string): Promise<Client> {
  const { hostaddr: host, port, user, password, database, sslmode } = login;
  const client = new Client({
    host,
    port,
    user,
    password,
    database,
    options,
    ssl: sslmode !== 'disable' && { rejectUnauthorized: sslmode === 'verify-full' },
    connectionTimeoutMillis: connectMs,
    query_timeout: deadlineMs,
  });
  // The next statement of a lost session fails.
  client.on('error', () => undefined);
  await client.connect();
  return client;
}

export async function withSessionAt<T>(login: Login, work: (session: Client) => Promise<T>): Promise<T> {
  const session = await connect(login, '');
  try {
    return await work(session);
  } finally {
    await session.end();
  }
}

/** A server that is measured. A benchmark works only in schemas that it has created there. */
export class Subject {
  /** In the names of figures. */
  readonly name: string;
  /** In tables. */
  readonly title: string;
  readonly kind: Kind;
  readonly #login: Login;
  readonly #schemas: Schema[] = [];

  private constructor(name: string, title: string, kind: Kind, login: Login) {
    this.name = name;
    this.title = title;
    this.kind = kind;
    this.#login = login;
  }

  /** Throws if the server has schemas of another run. */
  static at(name: string, login: Login): Promise<Subject> {
    return withSessionAt(login, async (session) => {
      const { rows: taken } = await session.query<{ name: string }>(
        'SELECT nspname AS name FROM pg_namespace WHERE starts_with(nspname, $1)',
        [schemaPrefix],
      );
      if (taken.length > 0)
        throw new Error(
          `the database ${login.database} of the ${name} has the schema ${taken.map((row) => row.name).join(', ')}, ` +
            `and the benchmark needs the names that begin with ${schemaPrefix}. ` +
            'Name another database, or drop what an earlier run has left',
        );
      const { rows } = await session.query<{ kind: Kind; version: string }>(
        `SELECT extname AS kind, split_part(extversion, '-', 1) AS version FROM pg_extension
          WHERE extname IN ('kluster', 'citus')`,
      );
      const { kind, version } = rows[0] ?? ({ kind: 'plain', version: '' } as const);
      return new Subject(name, kind === 'citus' ? `Citus ${version}` : name, kind, login);
    });
  }

  /** @param purpose lower-case letters, digits and underscores */
  async createSchema(purpose: string): Promise<Schema> {
    const schema = new Schema(this, this.#login, `${schemaPrefix}${purpose}`);
    await schema.withSession((session) =>
      session.query(`CREATE SCHEMA ${session.escapeIdentifier(schema.name)}`),
    );
    this.#schemas.push(schema);
    return schema;
  }

  async dropSchemas(): Promise<void> {
    for (const schema of this.#schemas.splice(0)) await schema.drop();
  }
}

/** Its sessions and programs find its tables without the name of the schema. */
export class Schema {
  readonly subject: Subject;
  readonly name: string;
  readonly login: Login;
  readonly #sessions = new Set<Client>();

  constructor(subject: Subject, login: Login, name: string) {
    this.subject = subject;
    this.login = login;
    this.name = name;
  }

  /** The clients of a run take them in turn. */
  get ports(): readonly number[] {
    return [this.login.port, ...(this.login.otherPorts ?? [])];
  }

  get #options(): string {
    return `-c search_path=${this.name}`;
  }

  get #environment(): NodeJS.ProcessEnv {
    const { hostaddr, port, user, password, database, sslmode } = this.login;
    return {
      PGHOST: hostaddr,
      PGPORT: String(port),
      PGUSER: user,
      // With an empty one, the driver of go-tpc does not read the file.
      PGPASSWORD: password === '' ? undefined : password,
      PGDATABASE: database,
      PGSSLMODE: sslmode,
      PGOPTIONS: this.#options,
      // These would take the place of the host.
      PGHOSTADDR: undefined,
      PGSERVICE: undefined,
    };
  }

  /** Opens `count` sessions, and ends them afterwards. */
  async withSessions<T>(
    count: number,
    work: (sessions: readonly [Client, ...Client[]]) => Promise<T>,
  ): Promise<T> {
    const opened: Client[] = [];
    const open = async (): Promise<Client> => {
      const port = this.ports[opened.length % this.ports.length] ?? this.login.port;
      const session = await connect({ ...this.login, port }, this.#options);
      opened.push(session);
      this.#sessions.add(session);
      return session;
    };
    try {
      const sessions: [Client, ...Client[]] = [await open()];
      while (sessions.length < count) sessions.push(await open());
      return await work(sessions);
    } finally {
      for (const session of opened) if (this.#sessions.delete(session)) await session.end();
    }
  }

  withSession<T>(work: (session: Client) => Promise<T>): Promise<T> {
    return this.withSessions(1, ([session]) => work(session));
  }

  /**
   * Runs a client that reads the variables of libpq, and returns its output.
   * @param directory of the workspace, which ends the program after an interruption
   */
  async run({ file, args }: ProgramCommand, directory: string): Promise<string> {
    const env = { ...process.env, ...this.#environment };
    const options = { env, cwd: directory, timeout: deadlineMs, maxBuffer: 2 ** 26 };
    return (await promisify(execFile)(file, [...args], options)).stdout;
  }

  /** Transactions per second of pgbench with prepared statements. */
  async rate(clients: number, seconds: number, script: string): Promise<number> {
    const args = [`--client=${String(clients)}`, '--protocol=prepared', script];
    return new Pgbench(await findPostgres(), this.login).steadyRate(seconds, args, this.#environment);
  }

  async drop(): Promise<void> {
    // After an interruption, their locks would be in the way.
    const open = [...this.#sessions];
    this.#sessions.clear();
    await Promise.all(open.map((session) => session.end()));
    await this.withSession((session) =>
      session.query(`DROP SCHEMA ${session.escapeIdentifier(this.name)} CASCADE`),
    );
  }
}
