import type { Part } from './parts.ts';

/** Starts the parts in their order: up to `workers` at once, and exclusive ones alone. Workers count from 1. */
export async function schedule(
  parts: readonly Part[],
  { workers, signal }: { readonly workers: number; readonly signal: AbortSignal },
  run: (part: Part, worker: number) => Promise<void>,
): Promise<void> {
  const running = new Map<number, Promise<void>>();
  for (const part of parts) {
    while (running.size >= (part.isExclusive ? 1 : workers)) await Promise.race(running.values());
    if (signal.aborted) break;
    let worker = 1;
    while (running.has(worker)) worker += 1;
    const ended = run(part, worker).finally(() => running.delete(worker));
    running.set(worker, ended);
    if (part.isExclusive) await ended;
  }
  await Promise.all(running.values());
}
