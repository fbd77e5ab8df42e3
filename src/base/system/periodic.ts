import { sharedAbort } from '../core/shared-abort.ts';
import { pause } from '../core/timing.ts';
import type { Bell } from './bell.ts';

/** In ms. Work that waits for a bell also runs after this time, because other programs can change things without a ring. */
export const fallbackMs = 60_000;

export interface PeriodicWork {
  /**
   * In ms, from the end of one run to the start of the next. So runs never overlap. A function gets the duration of the last
   * run.
   */
  readonly intervalMs: number | ((tookMs: number) => number);
  /** In ms, before the first run. Default: one interval. */
  readonly firstMs?: number;
  /** After the interval, the next run also waits until this has rung since the last one began, or for `fallbackMs`. */
  readonly wokenBy?: Bell;
  /** Whether the last run has left work, so that the next one needs no ring. A failed run always has. */
  readonly hasMore?: () => boolean;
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
export function startPeriodic({
  intervalMs,
  firstMs,
  wokenBy,
  hasMore,
  work,
  failed,
}: PeriodicWork): Periodic {
  const after = typeof intervalMs === 'number' ? () => intervalMs : intervalMs;
  const stopped = sharedAbort();
  const { signal } = stopped;
  const run = async (): Promise<void> => {
    if (firstMs !== 0) await pause(firstMs ?? after(0), signal);
    while (!signal.aborted) {
      const began = performance.now();
      const rings = wokenBy?.rings ?? 0;
      let isDone = false;
      try {
        await work(signal);
        isDone = hasMore?.() !== true;
      } catch (error) {
        if (signal.aborted) return;
        if (failed === undefined) throw error;
        failed(error);
      }
      await pause(after(performance.now() - began), signal);
      if (isDone) await wokenBy?.pause(rings, fallbackMs, signal);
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
