import { Client, DatabaseError, type ClientConfig } from 'pg';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { orderedStatements, type CaseRequest } from './case-file.ts';

/** A request that was sent, or waits for the previous one of its session. */
export interface Exchange {
  readonly request: CaseRequest;
  /** The rows and the command tag of each statement, and the SQLSTATE of a failure. */
  readonly answer: string[];
  /** The message of a failure. It is not compared. */
  failure?: string;
  isAnswered: boolean;
}

export async function openClient(config: ClientConfig): Promise<Client> {
  const client = new Client({ connectionTimeoutMillis: 60_000, ...config });
  // The running request gets the error too.
  client.on('error', () => undefined);
  await client.connect();
  return client;
}

/** Listens to the protocol, because the driver shortens command tags, and drops the results before an error. */
export class CaseSession {
  readonly pid: number;
  readonly #client: Client;
  #queue: Promise<void> = Promise.resolve();
  #results: { readonly rows: readonly string[]; readonly tag: string }[] = [];
  #rows: string[] = [];
  #status = 'I';
  #unanswered = 0;

  private constructor(client: Client, pid: number) {
    this.#client = client;
    this.pid = pid;
    client.connection
      .on('dataRow', ({ fields }: { fields: unknown }) => this.#rows.push(JSON.stringify(fields)))
      .on('copyData', ({ chunk }: { chunk: Buffer }) => this.#rows.push(JSON.stringify(chunk.toString())))
      .on('commandComplete', ({ text }: { text: string }) =>
        this.#results.push({ rows: this.#rows.splice(0), tag: text }),
      )
      .on('readyForQuery', ({ status }: { status: string }) => (this.#status = status));
  }

  static async open(config: ClientConfig): Promise<CaseSession> {
    const client = await openClient(config);
    const { rows } = await client.query<{ pid: number }>('SELECT pg_backend_pid() AS pid');
    return new CaseSession(client, rows[0]?.pid ?? 0);
  }

  /** Whether it is in a transaction, for which another session may have to wait. */
  get isActive(): boolean {
    return this.#status !== 'I' || this.#unanswered > 0;
  }

  send(request: CaseRequest): Exchange {
    const exchange: Exchange = { request, answer: [], isAnswered: false };
    this.#unanswered += 1;
    this.#queue = this.#queue.then(() => this.#run(exchange));
    return exchange;
  }

  async #run(exchange: Exchange): Promise<void> {
    const { request, answer } = exchange;
    [this.#results, this.#rows] = [[], []];
    try {
      await this.#client.query(request.text);
    } catch (error) {
      exchange.failure = errorText(error);
      this.#results.push({
        rows: [],
        tag: `ERROR ${error instanceof DatabaseError ? error.code : 'of the connection'}`,
      });
    }
    // An error is sent before the locks are released.
    if (exchange.failure !== undefined) await this.#client.query('').catch(() => undefined);
    const ordered = orderedStatements(request.text);
    for (const [index, { rows, tag }] of this.#results.entries())
      for (const line of [...(ordered[index] === true ? rows : rows.toSorted()), tag]) answer.push(line);
    exchange.isAnswered = true;
    this.#unanswered -= 1;
  }

  close(): Promise<void> {
    return this.#client.end();
  }
}
