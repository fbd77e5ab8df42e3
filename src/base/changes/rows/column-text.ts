import { columnTypes, decimalGroupBytes, type ColumnForm } from './column-form.ts';
import { specialDecimal, specialFloat, specialMoment } from './sentinels.ts';
import { uuidBytes, uuidText } from '../../core/binary-log/gtid-events.ts';

const digits = (value: number, length: number): string => String(value).padStart(length, '0');

/** Big-endian. Negative numbers have all bits inverted; then the highest bit is inverted again. */
function decimalText(bytes: Buffer, precision: number, scale: number): string {
  const isNegative = (bytes.readUInt8(0) & 0x80) === 0;
  const plain = Buffer.from(Uint8Array.from(bytes));
  plain.writeUInt8(plain.readUInt8(0) ^ 0x80, 0);
  if (isNegative)
    for (let at = 0; at < plain.length; at += 1) plain.writeUInt8(plain.readUInt8(at) ^ 0xff, at);
  const whole = precision - scale;
  let at = 0;
  const group = (length: number): string => {
    const size = decimalGroupBytes(length);
    at += size;
    return size === 0 ? '' : digits(plain.readUIntBE(at - size, size), length);
  };
  let before = group(whole % 9);
  for (let left = Math.floor(whole / 9); left > 0; left -= 1) before += group(9);
  let after = '';
  for (let left = Math.floor(scale / 9); left > 0; left -= 1) after += group(9);
  after += group(scale % 9);
  const number = before.replace(/^0+(?=\d)/, '') || '0';
  const text = `${isNegative ? '-' : ''}${number}${after === '' ? '' : `.${after}`}`;
  return specialDecimal(text, precision) ?? text;
}

function fraction(bytes: Buffer, at: number, places: number): string {
  if (places === 0) return '';
  const size = bytes.length - at;
  // Two digits per byte.
  const parts = digits(bytes.readUIntBE(at, size), size * 2)
    .slice(0, places)
    .replace(/0+$/, '');
  return parts === '' ? '' : `.${parts}`;
}

function dateText(value: number): string {
  return `${digits(value >> 9, 4)}-${digits((value >> 5) & 0xf, 2)}-${digits(value & 0x1f, 2)}`;
}

const clockText = (value: number): string =>
  `${digits((value >> 12) & 0x1f, 2)}:${digits((value >> 6) & 0x3f, 2)}:${digits(value & 0x3f, 2)}`;

function datetimeText(bytes: Buffer, places: number): string {
  const packed = bytes.readUIntBE(0, 5) - 0x80_00_00_00_00;
  const [day, clock] = [Math.floor(packed / 2 ** 17), packed % 2 ** 17];
  const months = day >> 5;
  const date = [digits(Math.floor(months / 13), 4), digits(months % 13, 2), digits(day & 0x1f, 2)].join('-');
  return `${date} ${clockText(clock)}${fraction(bytes, 5, places)}`;
}

function integerText(bytes: Buffer, isUnsigned: boolean): string {
  if (bytes.length === 8) return String(isUnsigned ? bytes.readBigUInt64LE(0) : bytes.readBigInt64LE(0));
  return String(isUnsigned ? bytes.readUIntLE(0, bytes.length) : bytes.readIntLE(0, bytes.length));
}

/** Shards store cents. The text is for the locale C. */
export function moneyText(cents: bigint): string {
  const text = String(cents < 0n ? -cents : cents).padStart(3, '0');
  return `${cents < 0n ? '-' : ''}${text.slice(0, -2)}.${text.slice(-2)}`;
}

/** The PostgreSQL type, as far as it matters for the text of a value. */
export type ColumnKind =
  'plain' | 'unsigned' | 'boolean' | 'bytea' | 'uuid' | 'money' | 'date' | 'with time zone';

const kinds: Readonly<Record<string, ColumnKind>> = {
  boolean: 'boolean',
  oid: 'unsigned',
  money: 'money',
  bytea: 'bytea',
  uuid: 'uuid',
  date: 'date',
};

/** @param type the name of a type that is no domain, without a length */
export function kindOf(type: string): ColumnKind {
  return type.endsWith('with time zone') ? 'with time zone' : (kinds[type] ?? 'plain');
}

function timestampText(moment: string, kind: ColumnKind): string {
  if (kind === 'date') return specialMoment(moment) ?? moment.slice(0, moment.indexOf(' '));
  return specialMoment(moment) ?? `${moment}${kind === 'with time zone' ? '+00' : ''}`;
}

const floatText = (stored: string): string => specialFloat(stored) ?? stored;

function bytesText(bytes: Buffer, kind: ColumnKind): string {
  if (kind === 'bytea') return String.raw`\x${bytes.toString('hex')}`;
  // The log leaves out the zeros at the end of a BINARY column.
  if (kind === 'uuid') return uuidText(Buffer.concat([bytes], uuidBytes));
  return bytes.toString('utf8');
}

/**
 * The text of a value in PostgreSQL, in UTC, for all types that keys can have.
 * @throws RangeError for other types
 */
export function columnText(bytes: Buffer, { type, meta }: ColumnForm, kind: ColumnKind): string {
  switch (type) {
    case columnTypes.tiny:
    case columnTypes.short:
    case columnTypes.int24:
    case columnTypes.long:
    case columnTypes.longLong:
      if (kind === 'boolean') return bytes.readUInt8(0) === 0 ? 'false' : 'true';
      if (kind === 'money') return moneyText(bytes.readBigInt64LE(0));
      return integerText(bytes, kind === 'unsigned');
    case columnTypes.double:
      return floatText(String(bytes.readDoubleLE(0)));
    case columnTypes.decimal:
      return decimalText(bytes, meta >> 8, meta & 0xff);
    case columnTypes.date:
      return dateText(bytes.readUIntLE(0, 3));
    case columnTypes.time2:
      return `${clockText(bytes.readUIntBE(0, 3) - 0x80_00_00)}${fraction(bytes, 3, meta)}`;
    case columnTypes.datetime2:
      return timestampText(datetimeText(bytes, meta), kind);
    case columnTypes.varchar:
    case columnTypes.text:
    case columnTypes.blob:
      return bytesText(bytes, kind);
    default:
      throw new RangeError(`a key has a column of the type ${String(type)}, which keys do not have`);
  }
}
