/**
 * Work whose time grows with the data ends after a time without progress. Progress travels against the direction of an abort: work
 * reports it with the signal that it has got, and the owners of this signal and of its parents begin their deadlines again.
 */

/** In ms, without progress. Some phases show none, such as flushing a large file, and agents of earlier versions report less. */
export const stalledMs = 6 * 3_600_000;

const listeners = new WeakMap<AbortSignal, () => void>();
const moments = new WeakMap<AbortSignal, number>();

/** For the owner of the signal, which has only one listener. */
export function onProgress(signal: AbortSignal, listener: () => void): void {
  listeners.set(signal, listener);
}

export function reportProgress(signal: AbortSignal): void {
  // Long-lived signals have no listener. The progress of one of their users must not extend the waits of the others.
  if (signal.aborted || !listeners.has(signal)) return;
  moments.set(signal, performance.now());
  listeners.get(signal)?.();
}

/** The last progress, by the clock of `performance.now`; 0 if there was none. */
export const progressAt = (signal: AbortSignal): number => moments.get(signal) ?? 0;

/** The returned function takes a position, and reports progress if it differs from the one before. */
export function trackProgress(signal: AbortSignal): (position: number | string) => void {
  let last: number | string | undefined;
  return (position) => {
    if (last !== undefined && position !== last) reportProgress(signal);
    last = position;
  };
}
