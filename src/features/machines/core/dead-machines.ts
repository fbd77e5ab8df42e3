import { doubledDelayMs } from '../../../base/core/timing.ts';

/** More silent machines than this share are more likely a fault of the network, or of a rack that will be back. */
const largestShare = 0.25;
const pauses = { firstDelayMs: 30_000, maximumDelayMs: 600_000 };

interface Silence {
  readonly since: number;
  readonly attempts: number;
  readonly nextAt: number;
}

/** Decides which machine is replaced next. Times are in ms of a monotonic clock. */
export class DeadMachines {
  #silences = new Map<string, Silence>();
  #machines = 0;

  /**
   * @param silent the machines with servers whose agents do not answer
   * @param machines the number of these and of all that answer
   */
  see(silent: readonly string[], machines: number, now: number): void {
    // After a larger outage each machine gets its full time to come back.
    const known = silent.length > Math.max(1, machines * largestShare) ? [] : silent;
    // A further machine may have the room that was missing.
    const isLarger = machines > this.#machines;
    this.#machines = machines;
    this.#silences = new Map(
      known.map((hostaddr) => {
        const silence = this.#silences.get(hostaddr) ?? { since: now, attempts: 0, nextAt: now };
        return [hostaddr, isLarger ? { ...silence, attempts: 0, nextAt: now } : silence];
      }),
    );
  }

  /** The machine that has been dead for the longest time, of those that are due. */
  next(afterMs: number, now: number): string | undefined {
    const due = [...this.#silences].filter(
      ([, { since, nextAt }]) => now >= Math.max(since + afterMs, nextAt),
    );
    return due.toSorted(([, one], [, other]) => one.since - other.since)[0]?.[0];
  }

  /** A server of the machine has answered. */
  lives(hostaddr: string): void {
    this.#silences.delete(hostaddr);
  }

  /** If something is left on the machine, the next attempt comes after a pause. Other machines get their turn meanwhile. */
  tried(hostaddr: string, now: number): void {
    const silence = this.#silences.get(hostaddr);
    if (silence === undefined) return;
    const attempts = silence.attempts + 1;
    this.#silences.set(hostaddr, { ...silence, attempts, nextAt: now + doubledDelayMs(pauses, attempts) });
  }
}
