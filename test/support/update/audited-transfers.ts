import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool } from 'pg';
import { expect } from 'vitest';
import type { ClusterJson } from '../../../src/base/core/api/rest-types.ts';
import type { HostPort } from '../../../src/base/core/model.ts';

export const applicationPassword = 'An0ther-Secret';

const accounts = 20;
const patient = { timeout: 120_000, interval: 100 };

/** A pool connects again after a restart, as applications do. */
function poolAt({ hostaddr, port }: HostPort): Pool {
  const login = { user: 'abc', password: applicationPassword, database: 'postgres' };
  const pool = new Pool({ host: hostaddr, port, ...login, max: 1 });
  // The running statement gets the error too.
  pool.on('error', () => undefined).on('connect', (client) => client.on('error', () => undefined));
  return pool;
}

export async function rowsAt(at: HostPort, sql: string): Promise<readonly Record<string, unknown>[]> {
  const pool = poolAt(at);
  try {
    return (await pool.query<Record<string, unknown>>(sql)).rows;
  } finally {
    await pool.end();
  }
}

/** Everything that transfers write, from both sides. */
export const contentAt = (at: HostPort) =>
  rowsAt(
    at,
    `SELECT (SELECT array_agg(id ORDER BY id) FROM sent) AS sent, (SELECT array_agg(id ORDER BY id) FROM received) AS received,
            (SELECT sum(balance)::int FROM payers) AS paid, (SELECT sum(balance)::int FROM payees) AS got`,
  );

/** Moves money from the first shard to the last one through every address, and remembers each acknowledged transfer. */
export class AuditedTransfers {
  readonly acknowledged: string[] = [];
  /** Messages of failed transfers. */
  readonly failures: string[] = [];
  readonly #addresses: readonly HostPort[];
  readonly #counts = new Map<HostPort, number>();
  #writers: Promise<unknown> = Promise.resolve();
  #goesOn = false;

  private constructor(addresses: readonly HostPort[]) {
    this.#addresses = addresses;
  }

  static async open({ comps, shards, proxies }: ClusterJson): Promise<AuditedTransfers> {
    const transfers = new AuditedTransfers([
      ...comps,
      ...proxies.filter(({ protocol }) => protocol === 'postgres'),
    ]);
    for (const [ledger, balances, shard] of [
      ['sent', 'payers', shards[0]],
      ['received', 'payees', shards.at(-1)],
    ] as const) {
      const place = `WITH (shard = ${String(shard?.shard_id)})`;
      await rowsAt(transfers.address, `CREATE TABLE ${ledger} (id text PRIMARY KEY) ${place}`);
      await rowsAt(transfers.address, `CREATE TABLE ${balances} (id int PRIMARY KEY, balance int) ${place}`);
      await rowsAt(
        transfers.address,
        `INSERT INTO ${balances} SELECT generate_series(1, ${String(accounts)}), 0`,
      );
    }
    return transfers;
  }

  get address(): HostPort {
    const [first] = this.#addresses;
    if (first === undefined) throw new Error('the cluster has no compute node');
    return first;
  }

  /** Writes before, during and after `work`. Then checks that every acknowledged transfer is there, and none in part. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    this.#goesOn = true;
    this.#writers = Promise.all(this.#addresses.map((at) => this.#write(at)));
    let result: T;
    try {
      await this.#untilAllWrite();
      result = await work();
      await this.#untilAllWrite();
    } finally {
      this.#goesOn = false;
      await this.#writers;
    }
    await expect.poll(() => this.#audit(), patient).toEqual({ lost: [], isWhole: true });
    return result;
  }

  async #untilAllWrite(): Promise<void> {
    this.#counts.clear();
    const fewest = (): number => Math.min(...this.#addresses.map((at) => this.#counts.get(at) ?? 0));
    await expect.poll(fewest, patient).toBeGreaterThan(5);
  }

  async #audit(): Promise<{ readonly lost: readonly string[]; readonly isWhole: boolean }> {
    const [{ sent, received, paid, got } = {}] = await contentAt(this.address);
    const present = new Set<unknown>(Array.isArray(sent) ? sent : []);
    return {
      lost: this.acknowledged.filter((id) => !present.has(id)),
      isWhole: String(sent) === String(received) && paid === -present.size && got === present.size,
    };
  }

  async #write(at: HostPort): Promise<void> {
    const pool = poolAt(at);
    while (this.#goesOn) {
      const id = randomUUID();
      const account = String(1 + (this.acknowledged.length % accounts));
      try {
        await pool.query(
          `UPDATE payers SET balance = balance - 1 WHERE id = ${account}; INSERT INTO sent VALUES ('${id}');
           UPDATE payees SET balance = balance + 1 WHERE id = ${account}; INSERT INTO received VALUES ('${id}')`,
        );
        this.acknowledged.push(id);
        this.#counts.set(at, (this.#counts.get(at) ?? 0) + 1);
      } catch (error) {
        this.failures.push(String(error));
      }
      await sleep(30);
    }
    await pool.end();
  }
}
