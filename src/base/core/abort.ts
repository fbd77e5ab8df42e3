import { sharedAbort } from './shared-abort.ts';
import { whenAborted } from './timing.ts';

/**
 * A replacement for `AbortSignal.any`. In Node 20 a combined signal with a timeout can be garbage-collected
 * while a request still uses it, and then neither the deadline nor an abort arrives. Here the timer and the
 * parents' listeners keep the signal until it is released.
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
 * its signal is abandoned: fetch, for example, can lose the signal while it reads a response (Node 20).
 */
export async function withDeadline<T>(
  milliseconds: number,
  parent: AbortSignal | undefined,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const linked = parent === undefined ? linkedSignal() : linkedSignal(parent);
  const { signal } = linked;
  const timer = setTimeout(() => {
    linked.abort(new DOMException(`not done within ${String(milliseconds)} ms`, 'TimeoutError'));
  }, milliseconds);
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
    stopListening();
    linked.release();
  }
}
