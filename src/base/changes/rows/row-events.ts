import { readForms, valueAt, type ColumnForm } from './column-form.ts';

/** A MySQL table. */
export interface RemoteTable {
  readonly database: string;
  readonly table: string;
}

/** Null means NULL. */
export type LoggedValue = { readonly bytes: Buffer; readonly form: ColumnForm } | null;

/** Sizes: table number 6, flags 2. */
export const namesAt = 8;
/** Position of the length of additional data, which are skipped. The length includes itself. */
const extraAt = 8;

/** A length-encoded integer of the client protocol, for the number of columns. */
function readCount(body: Buffer, at: number): { readonly count: number; readonly end: number } {
  const first = body.readUInt8(at);
  if (first < 0xfb) return { count: first, end: at + 1 };
  if (first === 0xfc) return { count: body.readUInt16LE(at + 1), end: at + 3 };
  throw new RangeError('the binary log has a table with more columns than there can be');
}

/** A name is stored as length, text and a zero byte. */
function readName(body: Buffer, at: number): { readonly name: string; readonly end: number } {
  const start = at + 1;
  const end = start + body.readUInt8(at);
  return { name: body.toString('utf8', start, end), end: end + '\0'.length };
}

export const tableNumber = (body: Buffer): number => body.readUIntLE(0, 6);

/** From the body of a table description, which comes before its rows in the log. @throws RangeError */
export function readTableName(body: Buffer): RemoteTable & { readonly end: number } {
  const database = readName(body, namesAt);
  const { name, end } = readName(body, database.end);
  return { database: database.name, table: name, end };
}

/** From the body of a table description. @throws RangeError */
export function readColumnForms(body: Buffer): readonly ColumnForm[] {
  const columns = readCount(body, readTableName(body).end);
  const typesEnd = columns.end + columns.count;
  const meta = readCount(body, typesEnd);
  return readForms(body.subarray(columns.end, typesEnd), body.subarray(meta.end, meta.end + meta.count));
}

const hasBit = (bits: Buffer, index: number): boolean =>
  (bits.readUInt8(index >> 3) & (1 << (index & 7))) !== 0;

/**
 * The values of some columns in each row of an event. For updates: the former row, then the new one.
 * @throws RangeError also when the event lacks columns (`binlog_row_image`)
 */
export function* readRows(
  body: Buffer,
  columns: readonly ColumnForm[],
  { wanted, isUpdate }: { readonly wanted: readonly number[]; readonly isUpdate: boolean },
): Generator<readonly LoggedValue[]> {
  const { count, end } = readCount(body, extraAt + body.readUInt16LE(extraAt));
  if (count !== columns.length) throw new RangeError('the rows have other columns than their table');
  const bitmapBytes = Math.ceil(count / 8);
  const bitmaps = body.subarray(end, end + bitmapBytes * (isUpdate ? 2 : 1));
  for (let index = 0; index < count * (isUpdate ? 2 : 1); index += 1) {
    const bitmap = bitmaps.subarray(index < count ? 0 : bitmapBytes);
    if (!hasBit(bitmap, index % count)) throw new RangeError('the binary log has rows without some columns');
  }
  let at = end + bitmaps.length;
  while (at < body.length) {
    const nulls = body.subarray(at, at + bitmapBytes);
    at += bitmapBytes;
    const values = new Map<number, LoggedValue>();
    for (const [index, form] of columns.entries()) {
      const isNull = hasBit(nulls, index);
      const place = isNull ? { start: at, end: at } : valueAt(body, at, form);
      at = place.end;
      if (wanted.includes(index))
        values.set(index, isNull ? null : { bytes: body.subarray(place.start, place.end), form });
    }
    yield wanted.map((index) => values.get(index) ?? null);
  }
}
