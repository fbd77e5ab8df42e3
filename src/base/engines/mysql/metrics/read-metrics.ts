import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { Metric } from '../../../core/metrics.ts';
import {
  collectMetrics,
  selectedCollectors,
  type Collector,
  type MetricSelection,
} from '../../collectors.ts';
import { numberOf, textOf, type SqlRow } from '../../sql.ts';
import { globalStatusMetrics, globalVariableMetrics, type NamedValue } from './global-status.ts';
import { channelStatement } from '../replication/replication-lag.ts';
import { groupMetrics, groupStatement, replicationMetrics } from './replication.ts';

/** In ms; time limit for each query, enforced by the server. */
const statementMs = 2000;

const threadStatement = `
  SELECT PROCESSLIST_COMMAND AS command, COALESCE(PROCESSLIST_STATE, '') AS state, COUNT(*) AS threads,
         SUM(PROCESSLIST_TIME) AS seconds
    FROM performance_schema.threads WHERE PROCESSLIST_ID <> CONNECTION_ID() AND PROCESSLIST_COMMAND IS NOT NULL
   GROUP BY command, state`;

const plainState = (text: string): string =>
  text === ''
    ? 'unknown'
    : text
        .toLowerCase()
        .replaceAll(/[;,:.()]/g, '')
        .replaceAll(/[ -]/g, '_');

function threadMetrics(rows: readonly SqlRow[]): readonly Metric[] {
  const labels = (row: SqlRow) => ({
    command: plainState(textOf(row, 'command')),
    state: plainState(textOf(row, 'state')),
  });
  const metric = (name: string, help: string, column: string): Metric => ({
    name,
    help,
    type: 'gauge',
    samples: rows.map((row) => ({ labels: labels(row), value: numberOf(row, column) })),
  });
  return [
    metric('mysql_info_schema_processlist_threads', 'Sessions by command and state', 'threads'),
    metric('mysql_info_schema_processlist_seconds', 'Total time of these sessions in this state', 'seconds'),
  ];
}

type Ask = (text: string) => Promise<readonly SqlRow[]>;

/** Not the tables of performance_schema, which lack the counters of statements (`Com_select`). */
const named = async (ask: Ask, what: 'STATUS' | 'VARIABLES'): Promise<readonly NamedValue[]> =>
  (await ask(`SHOW GLOBAL ${what}`)).map((row) => [textOf(row, 'Variable_name'), textOf(row, 'Value')]);

/**
 * Uses only SHOW GLOBAL and tables of performance_schema. Reading them takes no locks that block applications, and the
 * agent's account can read nothing else.
 */
const collectors: readonly Collector<Ask>[] = [
  {
    name: 'collect.global_status',
    isRecorded: true,
    collect: async (ask) => globalStatusMetrics(await named(ask, 'STATUS')),
  },
  {
    name: 'collect.global_variables',
    collect: async (ask) => globalVariableMetrics(await named(ask, 'VARIABLES')),
  },
  {
    name: 'collect.slave_status',
    isRecorded: true,
    collect: async (ask) => {
      const [own] = await ask(
        'SELECT @@GLOBAL.super_read_only AS is_read_only, @@GLOBAL.gtid_executed AS executed',
      );
      if (own === undefined) throw new TypeError('a server returned no row about itself');
      const isReadOnly = numberOf(own, 'is_read_only') === 1;
      const executed = textOf(own, 'executed');
      return replicationMetrics({ isReadOnly, executed, channels: await ask(channelStatement) });
    },
  },
  {
    name: 'collect.perf_schema.replication_group_members',
    collect: async (ask) => groupMetrics(await ask(groupStatement)),
  },
  {
    name: 'collect.info_schema.processlist',
    collect: async (ask) => threadMetrics(await ask(threadStatement)),
  },
];

export async function readMysqlMetrics(
  connection: Connection,
  selection: MetricSelection,
): Promise<readonly Metric[]> {
  const ask: Ask = async (text) => (await connection.query<RowDataPacket[]>(text))[0];
  await connection.query(`SET SESSION max_execution_time = ${String(statementMs)}`);
  return collectMetrics(ask, selectedCollectors(collectors, selection), 'mysql_exporter_collector_success');
}
