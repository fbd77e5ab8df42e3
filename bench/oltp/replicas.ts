import { setTimeout as sleep } from 'node:timers/promises';
import type { ProcessIdentity } from '../../src/base/system/process-identity.ts';
import { usageOf } from '../idle/process-usage.ts';

const pauseMs = 200;
const deadlineMs = 60_000;
/** An idle replica uses less of a core. */
const idleShare = 0.1;

/** Processor time of all the processes since their start. */
export async function cpuSeconds(processes: readonly ProcessIdentity[]): Promise<number> {
  const usages = await Promise.all(processes.map((process) => usageOf(process, [])));
  return usages.reduce((total, usage) => total + usage.cpuSeconds, 0);
}

/**
 * Waits until the replicas have applied the writes of a measurement, which would slow the next one.
 * @returns the seconds for which they were busy
 */
export async function untilApplied(replicas: readonly ProcessIdentity[]): Promise<number> {
  const end = performance.now() + deadlineMs;
  let busyMs = 0;
  let before = await cpuSeconds(replicas);
  while (performance.now() < end) {
    await sleep(pauseMs);
    const now = await cpuSeconds(replicas);
    if (now - before < (idleShare * replicas.length * pauseMs) / 1000) return busyMs / 1000;
    busyMs += pauseMs;
    before = now;
  }
  throw new Error(`the replicas were still busy after ${String(deadlineMs / 1000)} s`);
}
