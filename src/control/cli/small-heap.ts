import { setFlagsFromString } from 'node:v8';

const lookMs = 5000;
/** Shares of the time in which the event loop works. Between the two, nothing changes. */
const busyShare = 0.5;
const idleShare = 0.1;

const smallHeap = ['--semi-space-growth-factor=1', '--heap-growing-percent=20'];
/** The defaults of V8. */
const fastHeap = ['--semi-space-growth-factor=2', '--heap-growing-percent=0'];

function use(flags: readonly string[]): void {
  for (const flag of flags) setFlagsFromString(flag);
}

/**
 * Keeps the garbage of a server small, because the memory of its machine belongs to the databases. By default, any job
 * lets V8 take 30 MiB for young objects, and four times the size of the old ones.
 *
 * A small heap needs more collections, which a manager of thousands of nodes has no time for. So a busy server gets the
 * defaults. Options of the program `node` could not change in this way.
 */
export function keepHeapSmall(): void {
  use(smallHeap);
  let before = performance.eventLoopUtilization();
  setInterval(() => {
    const { utilization } = performance.eventLoopUtilization(before);
    before = performance.eventLoopUtilization();
    if (utilization > busyShare) use(fastHeap);
    else if (utilization < idleShare) use(smallHeap);
  }, lookMs).unref();
}
