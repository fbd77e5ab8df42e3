import { crc32 } from 'node:zlib';
import { eventHeader, logEvents } from './log-events.ts';

const magicBytes = 4;
const checksumBytes = 4;
const serverAt = 5;

/** In bytes; the start of a log up to here contains its first event, the description of the format. */
export const formatBytes = 1024;

/**
 * A log without transactions, in which a source announces its next file. It has the format of the log that begins with
 * `start`.
 */
export function closingLog(start: Buffer): Buffer {
  const head = start.subarray(0, magicBytes + start.readUInt32LE(magicBytes + eventHeader.lengthAt));
  // The description ends with the number of the algorithm and a checksum, also if other events have none.
  const hasChecksums = head.readUInt8(head.length - checksumBytes - 1) !== 0;
  const position = Buffer.alloc(8);
  position.writeUInt32LE(magicBytes);
  const body = Buffer.concat([position, Buffer.from('archive.000001')]);
  const end = eventHeader.bytes + body.length;
  const event = Buffer.alloc(end + (hasChecksums ? checksumBytes : 0));
  event.writeUInt8(logEvents.rotate, eventHeader.typeAt);
  event.writeUInt32LE(1, serverAt);
  event.writeUInt32LE(event.length, eventHeader.lengthAt);
  body.copy(event, eventHeader.bytes);
  if (hasChecksums) event.writeUInt32LE(crc32(event.subarray(0, end)), end);
  return Buffer.concat([head, event]);
}
