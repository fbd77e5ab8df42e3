import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';

/** In ms. Between two writes of a session, and how long they go on before and after a statement. */
const pauseMs = 5;
const marginMs = 200;

export interface Disturbance {
  /** In ms: of the statement, and of the slowest write. */
  readonly time: number;
  readonly wait: number;
}

/** Sessions that insert rows into `item` and count up `n` in old rows, in turns. */
export class Writers {
  readonly #sessions: readonly Client[];
  readonly #rows: number;
  #lastId: number;
  #inserted = 0;
  #updated = 0;
  #failed = 0;

  /** @param rows the table has the ids from 1 to this number */
  constructor(sessions: readonly Client[], rows: number) {
    this.#sessions = sessions;
    this.#rows = rows;
    this.#lastId = rows;
  }

  /** Writes that have got an error. */
  get failed(): number {
    return this.#failed;
  }

  async during(work: () => Promise<unknown>): Promise<Disturbance> {
    const end = new AbortController();
    const waits = Promise.all(this.#sessions.map((session) => this.#write(session, end.signal)));
    try {
      await sleep(marginMs);
      const begun = performance.now();
      await work();
      const time = performance.now() - begun;
      await sleep(marginMs);
      end.abort();
      return { time, wait: Math.max(...(await waits)) };
    } finally {
      end.abort();
      await waits;
    }
  }

  /** Acknowledged writes that the table lacks. */
  async lost(session: Client): Promise<number> {
    const { rows } = await session.query<{ count: string; sum: string }>('SELECT count(*), sum(n) FROM item');
    const missingRows = this.#rows + this.#inserted - Number(rows[0]?.count);
    return Math.max(missingRows, 0) + Math.max(this.#updated - Number(rows[0]?.sum), 0);
  }

  /** @returns the longest wait */
  async #write(session: Client, end: AbortSignal): Promise<number> {
    let longest = 0;
    for (let turn = 0; !end.aborted; turn += 1) {
      const begun = performance.now();
      try {
        await (turn % 2 === 0 ? this.#insert(session) : this.#update(session));
      } catch (error) {
        console.error(`a write has failed: ${String(error)}`);
        this.#failed += 1;
      }
      longest = Math.max(longest, performance.now() - begun);
      await sleep(pauseMs);
    }
    return longest;
  }

  async #insert(session: Client): Promise<void> {
    this.#lastId += 1;
    await session.query("INSERT INTO item (id, n, kind, amount, code) VALUES ($1, 0, 1, 1, '1')", [
      this.#lastId,
    ]);
    this.#inserted += 1;
  }

  async #update(session: Client): Promise<void> {
    const { rowCount } = await session.query('UPDATE item SET n = n + 1 WHERE id = $1', [
      1 + randomInt(this.#rows),
    ]);
    this.#updated += rowCount ?? 0;
  }
}
