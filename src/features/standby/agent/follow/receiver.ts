import { statfs } from 'node:fs/promises';
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import { doubledDelayMs, sleep } from '../../../../base/core/timing.ts';
import type { Bell } from '../../../../base/system/bell.ts';
import type { Clocks, RemoteClock } from '../../core/follow/clocks.ts';
import type { PrimarySite } from './primary-site.ts';
import type { Spool } from './spool.ts';

export interface Reception {
  readonly spool: Spool;
  /** On the disk of the spool. */
  readonly directory: string;
  readonly site: PrimarySite;
  readonly clocks: Clocks;
  readonly clock: RemoteClock;
  /** Rings when the spool has more. */
  readonly arrived: Bell;
}

const again = { firstDelayMs: 50, maximumDelayMs: 1000 };
/** In ms; a receiver asks this often even if the primary cluster's manager is silent. */
export const slowCycleMs = 500;
const diskCheckMs = 250;

/** In bytes; databases may use the same disk. Below the reserve, a spool takes only what the rounds need next. */
const reserveOf = (total: number): number => Math.min(Math.max(total / 10, 1024 ** 3), 20 * 1024 ** 3);
const leastFree = 128 * 1024 ** 2;
const smallSpool = 64 * 1024 ** 2;

/** Brings one log into its spool, through all faults of the primary cluster and of the network. */
export abstract class Receiver {
  protected readonly reception: Reception;
  protected problemNow: string | null = null;
  #failures = 0;
  #hasRoomUntil = 0;

  constructor(reception: Reception) {
    this.reception = reception;
  }

  /** Why nothing arrives. */
  get problem(): string | null {
    return this.problemNow;
  }

  /** Ends only by the signal, or with an error of the disk. */
  async run(signal: AbortSignal): Promise<never> {
    const { spool, arrived } = this.reception;
    for (;;) {
      try {
        await this.receive(signal);
      } catch (error) {
        if (spool.hasFailed) throw error;
        if (!signal.aborted) this.problemNow = errorText(error);
      }
      await spool.flush();
      arrived.ring();
      this.#failures += 1;
      await sleep(doubledDelayMs(again, this.#failures), signal);
    }
  }

  protected abstract receive(signal: AbortSignal): Promise<void>;

  protected noteSuccess(): void {
    this.#failures = 0;
    this.problemNow = null;
  }

  /** Writes what was added to the spool, and waits until the disk has room for more. */
  protected async flush(signal: AbortSignal): Promise<void> {
    const { spool, arrived, directory } = this.reception;
    await spool.flush();
    arrived.ring();
    while (performance.now() >= this.#hasRoomUntil) {
      const { bsize, bavail, blocks } = await statfs(directory);
      const free = bsize * bavail;
      if (free >= (spool.bytes < smallSpool ? leastFree : reserveOf(bsize * blocks)))
        this.#hasRoomUntil = performance.now() + diskCheckMs;
      else if (free >= leastFree && spool.isScanned) return;
      else {
        // Usually the scan is only some milliseconds behind.
        await sleep(again.firstDelayMs, signal);
        if (free < leastFree || !spool.isScanned)
          this.problemNow = `the disk of ${directory} is nearly full, so changes wait in the logs of the primary cluster`;
      }
    }
  }
}
