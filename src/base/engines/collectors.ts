import type { Metric } from '../core/metrics.ts';

/** One query to an engine, and the metrics from its answer. */
export interface Collector<Session> {
  readonly name: string;
  /** Whether figures that the agent records need it. They leave out the others, to save work. */
  readonly isRecorded?: boolean;
  collect(session: Session): Promise<readonly Metric[]>;
}

/** `recorded`: only the metrics for the figures that the agent records. */
export type MetricSelection = 'all' | 'recorded';

export function selectedCollectors<Session>(
  collectors: readonly Collector<Session>[],
  selection: MetricSelection,
): readonly Collector<Session>[] {
  return selection === 'all' ? collectors : collectors.filter(({ isRecorded }) => isRecorded === true);
}

/**
 * Runs the collectors in sequence. A failed one is left out, so that the others are still shown;
 * `successName` tells which ones failed. Throws if all fail.
 */
export async function collectMetrics<Session>(
  session: Session,
  collectors: readonly Collector<Session>[],
  successName: string,
): Promise<readonly Metric[]> {
  const metrics: Metric[] = [];
  const successes: { labels: { collector: string }; value: number }[] = [];
  const failures: unknown[] = [];
  for (const collector of collectors) {
    try {
      metrics.push(...(await collector.collect(session)));
      successes.push({ labels: { collector: collector.name }, value: 1 });
    } catch (error) {
      failures.push(error);
      successes.push({ labels: { collector: collector.name }, value: 0 });
    }
  }
  if (failures.length === collectors.length) throw failures[0];
  const help = '1 if the query succeeded, 0 if its metrics are missing';
  return [...metrics, { name: successName, help, type: 'gauge', samples: successes }];
}
