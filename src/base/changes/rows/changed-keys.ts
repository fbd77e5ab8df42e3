import { unreadable, type ChangedRows } from './change-queue.ts';
import { columnText, type ColumnKind } from './column-text.ts';
import { bodyOf, logEvents } from '../../core/binary-log/log-events.ts';
import { readColumnForms, readRows, type LoggedValue, type RemoteTable } from './row-events.ts';

/** A MySQL table whose changed rows are identified by their key. */
export interface FollowedTable extends RemoteTable {
  /** Columns of the key: positions in the table (from 0) and types. */
  readonly key: readonly { readonly place: number; readonly kind: ColumnKind }[];
}

/** The values of a key, in the text format of PostgreSQL. */
export type RowKey = readonly string[];
export const keyText = (key: RowKey): string => JSON.stringify(key);

/**
 * Some columns of inserted, updated and deleted rows; for updates also of the former row, which comes first.
 * @param wanted positions in the table, from 0
 * @throws KlusterError binary_log_unreadable, RangeError
 */
export function* rowImages(
  { map, rows }: ChangedRows<unknown>,
  wanted: readonly number[],
): Generator<{ readonly isFormer: boolean; readonly values: readonly LoggedValue[] }> {
  if (rows.type === logEvents.partiallyUpdated)
    throw unreadable(rows, 'parts of JSON values: binlog_row_value_options must be empty');
  const isUpdate = rows.type === logEvents.rowsUpdated;
  let isFormer = rows.type !== logEvents.rowsWritten;
  for (const values of readRows(bodyOf(rows), readColumnForms(bodyOf(map)), { wanted, isUpdate })) {
    yield { isFormer, values };
    if (isUpdate) isFormer = !isFormer;
  }
}

/**
 * Keys of inserted, updated and deleted rows; for updates also the former key.
 * @throws KlusterError binary_log_unreadable, RangeError
 */
export function* changedKeys(changed: ChangedRows<FollowedTable>): Generator<RowKey> {
  const { key } = changed.table;
  const places = key.map(({ place }) => place);
  for (const { values } of rowImages(changed, places))
    yield key.map(({ kind }, index) => {
      const value = values[index];
      if (value === null || value === undefined) throw new RangeError('a key in the binary log is NULL');
      return columnText(value.bytes, value.form, kind);
    });
}
