/** The storage format of a column in the events of a binary log. */
export interface ColumnForm {
  /** Type number of the MySQL protocol. */
  readonly type: number;
  /** Length, precision or similar, depending on the type. */
  readonly meta: number;
}

export const columnTypes = {
  tiny: 1,
  short: 2,
  long: 3,
  float: 4,
  double: 5,
  timestamp: 7,
  longLong: 8,
  int24: 9,
  date: 10,
  time: 11,
  datetime: 12,
  year: 13,
  varchar: 15,
  bit: 16,
  timestamp2: 17,
  datetime2: 18,
  time2: 19,
  vector: 242,
  json: 245,
  decimal: 246,
  enumeration: 247,
  set: 248,
  blob: 252,
  text: 254,
  geometry: 255,
} as const;

/** Size of `meta` for each type in the description of a table; 0 for types that are not listed. */
const metaBytes: Readonly<Record<number, 1 | 2>> = {
  [columnTypes.float]: 1,
  [columnTypes.double]: 1,
  [columnTypes.varchar]: 2,
  [columnTypes.bit]: 2,
  [columnTypes.timestamp2]: 1,
  [columnTypes.datetime2]: 1,
  [columnTypes.time2]: 1,
  [columnTypes.vector]: 1,
  [columnTypes.json]: 1,
  [columnTypes.decimal]: 2,
  [columnTypes.blob]: 1,
  [columnTypes.text]: 2,
  [columnTypes.geometry]: 1,
};

/** Types with values of a fixed length. */
const fixedBytes: Readonly<Record<number, number>> = {
  [columnTypes.tiny]: 1,
  [columnTypes.short]: 2,
  [columnTypes.long]: 4,
  [columnTypes.float]: 4,
  [columnTypes.double]: 8,
  [columnTypes.timestamp]: 4,
  [columnTypes.longLong]: 8,
  [columnTypes.int24]: 3,
  [columnTypes.date]: 3,
  [columnTypes.time]: 3,
  [columnTypes.datetime]: 8,
  [columnTypes.year]: 1,
};

/** Size of the fraction of a second with this number of digits. */
const fractionBytes = (digits: number): number => Math.ceil(digits / 2);

/** Decimal numbers store nine digits in four bytes; fewer digits need this number of bytes. */
const bytesOfDigits = [0, 1, 1, 2, 2, 3, 3, 4, 4] as const;
export const decimalGroupBytes = (digits: number): number =>
  Math.floor(digits / 9) * 4 + (bytesOfDigits[digits % 9] ?? 0);

/**
 * The formats of all columns, from the types and lengths in the description of a table.
 * @throws RangeError
 */
export function readForms(types: Buffer, meta: Buffer): readonly ColumnForm[] {
  let at = 0;
  return Array.from(types, (type) => {
    const bytes = metaBytes[type] ?? 0;
    // For these types, the two bytes are two separate numbers.
    const isPair = type === columnTypes.text || type === columnTypes.decimal;
    let value = 0;
    if (bytes === 1) value = meta.readUInt8(at);
    if (bytes === 2) value = isPair ? meta.readUInt16BE(at) : meta.readUInt16LE(at);
    at += bytes;
    return { type, meta: value };
  });
}

/** For columns of type `text`: char and binary, and enumerations of older versions. */
function readText(meta: number): { readonly type: number; readonly longest: number } {
  const [high, low] = [meta >> 8, meta & 0xff];
  // Two bits of the length are stored inverted in the type.
  if ((high & 0x30) !== 0x30) return { type: high | 0x30, longest: low | (((high & 0x30) ^ 0x30) << 4) };
  return { type: high, longest: low };
}

function prefixed(
  bytes: Buffer,
  at: number,
  prefix: number,
): { readonly start: number; readonly end: number } {
  const start = at + prefix;
  return { start, end: start + bytes.readUIntLE(at, prefix) };
}

/**
 * Start and end of a value, without its length bytes.
 * @throws RangeError for unknown types
 */
export function valueAt(
  bytes: Buffer,
  at: number,
  { type, meta }: ColumnForm,
): { readonly start: number; readonly end: number } {
  const fixed = fixedBytes[type];
  if (fixed !== undefined) return { start: at, end: at + fixed };
  const withLength = (length: number) => ({ start: at, end: at + length });
  switch (type) {
    case columnTypes.varchar:
      return prefixed(bytes, at, meta > 255 ? 2 : 1);
    case columnTypes.bit:
      return withLength((meta >> 8) + ((meta & 0xff) === 0 ? 0 : 1));
    case columnTypes.timestamp2:
      return withLength(4 + fractionBytes(meta));
    case columnTypes.datetime2:
      return withLength(5 + fractionBytes(meta));
    case columnTypes.time2:
      return withLength(3 + fractionBytes(meta));
    case columnTypes.decimal: {
      const [precision, scale] = [meta >> 8, meta & 0xff];
      return withLength(decimalGroupBytes(precision - scale) + decimalGroupBytes(scale));
    }
    case columnTypes.vector:
    case columnTypes.json:
    case columnTypes.blob:
    case columnTypes.geometry:
      return prefixed(bytes, at, meta);
    case columnTypes.text: {
      const text = readText(meta);
      if (text.type === columnTypes.enumeration || text.type === columnTypes.set)
        return withLength(text.longest);
      return prefixed(bytes, at, text.longest > 255 ? 2 : 1);
    }
    default:
      throw new RangeError(`the binary log has a column of the unknown type ${String(type)}`);
  }
}
