import type { Client } from 'pg';
import type { Metric, MetricLabels } from '../../../core/metrics.ts';
import {
  collectMetrics,
  selectedCollectors,
  type Collector,
  type MetricSelection,
} from '../../collectors.ts';
import { numberOf, textOf, textOrNull, type SqlRow } from '../../sql.ts';
import { superuserSettings } from '../session-settings.ts';
import { settingMetrics, settingsStatement } from './settings.ts';
import { extensionCollectors, type Ask } from './statements.ts';

/** In ms; time limit for each query, enforced by the server. */
const statementMs = 2000;
/** From this version on, checkpoints have a separate view. */
const ownCheckpointerView = 170_000;

const databaseCounters = [
  'xact_commit',
  'xact_rollback',
  'blks_read',
  'blks_hit',
  'tup_returned',
  'tup_fetched',
  'tup_inserted',
  'tup_updated',
  'tup_deleted',
  'conflicts',
  'temp_files',
  'temp_bytes',
  'deadlocks',
  'blk_read_time',
  'blk_write_time',
] as const;

interface Question extends Pick<Collector<Ask>, 'isRecorded'> {
  /** Name of the corresponding collector in postgres_exporter. */
  readonly name: string;
  readonly text: string;
  readonly metrics: (rows: readonly SqlRow[]) => readonly Metric[];
}

const databaseLabels = (row: SqlRow): MetricLabels => ({
  datid: textOf(row, 'datid'),
  datname: textOf(row, 'datname'),
});

const databases: Question = {
  name: 'stat_database',
  isRecorded: true,
  text: `SELECT datid, datname, numbackends, ${databaseCounters.join(', ')} FROM pg_stat_database WHERE datname IS NOT NULL`,
  metrics: (rows) => [
    {
      name: 'pg_stat_database_numbackends',
      help: 'Sessions in the database',
      type: 'gauge',
      samples: rows.map((row) => ({ labels: databaseLabels(row), value: numberOf(row, 'numbackends') })),
    },
    ...databaseCounters.map((column): Metric => ({
      name: `pg_stat_database_${column}`,
      help: `Column ${column} of pg_stat_database`,
      type: 'counter',
      samples: rows.map((row) => ({ labels: databaseLabels(row), value: numberOf(row, column) })),
    })),
  ],
};

/** All numeric columns of a view with one row, as counters. */
function countersOf(view: string): Question {
  return {
    name: view.replace('pg_', ''),
    text: `SELECT * FROM ${view}`,
    metrics: ([row = {}]) =>
      Object.keys(row).flatMap((column): readonly Metric[] => {
        const value = Number(textOrNull(row, column) ?? Number.NaN);
        if (Number.isNaN(value)) return [];
        const help = `Column ${column} of ${view}`;
        return [{ name: `${view}_${column}_total`, help, type: 'counter', samples: [{ value }] }];
      }),
  };
}

function counted(name: string, help: string, labels: readonly string[]): Question['metrics'] {
  return (rows) => [
    {
      name,
      help,
      type: 'gauge',
      samples: rows.map((row) => ({
        labels: Object.fromEntries(labels.map((label) => [label, textOf(row, label)])),
        value: numberOf(row, 'value'),
      })),
    },
  ];
}

const questions: readonly Question[] = [
  databases,
  countersOf('pg_stat_bgwriter'),
  { name: 'settings', text: settingsStatement, metrics: settingMetrics },
  {
    name: 'stat_activity',
    isRecorded: true,
    text: `SELECT d.datname, s.state, count(a.pid) AS value
             FROM pg_database d
             CROSS JOIN (VALUES ('active'), ('idle'), ('idle in transaction'), ('idle in transaction (aborted)'),
                                ('fastpath function call'), ('disabled')) AS s (state)
             LEFT JOIN pg_stat_activity a ON a.datname = d.datname AND a.state = s.state AND a.pid <> pg_backend_pid()
            WHERE d.datallowconn GROUP BY d.datname, s.state`,
    metrics: counted('pg_stat_activity_count', 'Sessions by database and state', ['datname', 'state']),
  },
  {
    name: 'stat_activity_transactions',
    isRecorded: true,
    text: `SELECT datname, state, max(extract(epoch FROM clock_timestamp() - xact_start)) AS value
             FROM pg_stat_activity WHERE xact_start IS NOT NULL AND datname IS NOT NULL AND state IS NOT NULL
              AND pid <> pg_backend_pid() GROUP BY datname, state`,
    metrics: counted('pg_stat_activity_max_tx_duration', 'Seconds since the oldest open transaction began', [
      'datname',
      'state',
    ]),
  },
  {
    name: 'locks',
    text: `SELECT d.datname, lower(l.mode) AS mode, count(*) AS value FROM pg_locks l
             JOIN pg_database d ON d.oid = l.database GROUP BY d.datname, lower(l.mode)`,
    metrics: counted('pg_locks_count', 'Locks by database and mode', ['datname', 'mode']),
  },
  {
    name: 'database',
    text: 'SELECT datname, pg_database_size(oid) AS value FROM pg_database WHERE datallowconn',
    metrics: counted('pg_database_size_bytes', 'Disk space that the database takes on the compute node', [
      'datname',
    ]),
  },
  {
    name: 'postmaster',
    text: 'SELECT extract(epoch FROM pg_postmaster_start_time()) AS value',
    metrics: counted('pg_postmaster_start_time_seconds', 'When the server was started', []),
  },
  {
    name: 'static',
    text: `SELECT current_setting('server_version') AS short_version, version() AS version, 1 AS value`,
    metrics: counted('pg_static', 'Version of the server', ['short_version', 'version']),
  },
  {
    name: 'prepared_transactions',
    isRecorded: true,
    text: `SELECT count(*) AS value FROM pg_prepared_xacts`,
    metrics: counted('kluster_compute_prepared_transactions', 'Transactions that are prepared', []),
  },
  {
    name: 'waiting_sessions',
    isRecorded: true,
    text: `SELECT count(*) AS value FROM pg_stat_activity WHERE wait_event_type = 'Lock'`,
    metrics: counted('kluster_compute_waiting_sessions', 'Sessions that wait for a lock', []),
  },
];

const collectorOf = ({ name, isRecorded = false, text, metrics }: Question): Collector<Ask> => ({
  name,
  isRecorded,
  collect: async (ask) => metrics(await ask(text)),
});

export async function readPostgresMetrics(
  session: Client,
  selection: MetricSelection,
): Promise<readonly Metric[]> {
  const ask: Ask = async (text) => (await session.query<SqlRow>(text)).rows;
  // One transaction instead of one per query, because the number of transactions is recorded.
  if (selection === 'recorded') await ask('BEGIN READ ONLY');
  await ask(superuserSettings);
  // With the second setting, sizes are those on this server. A scrape must not depend on the shards, nor load them.
  await ask(`SET statement_timeout = ${String(statementMs)}; SET kluster.show_foreign_tables = on`);
  const [version = {}] = await ask("SELECT current_setting('server_version_num') AS number");
  const hasView = numberOf(version, 'number') >= ownCheckpointerView;
  const all = hasView ? [...questions, countersOf('pg_stat_checkpointer')] : questions;
  // Those of the extension come last: a failure ends the transaction of the recorded ones.
  const collectors = selectedCollectors([...all.map(collectorOf), ...extensionCollectors], selection);
  const metrics = await collectMetrics(ask, collectors, 'pg_scrape_collector_success');
  if (selection === 'recorded') await ask('COMMIT');
  return metrics;
}
