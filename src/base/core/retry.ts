import { doubledDelayMs, sleep, type Doubling } from './timing.ts';

export interface Retries extends Doubling {
  /** Ends the wait between attempts. */
  readonly signal: AbortSignal;
  /** Default: no limit. */
  readonly attempts?: number;
  /** By `performance.now()`; a later failure is the last. It is asked each time, so progress can move it. */
  readonly deadline?: () => number;
  /** For callers that could collide again: the upper half of each delay is random. */
  readonly jitter?: true;
  /** `base/engines/faults.ts` has the lists of errors. */
  readonly when: (error: unknown, failures: number) => boolean;
  readonly beforeWait?: (error: unknown, delayMs: number) => void | Promise<void>;
}

export const fixedDelay = (ms: number): Doubling => ({ firstDelayMs: ms, maximumDelayMs: ms });

/**
 * Repeats an attempt that has failed. Rejects with the last error, or with the reason of the signal in place of a further attempt.
 * @param attempt gets its number, from 1
 */
export async function retry<T>(retries: Retries, attempt: (number: number) => Promise<T>): Promise<T> {
  const { signal, attempts = Infinity } = retries;
  for (let number = 1; ; number += 1) {
    try {
      return await attempt(number);
    } catch (error) {
      const isLast = number >= attempts || performance.now() >= (retries.deadline?.() ?? Infinity);
      if (isLast || !retries.when(error, number)) throw error;
      signal.throwIfAborted();
      const delayMs = retries.jitter
        ? retryDelayMs(retries, number, Math.random)
        : doubledDelayMs(retries, number);
      await retries.beforeWait?.(error, delayMs);
      await sleep(delayMs, signal);
    }
  }
}

/**
 * Delay in ms after failed attempt `attempt` (1, 2, …). It doubles up to the maximum; its upper half is
 * random.
 */
export function retryDelayMs(policy: Doubling, attempt: number, random: () => number): number {
  return doubledDelayMs(policy, attempt) * (0.5 + random() / 2);
}
