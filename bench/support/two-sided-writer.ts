import { setTimeout as sleep } from 'node:timers/promises';
import { DatabaseError, type Client } from 'pg';
import { meanwhile } from '../backup/meanwhile.ts';

/** Inserts into the table `visit` on the side that accepts it. */
export class TwoSidedWriter {
  acknowledged = 0;
  #clients: readonly [Client, Client];
  #wroteAt = 0;
  #longestMs = 0;

  constructor(clients: readonly [Client, Client]) {
    this.#clients = clients;
  }

  /** The longest time between two commits while the job runs, and shortly after it. */
  async pauseOf(job: () => Promise<unknown>): Promise<number> {
    [this.#wroteAt, this.#longestMs] = [performance.now(), 0];
    await meanwhile(
      () => job().then(() => sleep(1000)),
      () => this.#write(),
    );
    return Math.max(this.#longestMs, performance.now() - this.#wroteAt);
  }

  async #write(): Promise<void> {
    const [client, other] = this.#clients;
    try {
      await client.query('INSERT INTO visit VALUES ($1)', [this.acknowledged]);
      this.acknowledged += 1;
      this.#longestMs = Math.max(this.#longestMs, performance.now() - this.#wroteAt);
      this.#wroteAt = performance.now();
    } catch (error) {
      if (!(error instanceof DatabaseError)) throw error;
      this.#clients = [other, client];
    }
    await sleep(5);
  }
}
