import { KlusterError } from './errors/kluster-error.ts';
import { progressAt } from './progress.ts';

/**
 * Calls `act` once when the signal is aborted, or at once if it is already. The returned function removes the
 * listener.
 */
export function whenAborted(signal: AbortSignal, act: () => void): () => void {
  if (signal.aborted) act();
  else signal.addEventListener('abort', act, { once: true });
  return () => signal.removeEventListener('abort', act);
}

/** Waits. Rejects with the reason of the signal if it is aborted. */
export async function sleep(milliseconds: number, signal: AbortSignal): Promise<void> {
  await pause(milliseconds, signal);
  signal.throwIfAborted();
}

/** Waits. Returns early, without an error, if the signal is aborted. */
export function pause(milliseconds: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => {
      stopListening?.();
      resolve();
    }, milliseconds);
    const stopListening =
      signal &&
      whenAborted(signal, () => {
        clearTimeout(timer);
        resolve();
      });
  });
}

/** The result of the work; `late` if it takes longer. The work itself continues. See also `withDeadline`. */
export async function within<T>(milliseconds: number, work: Promise<T>): Promise<T | 'late'> {
  const over = new AbortController();
  const late = pause(milliseconds, over.signal).then((): 'late' => 'late');
  try {
    return await Promise.race([work, late]);
  } finally {
    over.abort();
  }
}

export interface Doubling {
  readonly firstDelayMs: number;
  readonly maximumDelayMs: number;
}

/** In ms; delay after this number of failures in a row. */
export function doubledDelayMs({ firstDelayMs, maximumDelayMs }: Doubling, failures: number): number {
  return Math.min(maximumDelayMs, firstDelayMs * 2 ** Math.min(failures - 1, 30));
}

const pollMs = 50;

/**
 * Repeats `check` until it returns true. Other results are texts for the error. Throws step_deadline after
 * `deadlineMs` without progress of the work that has this signal, and stops at once if the signal is aborted.
 */
export async function until(
  signal: AbortSignal,
  deadlineMs: number,
  goal: string,
  check: () => Promise<true | string>,
): Promise<void> {
  const begun = performance.now();
  for (;;) {
    const progress = await check();
    if (progress === true) return;
    if (performance.now() >= Math.max(begun, progressAt(signal)) + deadlineMs) {
      throw new KlusterError(
        'step_deadline',
        `waited ${String(Math.round(deadlineMs / 1000))} s for ${goal}: ${progress}`,
      );
    }
    await sleep(pollMs, signal);
  }
}
