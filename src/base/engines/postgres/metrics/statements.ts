import { gauge, histogram, type Metric } from '../../../core/metrics.ts';
import type { Collector } from '../../collectors.ts';
import { numberOf, textOf, type SqlRow } from '../../sql.ts';

export type Ask = (text: string) => Promise<readonly SqlRow[]>;

export const durationMetric = 'kluster_statement_duration_seconds';
export const errorMetric = 'kluster_statement_errors_total';

/** Extensions before 1.6 have neither statistics nor sessions. This is no failure, and must not end the transaction. */
async function isOffered(ask: Ask): Promise<boolean> {
  const [row] = await ask("SELECT to_regprocedure('kluster.statement_totals()') IS NOT NULL AS found");
  return row?.['found'] === true;
}

const numbersOf = (row: SqlRow, column: string): readonly number[] =>
  textOf(row, column).split(',').map(Number);

/** A division would make labels such as 0.00030000000000000003. */
const seconds = (milliseconds: number): number => Number((milliseconds / 1000).toPrecision(12));

async function statementMetrics(ask: Ask): Promise<readonly Metric[]> {
  if (!(await isOffered(ask))) return [];
  const [row] = await ask(
    `SELECT errors, total_ms, array_to_string(bounds_ms, ',') AS bounds, array_to_string(counts, ',') AS counts
       FROM kluster.statement_totals()`,
  );
  if (row === undefined) return [];
  return [
    histogram(durationMetric, 'Durations of the statements of applications, with failed ones', {
      bounds: numbersOf(row, 'bounds').map(seconds),
      counts: numbersOf(row, 'counts'),
      sum: numberOf(row, 'total_ms') / 1000,
    }),
    {
      name: errorMetric,
      help: 'Statements of applications that failed',
      type: 'counter',
      samples: [{ value: numberOf(row, 'errors') }],
    },
  ];
}

async function lockWaitMetrics(ask: Ask): Promise<readonly Metric[]> {
  if (!(await isOffered(ask))) return [];
  // Only the shards know who waits for rows. They are asked only while a statement has run for some time.
  const long = await ask(
    `SELECT pid FROM pg_stat_activity
      WHERE state = 'active' AND backend_type = 'client backend' AND query_start < clock_timestamp() - interval '1 s'`,
  );
  const [row = { seconds: 0 }] =
    long.length === 0
      ? []
      : await ask(
          `SELECT GREATEST(max(extract(epoch FROM clock_timestamp() - wait_start)), 0) AS seconds
             FROM kluster.local_sessions()`,
        );
  const help =
    'How long the session of this node has waited that waits longest for a lock anywhere in the cluster';
  return [gauge('kluster_compute_longest_lock_wait_seconds', help, numberOf(row, 'seconds'))];
}

/** What the extension knows about statements and their waits. */
export const extensionCollectors: readonly Collector<Ask>[] = [
  { name: 'statements', isRecorded: true, collect: statementMetrics },
  { name: 'lock_waits', collect: lockWaitMetrics },
];
