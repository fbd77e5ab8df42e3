import { isDeadlineError, unlessStalled, whileWatching } from '../core/abort.ts';
import { reportProgress, trackProgress } from '../core/progress.ts';
import { bounded, type Bounds } from './bounded.ts';

/** In ms. A limit of this length is for a statement whose time grows with the data, and counts only while it does not work. */
const longMs = 3_600_000;
const lookMs = 60_000;

/** In ms; the longest time of a timer. As a limit, it is for statements whose callers watch the progress themselves. */
export const longestStatementMs = 24 * 86_400_000;

interface StatementBounds extends Bounds {
  /** Asks the server in another session. The answer changes while the statement works; null: it waits, or is gone. */
  readonly readWork: (signal: AbortSignal) => Promise<string | null>;
}

/** Like `bounded`. A long statement also reports its progress, and its end. */
export function boundedStatement<T>(bounds: StatementBounds, run: () => Promise<T>): Promise<T> {
  const isWatched = bounds.milliseconds >= longMs && bounds.milliseconds < longestStatementMs;
  return isWatched ? watched(bounds, run) : bounded(bounds, run);
}

async function watched<T>(bounds: StatementBounds, run: () => Promise<T>): Promise<T> {
  try {
    const result = await unlessStalled(bounds.milliseconds, bounds.signal, (signal) => {
      const reached = trackProgress(signal);
      const look = async (watching: AbortSignal): Promise<void> => {
        // A server that does not answer shows no progress.
        const work = await bounds.readWork(watching).catch(() => null);
        if (work !== null) reached(work);
      };
      return whileWatching({ signal, everyMs: lookMs, look }, () =>
        bounded({ ...bounds, signal, milliseconds: longestStatementMs }, run),
      );
    });
    reportProgress(bounds.signal);
    return result;
  } catch (error) {
    bounds.signal.throwIfAborted();
    throw isDeadlineError(error) ? bounds.deadlineError() : error;
  }
}
