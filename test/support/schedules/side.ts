import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { afterFile } from '../run/after-file.ts';
import { openClient } from '../sql-cases/case-session.ts';
import { outcomeOf } from '../two-servers.ts';
import type { Step } from './generator.ts';
import type { Layout } from './layouts.ts';

export interface Answer {
  /** The command with its count and rows, `ERROR` with a SQLSTATE, or `waits`. */
  readonly text: string;
  /** Of an error. It is not compared. */
  readonly message?: string | undefined;
}

/** A step, and what has become of the statements that ran then, by session. */
export interface Event extends Step {
  readonly answers: ReadonlyMap<number, Answer>;
  /** In an event that differs: the locks for which the shards wait. */
  readonly requests?: readonly string[];
}

export const waits = 'waits';
/** The text of a step that cancels the running statement. */
export const cancel = '-- cancel';
/** The role of the sessions, because policies do not hold for superusers. */
export const player = 'player';

const deadlineMs = 60_000;

interface Session {
  readonly client: Client;
  readonly pid: number;
  /** A superuser on the same server. */
  readonly monitor: Client;
}

async function connect({ hostaddr: host, port, user, password }: SqlAddress): Promise<Client> {
  const client = await openClient({ host, port, user, password, database: 'postgres' });
  afterFile(() => client.end());
  return client;
}

async function answerOf(client: Client, text: string): Promise<Answer> {
  const ordered = /^select \* .* order by /.test(text);
  const { command, rowCount, rows, error, message } = await outcomeOf(client, { text, ordered });
  if (error === undefined)
    return { text: [command, rowCount ?? [], rows.map((row) => `(${row.join(',')})`)].flat().join(' ') };
  // An error is sent before the locks are released.
  await client.query('');
  return { text: `ERROR ${error}`, message };
}

/** The sessions on the cluster, or those on PostgreSQL. */
export class Side {
  readonly owner: Client;
  readonly #sessions: readonly Session[];
  readonly #running = new Map<number, Promise<void>>();
  #answers = new Map<number, Answer>();
  #settings = '';
  /** The sessions that have had a serialization failure. */
  readonly #failed = new Set<number>();

  private constructor(owner: Client, sessions: readonly Session[]) {
    this.owner = owner;
    this.#sessions = sessions;
  }

  /** The second of the three sessions is on the second server. */
  static async open(first: SqlAddress, second: SqlAddress): Promise<Side> {
    const owner = await connect(first);
    await owner.query(`CREATE ROLE ${player}`);
    await owner.query(`CREATE TABLE public.successes (n int); GRANT ALL ON public.successes TO ${player}`);
    const sessions: Session[] = [];
    for (const address of [first, second, first]) {
      const client = await connect(address);
      const { rows } = await client.query<{ pid: number }>('SELECT pg_backend_pid() AS pid');
      sessions.push({
        client,
        pid: rows[0]?.pid ?? 0,
        monitor: address === first ? owner : await connect(address),
      });
    }
    return new Side(owner, sessions);
  }

  get running(): readonly number[] {
    return [...this.#running.keys()];
  }

  get answers(): ReadonlyMap<number, Answer> {
    return this.#answers;
  }

  session(number: number): Session {
    const session = this.#sessions[number];
    if (session === undefined) throw new Error(`there is no session ${number}`);
    return session;
  }

  async use({ schema }: Layout, more: string): Promise<void> {
    const path = `SET search_path = ${schema}`;
    const settings = `${path}; ${more}`;
    if (settings === this.#settings) return;
    await this.owner.query(path);
    for (const { client } of this.#sessions) await client.query(`SET ROLE ${player}; ${settings}`);
    this.#settings = settings;
  }

  /** Returns when each statement has its answer, or `allWait` says that the others wait for locks. */
  async take(step: Step, allWait: () => Promise<boolean>): Promise<Event> {
    this.#answers = new Map();
    if (step.text === cancel) await this.#cancel(step.session);
    else this.#running.set(step.session, this.#run(step));
    for (const began = performance.now(); this.#running.size > 0;) {
      const { size } = this.#running;
      const passedMs = performance.now() - began;
      if (passedMs > deadlineMs) throw new Error(`neither an answer nor a wait follows ${step.text}`);
      await Promise.race([...this.#running.values(), sleep(Math.min(3 + passedMs / 4, 20))]);
      if (this.#running.size === size && (await allWait()) && this.#running.size === size) break;
    }
    const waiting = this.running.map((session) => [session, { text: waits }] as const);
    return { ...step, answers: new Map<number, Answer>([...this.#answers, ...waiting]) };
  }

  async #run({ session, text }: Step): Promise<void> {
    const answer = await answerOf(this.session(session).client, text);
    if (answer.text === 'ERROR 40001') this.#failed.add(session);
    this.#answers.set(session, answer);
    this.#running.delete(session);
  }

  async #cancel(session: number): Promise<void> {
    if (!this.#running.has(session)) return;
    const { monitor, pid } = this.session(session);
    await monitor.query('SELECT pg_cancel_backend($1)', [pid]);
    await this.#running.get(session);
  }

  /** After three in a row, a session of the cluster works with locks. A writer that commits begins this count again. */
  async forgetFailures(): Promise<void> {
    for (const session of this.#failed)
      await this.session(session).client.query(
        'BEGIN ISOLATION LEVEL REPEATABLE READ; INSERT INTO public.successes VALUES (1); COMMIT',
      );
    this.#failed.clear();
  }

  async rollBack(): Promise<void> {
    await Promise.all(
      this.#sessions.map(async ({ client }, session) => {
        await this.#running.get(session);
        await client.query('ROLLBACK');
      }),
    );
  }
}
