import { pause } from '../core/timing.ts';

export interface PeriodicWork {
  /**
   * In ms, from the end of one run to the start of the next. So runs never overlap. A function gets the duration of the last
   * run.
   */
  readonly intervalMs: number | ((tookMs: number) => number);
  /** In ms, before the first run. Default: one interval. */
  readonly firstMs?: number;
  /** The signal is aborted by `stop`. */
  readonly work: (signal: AbortSignal) => Promise<void>;
  /** Gets each error of `work`, except those after `stop`. Without it, `work` must handle all its errors. */
  readonly failed?: (error: unknown) => void;
}

export interface Periodic {
  /** Aborts a run that has begun, and waits for its end. */
  stop(): Promise<void>;
}

/** Repeats work until it is stopped. For checks of many objects, each at its own pace, there is `WatchLoop`. */
export function startPeriodic({ intervalMs, firstMs, work, failed }: PeriodicWork): Periodic {
  const after = typeof intervalMs === 'number' ? () => intervalMs : intervalMs;
  const stopped = new AbortController();
  const { signal } = stopped;
  const run = async (): Promise<void> => {
    if (firstMs !== 0) await pause(firstMs ?? after(0), signal);
    while (!signal.aborted) {
      const began = performance.now();
      try {
        await work(signal);
      } catch (error) {
        if (signal.aborted) return;
        if (failed === undefined) throw error;
        failed(error);
      }
      await pause(after(performance.now() - began), signal);
    }
  };
  const running = run();
  return {
    stop() {
      stopped.abort(new Error('the periodic work was stopped'));
      return running;
    },
  };
}
