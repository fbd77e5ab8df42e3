import { postgresWithExtension } from '../compute-engines.ts';
import type { ComputeNode } from '../compute-node.ts';
import { startPostgresServer } from '../postgres-server.ts';
import { afterFile } from '../run/after-file.ts';
import type { SecondComputeNode } from '../second-compute-node.ts';
import type { Schedule, Step } from './generator.ts';
import { forPostgres, type Layout } from './layouts.ts';
import type { Statement } from './serial-order.ts';
import { watchShardWaits, type ShardWaits } from './shard-waits.ts';
import { cancel, player, Side, waits, type Answer, type Event } from './side.ts';

/** An order in which PostgreSQL comes to the rows. */
export interface RowOrder {
  /** For each table, the places of its first rows. */
  readonly places: readonly (readonly number[])[];
  readonly usesIndexes: boolean;
}

/** In ms. A wait that PostgreSQL does not have must last so long, because a shard can release locks after the client has its answer. */
const lastingMs = 150;
/** In ms, for the cluster to find a deadlock. */
const deadlockMs = 8000;

/** In ms, for an insert to find out that it waits for a duplicate. */
const duplicateMs = 3000;

export const hasDeadlock = (answers: ReadonlyMap<number, Answer>): boolean =>
  [...answers.values()].some(({ text }) => text === 'ERROR 40P01');

export const isSameEvent = (one: Event, other: Event | undefined): boolean =>
  one.session === other?.session &&
  one.text === other.text &&
  [...one.answers].every(([session, { text }]) => other.answers.get(session)?.text === text);

function filling({ tables }: Layout, order?: RowOrder): string {
  return tables
    .map(({ name, rows }, index) => {
      const ordered = order?.places[index]?.flatMap((place) => rows[place] ?? []) ?? rows;
      return `insert into ${name} values ${ordered.join(', ')}`;
    })
    .join('; ');
}

/** Plays schedules. PostgreSQL goes first, and the cluster takes the same steps. */
export class Stage {
  readonly #plain: Side;
  readonly #cluster: Side;
  readonly #shards: ShardWaits;
  readonly #schemas = new Set<string>();

  private constructor(plain: Side, cluster: Side, shards: ShardWaits) {
    this.#plain = plain;
    this.#cluster = cluster;
    this.#shards = shards;
  }

  /** Starts a plain PostgreSQL on `port`. */
  static async open(first: ComputeNode, second: SecondComputeNode, port: number): Promise<Stage> {
    const plain = await startPostgresServer('127.0.0.1', port, {
      installation: await postgresWithExtension(),
      isCopy: true,
      parameters: ['deadlock_timeout=1ms', 'jit=off', 'enable_bitmapscan=off'],
    });
    afterFile(() => plain.stop());
    return new Stage(
      await Side.open(plain.address, plain.address),
      await Side.open(first.address, second.address),
      await watchShardWaits(first),
    );
  }

  async define({ schema, definitions, tables }: Layout): Promise<void> {
    if (this.#schemas.has(schema)) return;
    const all = tables.map(({ name }) => `select '${name}' as name, * from ${name}`).join(' union all ');
    const sql = `create schema ${schema}; set local search_path = ${schema}; ${definitions.join('; ')};
      create view all_rows as ${all};
      grant usage on schema ${schema} to ${player}; grant all on all tables in schema ${schema} to ${player}`;
    await this.#plain.owner.query(forPostgres(sql));
    await this.#cluster.owner.query(sql);
    this.#schemas.add(schema);
  }

  async #resetPostgres(layout: Layout, order: RowOrder): Promise<Side> {
    const side = this.#plain;
    await side.use(
      layout,
      `SET enable_indexscan = ${order.usesIndexes}; SET enable_seqscan = ${!order.usesIndexes}`,
    );
    await side.owner.query(
      `truncate ${layout.tables.map(({ name }) => name).join(', ')}; ${filling(layout, order)}`,
    );
    return side;
  }

  /** Whether PostgreSQL gives these answers in one session. */
  async holdsOnPostgres(layout: Layout, statements: readonly Statement[], order: RowOrder): Promise<boolean> {
    const side = await this.#resetPostgres(layout, order);
    let holds = true;
    for (const { text, answer } of statements) {
      const { answers } = await side.take({ session: 0, text }, () => Promise.resolve(false));
      holds &&= answer === undefined || answer === answers.get(0)?.text;
    }
    return holds;
  }

