import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { expect } from 'vitest';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';

const accounts = 20;

/** Money moves between two shards. Each transfer has a row with a number from a sequence. */
export const bankTables = (shards: readonly [number, number]): readonly string[] => [
  `CREATE TABLE payers (id int PRIMARY KEY, money int NOT NULL) WITH (shard = ${String(shards[0])})`,
  `CREATE TABLE payees (id int PRIMARY KEY, money int NOT NULL) WITH (shard = ${String(shards[1])})`,
  `CREATE TABLE transfers (id bigserial PRIMARY KEY) WITH (shard = ${String(shards[1])})`,
  `INSERT INTO payers SELECT n, 0 FROM generate_series(1, ${String(accounts)}) n`,
  `INSERT INTO payees SELECT n, 0 FROM generate_series(1, ${String(accounts)}) n`,
];

async function connect(
  { hostaddr: host, port, user, password, database = 'postgres' }: SqlAddress,
  connectionTimeoutMillis = 3000,
): Promise<Client> {
  const client = new Client({
    host,
    port,
    user,
    password,
    database,
    connectionTimeoutMillis,
    query_timeout: 30_000,
  });
  // Servers are killed on purpose.
  client.on('error', () => undefined);
  await client.connect();
  return client;
}

export interface Acknowledged {
  readonly id: number;
  /** The index of the address. */
  readonly cluster: number;
  /** Of the COMMIT and its answer, by `performance.now()`. */
  readonly sentAt: number;
  readonly at: number;
}

/** Applications that try to write to all given clusters all the time. */
export class Transfers {
  readonly acknowledged: Acknowledged[] = [];
  readonly #lastErrors = new Map<number, string>();
  readonly #stop = new AbortController();
  readonly #writers: readonly Promise<void>[];

  readonly #pauseMs: number;
  readonly #yields: boolean;

  /** @param yields the pause grows with the time that a transfer takes, so a slow machine gets fewer of them */
  constructor(clusters: readonly SqlAddress[], pauseMs = 25, yields = false) {
    this.#pauseMs = pauseMs;
    this.#yields = yields;
    this.#writers = clusters.flatMap((address, cluster) => [1, 2].map(() => this.#write(address, cluster)));
  }

  async #write(address: SqlAddress, cluster: number): Promise<void> {
    let client: Client | null = null;
    for (let turn = 0; !this.#stop.signal.aborted; turn += 1) {
      const begunAt = performance.now();
      try {
        client ??= await connect(address);
        const id = await beginTransfer(client, 1 + (turn % accounts));
        const sentAt = performance.now();
        await client.query('COMMIT');
        this.acknowledged.push({ id, cluster, sentAt, at: performance.now() });
      } catch (error) {
        this.#lastErrors.set(cluster, String(error));
        if (!(await isRolledBack(client))) client = null;
        await sleep(this.#pauseMs);
      }
      const yieldedMs = this.#yields ? Math.min(5 * (performance.now() - begunAt), 1500) : 0;
      await sleep(Math.max(this.#pauseMs, yieldedMs));
    }
    await client?.end();
  }

  /** Waits until this cluster has acknowledged some more. */
  async flowAt(cluster: number): Promise<void> {
    const before = this.acknowledged.length;
    const count = (): number =>
      this.acknowledged.slice(before).filter((one) => one.cluster === cluster).length;
    const state = () => count() > 5 || (this.#lastErrors.get(cluster) ?? 'the writers wait');
    await expect.poll(state, { timeout: 120_000, interval: 100 }).toBe(true);
  }

  /**
   * For each change of the cluster that accepts commits: the time between the two, in ms. They count when they are sent, because one that
   * is decided just before its cluster closes is acknowledged much later.
   */
  pauses(): readonly number[] {
    const commits = this.acknowledged.toSorted((left, right) => left.sentAt - right.sentAt);
    return commits.flatMap((one, index) => {
      const before = commits[index - 1];
      return before === undefined || before.cluster === one.cluster
        ? []
        : [Math.round(one.sentAt - before.sentAt)];
    });
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#writers);
  }
}

async function beginTransfer(client: Client, account: number): Promise<number> {
  await client.query(`BEGIN; UPDATE payers SET money = money - 1 WHERE id = ${String(account)};
    UPDATE payees SET money = money + 1 WHERE id = ${String(account)}`);
  const { rows } = await client.query<{ id: string }>('INSERT INTO transfers DEFAULT VALUES RETURNING id');
  return Number(rows[0]?.id);
}

/** Ends a session that cannot go on. */
async function isRolledBack(client: Client | null): Promise<boolean> {
  try {
    await client?.query('ROLLBACK');
    return true;
  } catch {
    void client?.end().catch(() => undefined);
    return false;
  }
}

/** Checks that each transfer is whole. @returns their numbers */
export async function wholeTransfers(address: SqlAddress): Promise<ReadonlySet<number>> {
  const client = await connect(address, 60_000);
  try {
    await client.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
    const sums = await client.query(
      'SELECT (SELECT -sum(money) FROM payers)::int AS paid, (SELECT sum(money) FROM payees)::int AS got',
    );
    const { rows } = await client.query<{ id: string }>('SELECT id FROM transfers');
    expect(sums.rows).toEqual([{ paid: rows.length, got: rows.length }]);
    return new Set(rows.map(({ id }) => Number(id)));
  } finally {
    await client.end();
  }
}

/** The cluster has all these transfers, and no number was used twice. */
export async function expectTransfers(
  address: SqlAddress,
  acknowledged: readonly Acknowledged[],
): Promise<void> {
  const ids = acknowledged.map(({ id }) => id);
  const found = await wholeTransfers(address);
  expect(ids.filter((id) => !found.has(id))).toEqual([]);
  expect(new Set(ids).size).toBe(ids.length);
}
