import { whenAborted } from '../core/timing.ts';

export interface Bounds {
  readonly signal: AbortSignal;
  readonly milliseconds: number;
  /** Stops the work, at the deadline or when the signal is aborted. */
  readonly interrupt: () => void;
  readonly deadlineError: () => Error;
}

/** In ms; a timer that is later than this shows that this process was suspended. */
const stallMs = 100;

/**
 * Waits for `run` until the deadline or the signal. Rejects with the reason of the signal, so the caller
 * recognizes its own abort, or with `deadlineError`. If this process was suspended at the deadline, the lost
 * time is added once.
 */
export function bounded<T>(bounds: Bounds, run: () => Promise<T>): Promise<T> {
  const { signal, milliseconds, interrupt } = bounds;
  signal.throwIfAborted();
  return new Promise<T>((resolve, reject) => {
    const stop = (reason: unknown): void => {
      // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- the caller's own abort reason, whatever it is
      reject(reason);
      interrupt();
    };
    const start = performance.now();
    const onTime = (): void => {
      // The answer may have arrived already while this process was suspended.
      const lateMs = performance.now() - start - milliseconds;
      if (lateMs < stallMs) stop(bounds.deadlineError());
      else timer = setTimeout(() => stop(bounds.deadlineError()), Math.min(lateMs, milliseconds));
    };
    let timer = setTimeout(onTime, milliseconds);
    const stopListening = whenAborted(signal, () => stop(signal.reason));
    run()
      .then(resolve, reject)
      .finally(() => {
        clearTimeout(timer);
        stopListening();
      });
  });
}
