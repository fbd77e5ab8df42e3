import { eventHeader } from '../../../../base/core/binary-log/log-events.ts';
import { LogReader, type LogHead } from '../../../../base/core/binary-log/log-reader.ts';
import { previousGtidsEvent } from '../../../../base/core/binary-log/previous-gtids.ts';
import type { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { LogContent, LogFile, LogSource } from '../../../../base/engines/log-source.ts';
import { headOnDisk } from './log-shipment.ts';

const blockBytes = 1024 * 1024;
/** The first event of a log begins after these bytes. */
const magicBytes = 4;
/** In bytes; enough for the GTID at the start of a transaction. */
const markBytes = 64;

/**
 * The part of a relay log from the first transaction that is not in `known`, as a binary log: it says that the
 * transactions in `known` were executed before. Null if the relay log has no such transaction yet.
 */
export async function relayPart(relay: LogSource, file: LogFile, known: GtidSet): Promise<LogContent | null> {
  const head = await headOnDisk(relay, file);
  const start = head === null ? null : await relay.read(file, 0, head.bytes);
  if (head === null || start?.length !== head.bytes) return null;
  const from = await firstUnknown(relay, file, { head, known });
  const mark = from === null ? null : await relay.read(file, from, markBytes);
  if (from === null || mark === null) return null;
  const format = start.subarray(0, magicBytes + start.readUInt32LE(magicBytes + eventHeader.lengthAt));
  const beginning = Buffer.concat([format, previousGtidsEvent(known, head.checksumBytes)]);
  const shift = from - beginning.length;
  // After a change of the source, a new relay log can have the name of a deleted one.
  const isSame = async (): Promise<boolean> =>
    (await relay.read(file, from, mark.length))?.equals(mark) === true;
  return {
    async durableBytes() {
      const bytes = await relay.durableBytes(file);
      return bytes !== null && (await isSame()) ? bytes - shift : null;
    },
    async read(_file, offset, length) {
      const own = beginning.subarray(offset, offset + length);
      if (own.length === length) return Buffer.from(own);
      const bytes = await relay.read(file, offset + own.length + shift, length - own.length);
      if (bytes === null || !(await isSame())) return null;
      return own.length === 0 ? bytes : Buffer.concat([own, bytes]);
    },
  };
}

/** Position of the first complete transaction that is not in `known`; null if there is none yet. */
async function firstUnknown(
  relay: LogSource,
  file: LogFile,
  { head, known }: { readonly head: LogHead; readonly known: GtidSet },
): Promise<number | null> {
  const reader = new LogReader(file.name, { head, offset: head.bytes });
  for (let offset = head.bytes; ;) {
    const bytes = await relay.read(file, offset, blockBytes);
    if (bytes === null || bytes.length === 0) return null;
    const found = reader.push(bytes).find(({ source, number }) => !known.has(source, number));
    if (found !== undefined) return found.offset;
    offset += bytes.length;
  }
}
