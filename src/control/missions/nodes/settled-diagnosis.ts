import type { ShardId } from '../../../base/core/ids.ts';
import { sleep } from '../../../base/core/timing.ts';
import type { Services, ShardDiagnosis } from '../../jobs/services.ts';

/** In ms; a short pause of a busy server ends within this time. */
const patienceMs = 10_000;
const pollMs = 100;

/**
 * Waits up to 10 seconds until the health checks find a shard healthy, so that a single missed check, or a first
 * check that has not run yet, does not count.
 * @returns the last diagnosis; null if the shard was still not checked
 */
export async function settledDiagnosis(
  { shards }: Services,
  shard: ShardId,
  signal: AbortSignal,
): Promise<ShardDiagnosis | null> {
  const deadline = performance.now() + patienceMs;
  for (;;) {
    const diagnosis = shards.lastDiagnosis(shard);
    if (diagnosis?.state === 'healthy' || performance.now() >= deadline) return diagnosis;
    await sleep(pollMs, signal);
  }
}
