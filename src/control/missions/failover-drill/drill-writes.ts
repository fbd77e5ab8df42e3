import { linkedSignal } from '../../../base/core/abort.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { pause, until } from '../../../base/core/timing.ts';
import { withPostgres } from '../../../base/engines/postgres/connection.ts';
import { numberOf, type SqlAddress, type SqlSession } from '../../../base/engines/sql.ts';

const pauseMs = 5;
const statementMs = 5000;

interface Acknowledged {
  readonly id: number;
  /** In ms, by the monotonic clock. */
  readonly at: number;
}

/** In ms; the longest time without a write, of those that ended after `since`. */
export function longestGap(writes: readonly Acknowledged[], since: number): number {
  const gaps = writes.map(({ at }, index) => (at < since ? 0 : at - (writes[index - 1]?.at ?? at)));
  return Math.round(Math.max(0, ...gaps));
}

export async function missingRows(
  session: SqlSession,
  table: string,
  ids: readonly number[],
): Promise<readonly number[]> {
  const rows = await session.query(`SELECT id FROM ${table}`);
  const present = new Set(rows.map((row) => numberOf(row, 'id')));
  return ids.filter((id) => !present.has(id));
}

/** An application that writes one row after the other, each in its own transaction. */
export class DrillWrites {
  readonly #address: SqlAddress;
  readonly #table: string;
  readonly #acknowledged: Acknowledged[] = [];
  readonly #afterFailureMs: number;
  #next: number;
  #failure: string | null = null;

  /** @param table quoted name of a table with the one column `id` */
  constructor(address: SqlAddress, table: string, { firstId = 1, afterFailureMs = pauseMs } = {}) {
    this.#address = address;
    this.#table = table;
    this.#next = firstId;
    this.#afterFailureMs = afterFailureMs;
  }

  get failure(): string {
    return this.#failure ?? 'no write has failed';
  }

  /** Whether a write has succeeded or failed. */
  get hasTried(): boolean {
    return this.#failure !== null || this.#acknowledged.length > 0;
  }

  get acknowledged(): readonly Acknowledged[] {
    return this.#acknowledged;
  }

  /** Writes while `work` runs. Failed writes are not repeated, like those of a simple application. */
  async during<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const over = linkedSignal(signal);
    const writing = this.#write(over.signal);
    try {
      return await work();
    } finally {
      over.abort(new Error('the drill is over'));
      await writing;
      over.release();
    }
  }

  /** Waits for this number of writes after a time. */
  async expect(
    count: number,
    since: number,
    options: { signal: AbortSignal; deadlineMs: number },
  ): Promise<void> {
    await until(options.signal, options.deadlineMs, 'writes to succeed', () => {
      const found = this.#acknowledged.filter(({ at }) => at > since).length;
      return Promise.resolve(found >= count || `${String(found)} have succeeded; ${this.failure}`);
    });
  }

  /** Acknowledged writes that are not there. */
  lost(session: SqlSession): Promise<readonly number[]> {
    return missingRows(
      session,
      this.#table,
      this.#acknowledged.map(({ id }) => id),
    );
  }

  async #write(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await withPostgres(this.#address, signal, (session) => this.#writeIn(session, signal));
      } catch (error) {
        this.#failure = errorText(error);
        await pause(this.#afterFailureMs, signal);
      }
    }
  }

  async #writeIn(session: SqlSession, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const id = this.#next;
      this.#next += 1;
      await session.execute(`INSERT INTO ${this.#table} VALUES ($1)`, [id], { timeoutMs: statementMs });
      this.#acknowledged.push({ id, at: performance.now() });
      await pause(pauseMs, signal);
    }
  }
}
