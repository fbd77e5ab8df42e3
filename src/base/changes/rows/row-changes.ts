import { crc32 } from 'node:zlib';
import type { ChangedRows } from './change-queue.ts';
import { bodyOf, eventHeader } from '../../core/binary-log/log-events.ts';
import { namesAt, readTableName, type RemoteTable } from './row-events.ts';

/** Sizes in the body of a row event: table number 6, flags 2. */
export const rowFlagsAt = eventHeader.bytes + 6;
/** After an event with this flag the server closes its tables, so the next event can use others. */
export const endOfStatement = 1;

/**
 * A part for a BINLOG statement that makes the same changes in another table. In the log, one table description can be
 * followed by many row events. Here each row event gets its own description, so it must close its tables.
 * @param checksumBytes checksum size at the end of each event, as the target expects it
 */
export function changesFor(
  { database, table }: RemoteTable,
  { map, rows }: ChangedRows<unknown>,
  checksumBytes: number,
): Buffer {
  const body = bodyOf(map);
  const [start, columns] = [
    map.bytes.subarray(0, eventHeader.bytes + namesAt),
    body.subarray(readTableName(body).end),
  ];
  const room = Buffer.alloc(checksumBytes);
  const all = Buffer.concat([start, named(database), named(table), columns, room, rows.bytes, room]);
  const rowsAt = all.length - rows.bytes.length - checksumBytes;
  all.writeUInt16LE(rows.bytes.readUInt16LE(rowFlagsAt) | endOfStatement, rowsAt + rowFlagsAt);
  for (const event of [all.subarray(0, rowsAt), all.subarray(rowsAt)]) {
    event.writeUInt32LE(event.length, eventHeader.lengthAt);
    const end = event.length - checksumBytes;
    if (checksumBytes > 0) event.writeUInt32LE(crc32(event.subarray(0, end)), end);
  }
  return all;
}

function named(name: string): Buffer {
  const bytes = Buffer.from(name, 'utf8');
  return Buffer.concat([Buffer.from([bytes.length]), bytes, Buffer.from([0])]);
}