  async playOnPostgres({ layout, steps }: Schedule, order: RowOrder): Promise<readonly Event[]> {
    const side = await this.#resetPostgres(layout, order);
    const unended = [...new Set(steps.map(({ session }) => session))].filter((session) =>
      steps
        .findLast((step) => step.session === session && /^(?:begin|commit|rollback$)/.test(step.text))
        ?.text.startsWith('begin'),
    );
    const left: Step[] = [...steps, ...unended.map((session) => ({ session, text: 'commit' }))];
    const events: Event[] = [];
    const take = async (step: Step) => events.push(await side.take(step, () => this.#allWaitOnPostgres()));
    while (left.length > 0) {
      const next = left.findIndex(({ session }) => !side.running.includes(session));
      for (const step of left.splice(next, 1)) await take(step);
      const [, later] = side.running;
      if (later !== undefined && (await this.#wouldRace())) await take({ session: later, text: cancel });
    }
    await take({ session: 0, text: 'select * from all_rows' });
    return events;
  }

  async #waitsOnPostgres() {
    const side = this.#plain;
    const { rows } = await side.owner.query<{ pid: number; holders: number[] }>(
      'SELECT pid, pg_blocking_pids(pid) AS holders FROM unnest($1::int[]) pid',
      [side.running.map((session) => side.session(session).pid)],
    );
    return rows;
  }

  /** Not in a deadlock, which the server is about to end. */
  async #allWaitOnPostgres(): Promise<boolean> {
    const all = await this.#waitsOnPostgres();
    const leadsToIdle = (pid: number, depth: number): boolean => {
      const holders = all.find((wait) => wait.pid === pid)?.holders;
      return (
        holders === undefined ||
        (depth > 0 && holders.length > 0 && holders.every((holder) => leadsToIdle(holder, depth - 1)))
      );
    };
    return all.every(({ pid }) => leadsToIdle(pid, all.length));
  }

  /** Two waiters go on at the same time, unless one waits for the transaction of the other. PostgreSQL leaves open which is faster. */
  async #wouldRace(): Promise<boolean> {
    const all = await this.#waitsOnPostgres();
    const { rowCount } = await this.#plain.owner.query(
      "SELECT FROM pg_locks WHERE locktype = 'tuple' AND NOT granted",
    );
    return rowCount !== 0 || !all.some(({ holders }) => all.some(({ pid }) => holders.includes(pid)));
  }

  async #resetCluster(layout: Layout): Promise<Side> {
    const side = this.#cluster;
    const plans = ['hashjoin', 'mergejoin', 'material'].map(
      (kind) => `SET enable_${kind} = ${!layout.repeatsScans}`,
    );
    await side.use(layout, [`SET statement_timeout = ${2 * deadlockMs}`, ...plans].join('; '));
    const emptying = layout.tables.map(({ name }) => `delete from ${name}`).toReversed();
    await side.owner.query(`${emptying.join('; ')}; ${filling(layout)}`);
    await side.forgetFailures();
    return side;
  }

  /** Takes all steps, whatever their answers. Those of a session that waits are put off, and the last one follows all answers. */
  async playToEndOnCluster(layout: Layout, steps: readonly Step[]): Promise<readonly Event[]> {
    const side = await this.#resetCluster(layout);
    const left = steps.slice(0, -1);
    const events: Event[] = [];
    const next = () =>
      left.findIndex(({ session, text }) => text === cancel || !side.running.includes(session));
    const mayGoOn = async () => next() >= 0 && (await this.#shards.count()) >= side.running.length;
    while (left.length > 0)
      for (const step of left.splice(next(), 1)) events.push(await side.take(step, mayGoOn));
    for (const step of steps.slice(-1)) events.push(await side.take(step, mayGoOn));
    return events;
  }

  /** Ends with the first event that differs. */
  async playOnCluster(layout: Layout, model: readonly Event[]): Promise<readonly Event[]> {
    const side = await this.#resetCluster(layout);
    const events: Event[] = [];
    for (const expected of model) {
      const event = await side.take(expected, this.#allWaitOnCluster(expected));
      if (!isSameEvent(event, expected)) {
        const hadGap = hasDeadlock(event.answers) && (await this.#shards.hadGapInDeadlock());
        const requests = hadGap ? ['INSERT_INTENTION'] : await this.#shards.requests();
        await side.rollBack();
        return [...events, { ...event, requests }];
      }
      events.push(event);
    }
    return events;
  }

  #allWaitOnCluster({ answers }: Event): () => Promise<boolean> {
    const side = this.#cluster;
    let since: number | undefined;
    return async () => {
      const { running } = side;
      if ((await this.#shards.count()) < running.length) return false;
      if (running.every((session) => answers.get(session)?.text === waits)) return true;
      since ??= performance.now();
      const isInDeadlock = hasDeadlock(answers) && running.length > 1 && !hasDeadlock(side.answers);
      const hasDuplicate = running.some((session) => answers.get(session)?.text === 'ERROR 23505');
      const usualMs = hasDuplicate ? duplicateMs : lastingMs;
      return performance.now() - since > (isInDeadlock ? deadlockMs : usualMs);
    };
  }
}
