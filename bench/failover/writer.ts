import { setTimeout as sleep } from 'node:timers/promises';

/** How a client writes a row; it opens a connection if necessary. */
export interface WriteTarget {
  /**
   * Returns when the row was acknowledged. A row that has missed its deadline must not be acknowledged later.
   */
  write(id: number): Promise<void>;
  close(): Promise<void>;
}

const defaultPauseMs = 5;
const lookMs = 20;

/** Writes numbered rows in sequence, by default one every 5 ms, and records the time of each acknowledgement. */
export class Writer {
  readonly acknowledged: number[] = [];
  /** Number of failed writes. */
  failed = 0;
  readonly #target: WriteTarget;
  readonly #times: number[] = [];
  #next: number;
  #begunOfLast = Number.NEGATIVE_INFINITY;
  #stopped = false;
  readonly #running: Promise<void>;

  /** Row numbers start at `first`. */
  constructor(target: WriteTarget, first: number, pauseMs = defaultPauseMs) {
    this.#target = target;
    this.#next = first;
    this.#running = this.#run(pauseMs);
  }

  /** Resolves when a write was acknowledged that started after this call; rejects after `milliseconds`. */
  async untilWritten(milliseconds: number): Promise<void> {
    const since = performance.now();
    while (this.#begunOfLast <= since) {
      if (performance.now() > since + milliseconds) {
        throw new Error(`nothing was acknowledged within ${String(milliseconds)} ms`);
      }
      await sleep(lookMs);
    }
  }

  /** In ms; the longest time between two successive acknowledgements that ended after `from`. */
  longestGapMs(from: number): number {
    return Math.max(0, ...this.gapsMs(from));
  }

  /** In ms; the times between two successive acknowledgements of which the later one is in this period. */
  gapsMs(from: number, to = Infinity): readonly number[] {
    return this.#times.flatMap((at, index) => {
      const before = this.#times[index - 1];
      return before === undefined || at < from || at > to ? [] : [at - before];
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
    await this.#target.close();
  }

  async #run(pauseMs: number): Promise<void> {
    while (!this.#stopped) {
      const id = this.#next++;
      const begun = performance.now();
      const done = await this.#target.write(id).then(
        () => true,
        () => false,
      );
      if (done) this.#acknowledge(id, begun);
      else this.failed += 1;
      await sleep(pauseMs);
    }
  }

  #acknowledge(id: number, begun: number): void {
    this.acknowledged.push(id);
    this.#times.push(performance.now());
    this.#begunOfLast = begun;
  }
}
