/** The rows of the metadata tables that a standby needs, as the binary log has them. */
import { commitLogTable, definitionLogTable } from '../../../../control/catalog/logs/cluster-logs.ts';
import { bodyOf, logEvents } from '../../../../base/core/binary-log/log-events.ts';
import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import { columnTypes } from '../../../../base/changes/rows/column-form.ts';
import { columnText } from '../../../../base/changes/rows/column-text.ts';
import {
  readColumnForms,
  readRows,
  type LoggedValue,
  type RemoteTable,
} from '../../../../base/changes/rows/row-events.ts';

/** The places of columns, from 0. The log has no names, so migrations may add columns only at the end of these tables. */
const loggedColumns = {
  entries: { id: 0 },
  decisions: { comp_node_id: 1, txn_id: 2, next_txn_cmd: 3 },
  kluster_all_shared_sequences: { cluster_id: 0, id: 1, next_value: 2, exhausted: 3 },
  kluster_all_ddl_intents: {
    cluster_id: 1,
    token: 3,
    shard_id: 4,
    take_back: 5,
    guard_database: 6,
    guard_table: 7,
    mark: 8,
    at_commit: 9,
  },
  kluster_all_lockers: { cluster_id: 0, token: 1, db_name: 4, defines: 5, serial: 6, locks: 7, settled: 8 },
  shards: { id: 0, db_cluster_id: 6 },
  kluster_mirrors_only: { shard_id: 0 },
  table_move_jobs: { id: 0, src_shard: 2, when_ended: 10 },
} as const;

type Subject = keyof typeof loggedColumns;

export interface LoggedTable extends RemoteTable {
  readonly subject: Subject;
}

export function loggedTables(database: string, clusterName: string): readonly LoggedTable[] {
  const shared = [
    'kluster_all_shared_sequences',
    'kluster_all_ddl_intents',
    'kluster_all_lockers',
    'shards',
    'kluster_mirrors_only',
    'table_move_jobs',
  ] as const;
  return [
    { database, table: definitionLogTable(clusterName), subject: 'entries' },
    { database, table: commitLogTable(clusterName), subject: 'decisions' },
    ...shared.map((table) => ({ database, table, subject: table })),
  ];
}

export type LoggedRow = Readonly<Record<string, string | null>>;

/** `before` is null for a new row, `after` for a deleted one. */
export interface RowChange {
  readonly before: LoggedRow | null;
  readonly after: LoggedRow | null;
}

/** Enumerations are the number of their value, from 1. Of a time it only matters that it is set. */
function valueText(column: string, value: LoggedValue): string | null {
  if (value === null) return null;
  const { bytes, form } = value;
  if (form.type === columnTypes.timestamp2) return '';
  if (column === 'next_txn_cmd') return String(bytes.readUInt8(0));
  return columnText(bytes, form, column === 'next_value' ? 'plain' : 'unsigned');
}

export function rowChanges({ table, map, rows }: ChangedRows<LoggedTable>): RowChange[] {
  const columns = Object.entries<number>(loggedColumns[table.subject]);
  const isUpdate = rows.type === logEvents.rowsUpdated;
  const wanted = columns.map(([, place]) => place);
  const found = Array.from(
    readRows(bodyOf(rows), readColumnForms(bodyOf(map)), { wanted, isUpdate }),
    (values): LoggedRow =>
      Object.fromEntries(columns.map(([name], index) => [name, valueText(name, values[index] ?? null)])),
  );
  if (isUpdate)
    return found.flatMap((after, index) =>
      index % 2 === 0 ? [] : [{ before: found[index - 1] ?? null, after }],
    );
  return found.map((row) =>
    rows.type === logEvents.rowsWritten ? { before: null, after: row } : { before: row, after: null },
  );
}
