import { Pool } from 'pg';
import { errorText } from '../../src/base/core/errors/kluster-error.ts';
import type { HostPort } from '../../src/base/core/model.ts';
import type { WriteTarget } from '../failover/writer.ts';
import { login } from '../machine/joined-machines.ts';

/** In ms; how long an application waits for an answer. */
const patienceMs = 30_000;

/** An application with a pool of connections. Each write is a transaction. */
export class PoolTarget implements WriteTarget {
  /** How often each error has ended a write after its `BEGIN` was answered. */
  readonly aborts = new Map<string, number>();
  readonly #pool: Pool;

  constructor({ hostaddr: host, port }: HostPort) {
    const timeouts = { connectionTimeoutMillis: patienceMs, query_timeout: patienceMs };
    this.#pool = new Pool({ host, port, ...login, ...timeouts, max: 4 });
    // The pool drops connections that their servers have ended.
    this.#pool.on('error', () => undefined).on('connect', (client) => client.on('error', () => undefined));
  }

  async write(id: number): Promise<void> {
    const client = await this.#pool.connect();
    let hasBegun = false;
    try {
      await client.query('BEGIN');
      hasBegun = true;
      await client.query('INSERT INTO audit VALUES ($1)', [id]);
      await client.query('COMMIT');
      client.release();
    } catch (error) {
      client.release(true);
      const text = errorText(error).replaceAll(/\d+/g, 'N');
      if (hasBegun) this.aborts.set(text, (this.aborts.get(text) ?? 0) + 1);
      throw error;
    }
  }

  async rows(statement: string): Promise<readonly Record<string, unknown>[]> {
    return (await this.#pool.query<Record<string, unknown>>(statement)).rows;
  }

  /** Several writers share the pool, so `end` closes it. */
  close(): Promise<void> {
    return Promise.resolve();
  }

  end(): Promise<void> {
    return this.#pool.end();
  }
}
