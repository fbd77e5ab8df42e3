import { setTimeout as sleep } from 'node:timers/promises';
import { DatabaseError, type Client } from 'pg';
import { expect } from 'vitest';
import { eventually } from '../catalog/catalog-probe.ts';
import { whileFrozen } from '../clusters/frozen-postgres.ts';
import type { Life } from './life.ts';

/** More than the others need to go on without a frozen node. */
const frozenMs = 9000;
const patienceMs = 180_000;
/** Enough for the ways that only large tables take. */
const rows = 30_000;
const counters = 20;
const table = 'migrating.counter';

/** Each can be repeated, and keeps the numbers in `n`. */
const migrations: readonly string[] = [
  `ALTER TABLE ${table} ALTER n TYPE text`,
  `ALTER TABLE ${table} ALTER n TYPE int USING n::int`,
  `BEGIN; ALTER TABLE ${table} ALTER n TYPE bigint USING n::bigint; COMMIT`,
  `BEGIN; UPDATE ${table} SET n = '0' WHERE id < 500; ALTER TABLE ${table} ADD undone int; ROLLBACK`,
  `BEGIN; TRUNCATE ${table}; ROLLBACK`,
  `ALTER TABLE ${table} ADD IF NOT EXISTS note text DEFAULT 'x'`,
  `ALTER TABLE ${table} ADD IF NOT EXISTS drawn float8 DEFAULT random()`,
  `ALTER TABLE ${table} DROP IF EXISTS note, DROP IF EXISTS drawn`,
  `ALTER TABLE ${table} ALTER id TYPE bigint`,
  `ALTER TABLE ${table} ALTER id TYPE numeric(12)`,
  `ALTER TABLE ${table} SET (distribute_by = n, partitions = 3)`,
  `BEGIN; ALTER TABLE ${table} SET (distribute_by = id, partitions = 2); ALTER TABLE ${table} RESET (distribute_by); COMMIT`,
  `CREATE INDEX CONCURRENTLY IF NOT EXISTS by_mark ON ${table} (mark)`,
  `BEGIN; LOCK ${table}; CREATE TABLE migrating.fresh (LIKE ${table} INCLUDING ALL);
   INSERT INTO migrating.fresh TABLE ${table}; DROP TABLE ${table}; ALTER TABLE migrating.fresh RENAME TO counter; COMMIT`,
];

/** Comes first. The table stays distributed unless a migration replaces it, or takes this back. */
const distribution = `ALTER TABLE ${table} SET (distribute_by = id, partitions = 4)`;

/** Errors after which an application tries again. A lost connection has no SQLSTATE. */
const isPassing = (error: unknown): boolean =>
  !(error instanceof DatabaseError) || /^(08|40|57P)/.test(error.code ?? '');

/** Runs one statement after the other on a compute node, and connects again after an error. */
class Application {
  #session: Client | null = null;
  readonly #connect: () => Promise<Client>;

  constructor(connect: () => Promise<Client>) {
    this.#connect = connect;
  }

  /** @returns whether it was acknowledged */
  async run(statements: string): Promise<boolean> {
    this.#session ??= await this.#connect();
    try {
      await this.#session.query(statements);
      return true;
    } catch (error) {
      if (!isPassing(error)) throw new Error(`${statements}: ${String(error)}`, { cause: error });
      await this.close();
      return false;
    }
  }

  async close(): Promise<void> {
    await this.#session?.end().catch(() => undefined);
    this.#session = null;
  }
}

/** Each transaction adds a row and counts it. Returns the ids of the acknowledged ones. */
async function write(application: Application, ended: AbortSignal): Promise<readonly number[]> {
  const acknowledged: number[] = [];
  for (let id = rows + 1; !ended.aborted; id += 1) {
    const statements = `INSERT INTO ${table} (id, n) VALUES (${String(id)}, '0');
      UPDATE ${table} SET n = n::int + 1 WHERE id = ${String(1 + (id % counters))}`;
    if (await application.run(statements)) acknowledged.push(id);
    await sleep(10);
  }
  return acknowledged;
}

async function strike(life: Life, node: number, freezes: boolean): Promise<void> {
  const pid = await life.computeProcess(node);
  if (freezes) await whileFrozen(pid, () => sleep(frozenMs));
  else process.kill(pid, 'SIGKILL');
}

async function expectNothingLost(session: Client, acknowledged: readonly number[]): Promise<void> {
  const { rows: found } = await session.query<{ id: number; n: number }>(
    `SELECT id::int, n::int FROM ${table}`,
  );
  const ids = new Set(found.map(({ id }) => id));
  expect(acknowledged.filter((id) => !ids.has(id))).toEqual([]);
  expect(found.filter(({ id }) => id <= rows)).toHaveLength(rows);
  // Also a transaction without an answer is whole or absent.
  expect(found.reduce((sum, { n }) => sum + n, 0)).toBe(found.length - rows);
}

/** One compute node migrates a table, the other one writes to it, and one of them is frozen or killed. */
export async function migrateBesideWrites(life: Life): Promise<void> {
  const { random, twins, plan } = life;
  const definer = random.between(0, 1);
  const migrator = new Application(() => twins.connect(definer));
  const writer = new Application(() => twins.connect(1 - definer));
  await twins.node()
    .query(`CREATE SCHEMA migrating; CREATE TABLE ${table} (id int PRIMARY KEY, n int, mark int);
    INSERT INTO ${table} SELECT i, 0, i % 7 FROM generate_series(1, ${String(rows)}) i`);
  const ended = new AbortController();
  const migrate = async (): Promise<void> => {
    const struck = random.between(0, 6);
    for (const [index, migration] of [distribution, ...random.shuffled(migrations).slice(0, 6)].entries()) {
      const [victim, freezes, delayMs] = [random.between(0, 1), random.next() < 0.5, random.between(0, 150)];
      const fault = `${freezes ? 'freezes' : 'kills'} the ${victim === definer ? 'migrator' : 'writer'}`;
      plan.log(`  ${migration.replaceAll(/\s+/g, ' ')}${index === struck ? `; ${fault}` : ''}`);
      await Promise.all([
        migrator.run(migration),
        index === struck && sleep(delayMs).then(() => strike(life, victim, freezes)),
      ]);
    }
  };
  try {
    const [acknowledged] = await Promise.all([
      write(writer, ended.signal),
      migrate().finally(() => ended.abort()),
    ]);
    expect(acknowledged.length).toBeGreaterThan(0);
    await twins.reconnect();
    // A transaction over several shards may still be prepared.
    for (const session of [twins.node(), twins.node()])
      await eventually(() => expectNothingLost(session, acknowledged), patienceMs);
  } catch (error) {
    // The ordinary writer would fail first, and hide this error.
    await twins.reconnect();
    throw error;
  } finally {
    ended.abort();
    await Promise.all([migrator.close(), writer.close()]);
  }
  await twins.node().query('DROP SCHEMA migrating CASCADE');
}
