import { withDeadline } from '../../base/core/abort.ts';
import type { Metric } from '../../base/core/metrics.ts';
import type { Instance } from '../instances/instance.ts';

/**
 * The metrics from which figures are calculated. Null if the server does not answer in time; the heartbeat of
 * the instance reports the reason.
 */
export async function askMetrics(
  instance: Instance,
  deadlineMs: number,
  signal?: AbortSignal,
): Promise<readonly Metric[] | null> {
  const { exporter } = instance.engine;
  if (exporter === undefined || instance.view().state !== 'running') return null;
  try {
    return await withDeadline(deadlineMs, signal, (bounded) => exporter.read(bounded, 'recorded'));
  } catch {
    return null;
  }
}
