import { readFileSync } from 'node:fs';

/** Path of a file with the difference in ms between the clock of this process and the real one. */
export const clockVariable = 'KLUSTER_TEST_CLOCK';

/**
 * Lets tests change the clock of one process. `Date` is shifted by the number in the file, which is read now
 * and at each SIGUSR2. The monotonic clock and timers do not change, as on a real machine.
 */
export function obeyClock(environment: NodeJS.ProcessEnv): void {
  const file = environment[clockVariable];
  if (file === undefined) return;
  const Original = Date;
  const present = Original.now.bind(Original);
  let ahead = 0;
  const read = (): void => {
    ahead = Number(readFileSync(file, 'utf8'));
  };
  class SteppedDate extends Original {
    constructor(...parts: readonly [] | readonly [string | number | Date]) {
      super(parts.length === 0 ? present() + ahead : parts[0]);
    }

    /** Modules have made dates before this class replaced the original. */
    static override [Symbol.hasInstance](value: unknown): boolean {
      return value instanceof Original;
    }

    static override now(): number {
      return present() + ahead;
    }
  }
  read();
  process.on('SIGUSR2', read);
  Object.defineProperty(globalThis, 'Date', { value: SteppedDate });
}
