import { Decompress } from 'fzstd';
import { EventCutter } from './event-cutter.ts';

/** Fields in front of the payload. Each has a type, a length and a value, all as length-encoded integers. */
const [endOfFields, compression] = [0, 2];
const [zstd, none] = [0, 255];
/** In bytes; little, because it can grow ten thousand times. */
const portion = 4096;

/**
 * The events in an event of type 40 (binlog_transaction_compression). They have no checksums.
 * @throws RangeError
 */
export function* compressedEvents(body: Buffer): Generator<Buffer> {
  let [at, algorithm] = [0, none];
  // Types, lengths and the algorithm are below 251, except for `none`, and so have one byte.
  for (; body.readUInt8(at) !== endOfFields; at += 2 + body.readUInt8(at + 1))
    if (body.readUInt8(at) === compression && body.readUInt8(at + 2) === zstd) algorithm = zstd;
  const cutter = new EventCutter();
  const collect = (part: Uint8Array): void => cutter.add(part);
  const stream = algorithm === zstd ? new Decompress(collect) : { push: collect };
  for (at += 1; at < body.length; at += portion) {
    stream.push(body.subarray(at, at + portion));
    yield* cutter.take();
  }
  if (cutter.isWithinEvent) throw new RangeError('a compressed transaction ends within an event');
}
