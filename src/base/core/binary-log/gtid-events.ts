import { GtidSet } from '../gtid-set.ts';

/** The first event of a transaction: type 33, or 42 for a GTID with a tag. */
export interface GtidEvent {
  /** `uuid` or `uuid:tag` */
  readonly source: string;
  readonly number: number;
  /** In µs since 1970: time of the original commit, which is the same in the logs of all servers. */
  readonly committedAt: number;
  /** Size of the whole transaction, including this event. */
  readonly length: number;
  /** Of the server of the original commit, such as 80402. Undefined if it is unknown, and for GTIDs with a tag. */
  readonly serverVersion?: number | undefined;
}

/** `8.4.2` for 80402. */
export const serverVersionText = (version: number): string =>
  [Math.floor(version / 10_000), Math.floor(version / 100) % 100, version % 100].join('.');

export const uuidBytes = 16;
/** The highest bit of the seven bytes means that a second time follows: that of the original server. */
const originalFollows = 0x80;
const timeBytes = 7;

export function uuidText(bytes: Buffer, at = 0): string {
  const digits = bytes.toString('hex', at, at + uuidBytes);
  return [
    digits.slice(0, 8),
    digits.slice(8, 12),
    digits.slice(12, 16),
    digits.slice(16, 20),
    digits.slice(20),
  ].join('-');
}

/** Exact until the year 2255, when microseconds reach 2^53. */
function readTime(body: Buffer, at: number): number {
  return body.readUIntLE(at, 6) + (body.readUInt8(at + 6) & 0x7f) * 2 ** 48;
}

/** Exact up to 2^53 transactions per server; much faster than a bigint. */
const readNumber = (body: Buffer, at: number): number =>
  body.readUInt32LE(at) + body.readUInt32LE(at + 4) * 2 ** 32;

/** A length-encoded integer of the client protocol. */
function readPacked(body: Buffer, at: number): number {
  const first = body.readUInt8(at);
  if (first < 0xfb) return first;
  if (first === 0xfc) return body.readUInt16LE(at + 1);
  if (first === 0xfd) return body.readUIntLE(at + 1, 3);
  return readNumber(body, at + 1);
}

const packedBytes = (first: number): number =>
  first < 0xfb ? 1 : first === 0xfc ? 3 : first === 0xfd ? 4 : 9;

/** As with the times, the highest bit means that the value of the original server follows. */
function readServerVersion(body: Buffer, at: number): number | undefined {
  if (at + 4 > body.length) return undefined;
  const own = body.readUInt32LE(at);
  const version = own < 2 ** 31 ? own : body.readUInt32LE(at + 4);
  // 0 and 999999 stand for an unknown and an undefined version.
  return version === 0 || version >= 999_999 ? undefined : version;
}

/**
 * The body of an event of type 33. Sizes: flags 1, UUID 16, number 8, logical clocks 1 + 16, times, length, versions.
 * @throws RangeError when it ends too early
 */
export function readGtidEvent(body: Buffer): GtidEvent {
  const uuidAt = 1;
  const numberAt = uuidAt + uuidBytes;
  const timeAt = numberAt + 8 + 1 + 16;
  const isReplicated = (body.readUInt8(timeAt + timeBytes - 1) & originalFollows) !== 0;
  const originalAt = isReplicated ? timeAt + timeBytes : timeAt;
  const lengthAt = originalAt + timeBytes;
  return {
    source: uuidText(body, uuidAt),
    number: readNumber(body, numberAt),
    committedAt: readTime(body, originalAt),
    length: readPacked(body, lengthAt),
    serverVersion: readServerVersion(body, lengthAt + packedBytes(body.readUInt8(lengthAt))),
  };
}

/**
 * Reads integers in MySQL's serialization format: the number of 1 bits at the low end of the first byte is
 * the number of further bytes.
 */
class SerializedReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  integer(): bigint {
    const first = this.#bytes.readUInt8(this.#at);
    let more = 0;
    while (more < 8 && ((first >> more) & 1) === 1) more += 1;
    let value = 0n;
    for (let index = more; index >= 0; index -= 1)
      value = (value << 8n) | BigInt(this.#bytes.readUInt8(this.#at + index));
    this.#at += more + 1;
    return value >> BigInt(more + 1 > 8 ? 8 : more + 1);
  }

  /** The lowest bit is the sign. */
  signed(): bigint {
    const value = this.integer();
    return (value & 1n) === 0n ? value >> 1n : -(value >> 1n) - 1n;
  }

  text(): string {
    const length = Number(this.integer());
    this.#at += length;
    return this.#bytes.toString('latin1', this.#at - length, this.#at);
  }
}

/**
 * The body of an event of type 42: version, length, number of the last required field, then the fields with
 * their numbers.
 * @throws RangeError
 */
export function readTaggedGtidEvent(body: Buffer): GtidEvent {
  const reader = new SerializedReader(body);
  const [version, , mustKnow] = [reader.integer(), reader.integer(), reader.integer()];
  if (version !== 1n || mustKnow > 12n) throw new RangeError('a tagged GTID event of an unknown form');
  let [uuid, tag, number] = ['', '', 0n];
  let [immediate, original, length] = [0n, 0n, 0n];
  while (!reader.isAtEnd) {
    const field = Number(reader.integer());
    if (field === 1)
      uuid = uuidText(Buffer.from(Array.from({ length: uuidBytes }, () => Number(reader.integer()))));
    else if (field === 2) number = reader.signed();
    else if (field === 3) tag = reader.text();
    else if (field === 6) immediate = reader.integer();
    else if (field === 7) original = reader.integer();
    else if (field === 8) length = reader.integer();
    // Flags, logical clocks, versions and group are numbers. Fields of later versions can be ignored.
    else if (field < 12) reader.integer();
    else break;
  }
  return {
    source: tag === '' ? uuid : `${uuid}:${tag}`,
    number: Number(number),
    committedAt: Number(original === 0n ? immediate : original),
    length: Number(length),
  };
}

const countMask = 0xff_ff_ff_ff_ff_ffn;

/**
 * The body of an event of type 35: the GTIDs executed before this log was started.
 * @throws RangeError
 */
export function readPreviousGtids(body: Buffer): GtidSet {
  const header = body.readBigUInt64LE(0);
  const format = header >> 56n;
  if (format > 1n) throw new RangeError(`a GTID set of the unknown form ${String(format)}`);
  const isTagged = format === 1n;
  const sources = Number(isTagged ? (header >> 8n) & countMask : header);
  const parts: string[] = [];
  let at = 8;
  for (let source = 0; source < sources; source += 1) {
    let name = uuidText(body, at);
    at += uuidBytes;
    if (isTagged) {
      const length = body.readUInt8(at) >> 1;
      if (length > 0) name += `:${body.toString('latin1', at + 1, at + 1 + length)}`;
      at += 1 + length;
    }
    const intervals = Number(body.readBigUInt64LE(at));
    at += 8;
    for (let interval = 0; interval < intervals; interval += 1) {
      const [first, end] = [body.readBigUInt64LE(at), body.readBigUInt64LE(at + 8)];
      parts.push(`${name}:${String(first)}-${String(end - 1n)}`);
      at += 16;
    }
  }
  return GtidSet.parse(parts.join(','));
}
