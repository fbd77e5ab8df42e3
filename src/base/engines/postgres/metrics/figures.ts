import type { PostgresFigure } from '../../../core/figures.ts';
import { extreme, observations, total, type FigureSource, type FigureSources } from '../../figure-meter.ts';
import { durationMetric, errorMetric } from './statements.ts';

const rate = (column: string): FigureSource => ({ as: 'rate', look: total(`pg_stat_database_${column}`) });
const value = (name: string, ...states: readonly string[]): FigureSource => ({
  as: 'value',
  look: states.length === 0 ? total(name) : total(name, 'state', ...states),
});
const sessions = 'pg_stat_activity_count';

/** The figures of a compute node, calculated from its metrics. */
export const postgresFigureSources: FigureSources<PostgresFigure> = {
  transactions: rate('xact_commit'),
  rollbacks: rate('xact_rollback'),
  sessions: value(sessions),
  running: value(sessions, 'active'),
  idle_in_transaction: value(sessions, 'idle in transaction', 'idle in transaction (aborted)'),
  waiting: value('kluster_compute_waiting_sessions'),
  prepared: value('kluster_compute_prepared_transactions'),
  oldest_transaction: {
    as: 'value',
    // Without open transactions there is no sample.
    look: (metrics) => extreme('max', 'pg_stat_activity_max_tx_duration')(metrics) ?? 0,
  },
  deadlocks: rate('deadlocks'),
  temporary: rate('temp_bytes'),
  statements: { as: 'rate', look: observations(durationMetric) },
  errors: { as: 'rate', look: total(errorMetric) },
  error_rate: { as: 'share', part: total(errorMetric), whole: observations(durationMetric) },
  latency_p50: { as: 'percentile', histogram: durationMetric, part: 0.5 },
  latency_p99: { as: 'percentile', histogram: durationMetric, part: 0.99 },
};
