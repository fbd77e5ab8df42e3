import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { GtidSet } from '../../src/base/core/gtid-set.ts';

export interface WrittenTransaction {
  readonly source: string;
  readonly number: number;
  /** µs since 1970 */
  readonly committedAt: number;
  /** Size of the changes. */
  readonly size: number;
}

const fixture = readFileSync(join(import.meta.dirname, 'fixtures/binary-logs/binlog.000001'));
const formatEnd = 127;
const checksum = Buffer.alloc(4);

function event(type: number, body: Buffer): Buffer {
  const header = Buffer.alloc(19);
  header.writeUInt8(type, 4);
  header.writeUInt32LE(header.length + body.length + checksum.length, 9);
  return Buffer.concat([header, body, checksum]);
}

const uuidBytes = (uuid: string): Buffer => Buffer.from(uuid.replaceAll('-', ''), 'hex');

function number64(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(BigInt(value));
  return bytes;
}

/** The start of a binary log in MySQL's format, without checksums. */
export function logBeginning(createdAt: number, previous: GtidSet): Buffer {
  const format = Buffer.from(fixture.subarray(0, formatEnd));
  format.writeUInt32LE(createdAt, 4);
  const sources = previous.isEmpty ? [] : previous.toString().split(',');
  const parts = sources.flatMap((text) => {
    const [uuid = '', ...intervals] = text.split(':');
    const bounds = intervals.flatMap((interval) => {
      const [first = 0, last = first] = interval.split('-').map(Number);
      return [number64(first), number64(last + 1)];
    });
    return [uuidBytes(uuid), number64(intervals.length), ...bounds];
  });
  return Buffer.concat([format, event(35, Buffer.concat([number64(sources.length), ...parts]))]);
}

export function loggedTransaction({ source, number, committedAt, size }: WrittenTransaction): Buffer {
  const changes = event(30, Buffer.alloc(size));
  const length = Buffer.concat([Buffer.from([0xfe]), Buffer.alloc(8)]);
  const time = number64(committedAt).subarray(0, 7);
  const body = [Buffer.alloc(1), uuidBytes(source), number64(number), Buffer.alloc(17), time, length];
  const begin = event(33, Buffer.concat(body));
  begin.writeBigUInt64LE(BigInt(begin.length + changes.length), begin.length - checksum.length - 8);
  return Buffer.concat([begin, changes]);
}
