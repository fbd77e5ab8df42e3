import type { Metric, MetricLabels } from '../../core/metrics.ts';
import { numberOf, textOf, type SqlRow } from '../sql.ts';

/** A column of a `SHOW` command, and its metric in pgbouncer_exporter. */
interface Column {
  readonly column: string;
  readonly name: string;
  readonly help: string;
  /** The column has microseconds, the metric seconds. */
  readonly isTime?: true;
}

const pools: readonly Column[] = [
  { column: 'cl_active', name: 'client_active_connections', help: 'Clients that do not wait' },
  { column: 'cl_waiting', name: 'client_waiting_connections', help: 'Clients that wait for a connection' },
  { column: 'sv_active', name: 'server_active_connections', help: 'Connections that a client uses' },
  { column: 'sv_idle', name: 'server_idle_connections', help: 'Connections that no client uses' },
  {
    column: 'maxwait',
    name: 'client_maxwait_seconds',
    help: 'How long the first client in the queue has waited',
  },
];

const stats: readonly Column[] = [
  { column: 'total_xact_count', name: 'sql_transactions_pooled_total', help: 'Transactions' },
  { column: 'total_query_count', name: 'queries_pooled_total', help: 'Statements' },
  {
    column: 'total_wait_time',
    name: 'client_wait_seconds_total',
    help: 'Time that clients have waited for a connection',
    isTime: true,
  },
  { column: 'total_received', name: 'received_bytes_total', help: 'Received from the network' },
  { column: 'total_sent', name: 'sent_bytes_total', help: 'Sent to the network' },
];

const metricsOf = (
  rows: readonly SqlRow[],
  columns: readonly Column[],
  common: {
    readonly prefix: string;
    readonly type: Metric['type'];
    readonly labels: (row: SqlRow) => MetricLabels;
  },
): readonly Metric[] =>
  columns.map(({ column, name, help, isTime }) => ({
    name: `${common.prefix}_${name}`,
    help,
    type: common.type,
    samples: rows.map((row) => ({
      labels: common.labels(row),
      value: numberOf(row, column) / (isTime === true ? 1_000_000 : 1),
    })),
  }));

/** `ask` runs a command of the admin console. */
export async function readPgbouncerMetrics(
  ask: (command: string) => Promise<readonly SqlRow[]>,
): Promise<readonly Metric[]> {
  const database = (row: SqlRow) => ({ database: textOf(row, 'database') });
  return [
    ...metricsOf(await ask('SHOW POOLS'), pools, {
      prefix: 'pgbouncer_pools',
      type: 'gauge',
      labels: (row) => ({ ...database(row), user: textOf(row, 'user') }),
    }),
    ...metricsOf(await ask('SHOW STATS'), stats, {
      prefix: 'pgbouncer_stats',
      type: 'counter',
      labels: database,
    }),
  ];
}
