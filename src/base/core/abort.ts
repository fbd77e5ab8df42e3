import { sharedAbort } from './shared-abort.ts';
import { whenAborted, sleep } from './timing.ts';
import { onProgress, reportProgress } from './progress.ts';

/**
 * A replacement for `AbortSignal.any` that passes progress on to the parents. The timer and the parents' listeners keep
 * the signal from the garbage collector until it is released.
 */
export interface LinkedSignal {
  readonly signal: AbortSignal;
  abort(reason: unknown): void;
  /** Removes the listeners from the parents. Call it when the work has ended. */
  release(): void;
}

/** A signal that is aborted together with any of its parents, with the same reason. */
export function linkedSignal(...parents: readonly AbortSignal[]): LinkedSignal {
  const controller = sharedAbort();
  onProgress(controller.signal, () => {
    for (const parent of parents) reportProgress(parent);
  });
  const links: (() => void)[] = [];
  const release = (): void => {
    for (const stopListening of links.splice(0)) stopListening();
  };
  for (const parent of parents) {
    links.push(
      whenAborted(parent, () => {
        release();
        controller.abort(parent.reason);
      }),
    );
  }
  return {
    signal: controller.signal,
    abort: (reason) => {
      controller.abort(reason);
    },
    release,
  };
}

/** Resolves when one of the signals is aborted. */
export function anyAborted(...signals: readonly AbortSignal[]): Promise<undefined> {
  const linked = linkedSignal(...signals);
  return new Promise((resolve) => {
    whenAborted(linked.signal, () => {
      linked.release();
      resolve(undefined);
    });
  });
}

/** Whether the error comes from a missed deadline of `withDeadline`. */
export function isDeadlineError(error: unknown): boolean {
  return error instanceof DOMException && error.name === 'TimeoutError';
}

/**
 * Runs work with a signal that is aborted after `milliseconds` or together with the parent. Work that ignores
 * its signal is abandoned.
 */
export function withDeadline<T>(
  milliseconds: number,
  parent: AbortSignal | undefined,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return limited({ milliseconds, parent, restarts: false }, run);
}

/** Like `withDeadline`, but the time begins again whenever the work reports progress. */
export function unlessStalled<T>(
  milliseconds: number,
  parent: AbortSignal | undefined,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return limited({ milliseconds, parent, restarts: true }, run);
}

interface Limit {
  readonly milliseconds: number;
  readonly parent: AbortSignal | undefined;
  readonly restarts: boolean;
}

async function limited<T>(
  { milliseconds, parent, restarts }: Limit,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const linked = parent === undefined ? linkedSignal() : linkedSignal(parent);
  const { signal } = linked;
  const expire = (): void => {
    const what = restarts ? 'no progress' : 'not done';
    linked.abort(new DOMException(`${what} within ${String(Math.round(milliseconds))} ms`, 'TimeoutError'));
  };
  let timer = setTimeout(expire, milliseconds);
  if (restarts)
    onProgress(signal, () => {
      clearTimeout(timer);
      timer = setTimeout(expire, milliseconds);
      if (parent !== undefined) reportProgress(parent);
    });
  let stopListening = (): void => undefined;
  const aborted = new Promise<never>((_resolve, reject) => {
    stopListening = whenAborted(signal, () => {
      reject(signal.reason instanceof Error ? signal.reason : new Error(String(signal.reason)));
    });
  });
  // Prevents an unhandled rejection if the signal was aborted before.
  aborted.catch(() => undefined);
  try {
    signal.throwIfAborted();
    return await Promise.race([run(signal), aborted]);
  } finally {
    clearTimeout(timer);
    if (restarts) onProgress(signal, () => undefined);
    stopListening();
    linked.release();
  }
}

/** Calls `look` regularly while the work runs. An error of `look` aborts the work. */
export async function whileWatching<T>(
  { signal, everyMs, look }: Watch,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const working = linkedSignal(signal);
  const watching = linkedSignal(signal);
  const watch = async (): Promise<never> => {
    for (;;) {
      await sleep(everyMs, watching.signal);
      await look(watching.signal);
    }
  };
  watch().catch((error: unknown) => {
    if (!watching.signal.aborted) working.abort(error);
  });
  try {
    return await work(working.signal);
  } catch (error) {
    working.signal.throwIfAborted();
    working.abort(error);
    throw error;
  } finally {
    watching.abort('the work has ended');
    watching.release();
    working.release();
  }
}

interface Watch {
  readonly signal: AbortSignal;
  readonly everyMs: number;
  readonly look: (signal: AbortSignal) => Promise<void> | void;
}
