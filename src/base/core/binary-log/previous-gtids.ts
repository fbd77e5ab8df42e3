import { crc32 } from 'node:zlib';
import type { GtidSet } from '../gtid-set.ts';
import { eventHeader } from './log-events.ts';

const eventType = 35;
const flagsAt = 17;
/** Servers that do not know the event ignore it. */
const ignorable = 0x80;
/** The form for GTIDs with tags, as the first and the last byte of the number of sources. */
const taggedForm = 1n;

function number64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(value);
  return bytes;
}

/** One source of the set in the text format of MySQL, such as `uuid:1-5:7`. */
function sourceBytes(text: string, isTagged: boolean): Buffer {
  const [uuid = '', ...rest] = text.split(':');
  const tag = rest.find((part) => !/^\d/.test(part)) ?? '';
  const intervals = rest.filter((part) => part !== tag);
  const bounds = intervals.flatMap((interval) => {
    const [first = '', last = first] = interval.split('-');
    return [number64(BigInt(first)), number64(BigInt(last) + 1n)];
  });
  return Buffer.concat([
    Buffer.from(uuid.replaceAll('-', ''), 'hex'),
    ...(isTagged ? [Buffer.from([tag.length << 1]), Buffer.from(tag, 'latin1')] : []),
    number64(BigInt(intervals.length)),
    ...bounds,
  ]);
}

/**
 * The second event of a binary log: the transactions that were executed before the log was started.
 * `readPreviousGtids` reads its body.
 * @param checksumBytes checksum size at the end of each event: 4, or 0
 */
export function previousGtidsEvent(executed: GtidSet, checksumBytes: number): Buffer {
  const sources = executed.isEmpty ? [] : executed.toString().split(',');
  const isTagged = sources.some((source) => /:[a-z_]/.test(source));
  const count = BigInt(sources.length);
  const header = Buffer.alloc(eventHeader.bytes);
  header.writeUInt8(eventType, eventHeader.typeAt);
  header.writeUInt16LE(ignorable, flagsAt);
  const event = Buffer.concat([
    header,
    number64(isTagged ? (taggedForm << 56n) | (count << 8n) | taggedForm : count),
    ...sources.map((source) => sourceBytes(source, isTagged)),
    Buffer.alloc(checksumBytes),
  ]);
  event.writeUInt32LE(event.length, eventHeader.lengthAt);
  const end = event.length - checksumBytes;
  if (checksumBytes > 0) event.writeUInt32LE(crc32(event.subarray(0, end)), end);
  return event;
}
