import { doubledDelayMs } from '../../../base/core/timing.ts';

/** More silent machines than this share are more likely a fault of the network, or of a rack that will be back. */
const largestShare = 0.25;
const pauses = { firstDelayMs: 30_000, maximumDelayMs: 600_000 };
/** Each failed job is an alarm. */
const pausesAfterFailure = { ...pauses, maximumDelayMs: 7_200_000 };

interface Silence {
  readonly since: number;
  readonly wasTried: boolean;
  /** Since the last machine has joined. */
  readonly attempts: number;
  readonly nextAt: number;
}

/** Decides which machine is replaced next. Times are in ms of a monotonic clock. */
export class DeadMachines {
  #silences = new Map<string, Silence>();
  #machines = 0;
  #areMany = false;

  /**
   * @param silent the machines with servers or a manager whose agents do not answer
   * @param machines the number of these and of all that answer
   */
  see(silent: readonly string[], machines: number, now: number): void {
    // One that is known to be dead for long says nothing about the network.
    const isOld = (hostaddr: string): boolean => this.#silences.get(hostaddr)?.wasTried === true;
    this.#areMany =
      silent.filter((hostaddr) => !isOld(hostaddr)).length > Math.max(1, machines * largestShare);
    // After a larger outage each machine gets its full time to come back.
    const known = this.#areMany ? silent.filter((hostaddr) => isOld(hostaddr)) : silent;
    // A further machine may have the room that was missing.
    const isLarger = machines > this.#machines;
    this.#machines = machines;
    this.#silences = new Map(
      known.map((hostaddr) => {
        const silence = this.#silences.get(hostaddr) ?? {
          since: now,
          wasTried: false,
          attempts: 0,
          nextAt: now,
        };
        return [hostaddr, isLarger ? { ...silence, attempts: 0, nextAt: now } : silence];
      }),
    );
  }

  /** The machine that has been dead for the longest time, of those that are due. */
  next(afterMs: number, now: number): string | undefined {
    if (this.#areMany) return undefined;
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
  tried(hostaddr: string, now: number, hasFailed = false): void {
    const silence = this.#silences.get(hostaddr);
    if (silence === undefined) return;
    const attempts = silence.attempts + 1;
    this.#silences.set(hostaddr, {
      ...silence,
      wasTried: true,
      attempts,
      nextAt: now + doubledDelayMs(hasFailed ? pausesAfterFailure : pauses, attempts),
    });
  }
}
