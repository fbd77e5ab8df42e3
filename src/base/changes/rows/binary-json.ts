/** JSON as compute nodes store arrays and composite values. Numbers are text, because they can have 64 bits. */
export type StoredJson = string | null | StoredJson[] | { readonly [name: string]: StoredJson };

/** The format is described in sql-common/json_binary.h of MySQL. */
const types = { smallObject: 0, largeObject: 1, smallArray: 2, largeArray: 3, literal: 4, text: 12 } as const;

const integers: Readonly<Record<number, readonly [bytes: number, isSigned: boolean]>> = {
  5: [2, true],
  6: [2, false],
  7: [4, true],
  8: [4, false],
  9: [8, true],
  10: [8, false],
};

/** Its length comes first, with seven bits in each byte. */
function readText(bytes: Buffer): string {
  let [length, at] = [0, 0];
  for (let hasMore = true; hasMore; at += 1) {
    length += (bytes.readUInt8(at) & 0x7f) * 128 ** at;
    hasMore = bytes.readUInt8(at) >= 0x80;
  }
  return bytes.toString('utf8', at, at + length);
}

/** Parts: count, size, the places of the names of an object, the types and places of the values. */
function readContainer(bytes: Buffer, isObject: boolean, width: 2 | 4): StoredJson {
  const count = bytes.readUIntLE(0, width);
  const nameAt = (index: number): number => 2 * width + index * (width + 2);
  const values = Array.from({ length: count }, (_, index) => {
    const at = nameAt(isObject ? count : 0) + index * (1 + width);
    const type = bytes.readUInt8(at);
    const isInline = type === types.literal || (integers[type]?.[0] ?? Infinity) <= width;
    return readValue(type, bytes.subarray(isInline ? at + 1 : bytes.readUIntLE(at + 1, width)));
  });
  if (!isObject) return values;
  return Object.fromEntries(
    values.map((value, index) => {
      const start = bytes.readUIntLE(nameAt(index), width);
      return [bytes.toString('utf8', start, start + bytes.readUInt16LE(nameAt(index) + width)), value];
    }),
  );
}

function readValue(type: number, bytes: Buffer): StoredJson {
  if (type === types.smallObject || type === types.smallArray)
    return readContainer(bytes, type === types.smallObject, 2);
  if (type === types.largeObject || type === types.largeArray)
    return readContainer(bytes, type === types.largeObject, 4);
  if (type === types.text) return readText(bytes);
  if (type === types.literal && bytes.readUInt8(0) === 0) return null;
  const [length, isSigned] = integers[type] ?? [];
  if (length === undefined)
    throw new RangeError('the binary log has a JSON value that no compute node writes');
  if (length === 8) return String(isSigned ? bytes.readBigInt64LE(0) : bytes.readBigUInt64LE(0));
  return String(isSigned ? bytes.readIntLE(0, length) : bytes.readUIntLE(0, length));
}

/** A value of MySQL's type `json` in a binary log. @throws RangeError */
export const readBinaryJson = (bytes: Buffer): StoredJson => readValue(bytes.readUInt8(0), bytes.subarray(1));

/** @throws SyntaxError */
export function readTextJson(text: string): StoredJson {
  const quoted = text.replaceAll(/"[^"\\]*(?:\\.[^"\\]*)*"|(-?\d+)/g, (all, number?: string) =>
    number === undefined ? all : `"${number}"`,
  );
  return JSON.parse(quoted) as StoredJson;
}
