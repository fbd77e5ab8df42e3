import { compressedEvents } from '../../../../base/core/binary-log/compressed-events.ts';
import { EventCutter } from '../../../../base/core/binary-log/event-cutter.ts';
import {
  readGtidEvent,
  readTaggedGtidEvent,
  type GtidEvent,
} from '../../../../base/core/binary-log/gtid-events.ts';
import { eventHeader, logEvents } from '../../../../base/core/binary-log/log-events.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { LogStore } from './log-store.ts';
import { readLog } from './read-log.ts';
import { laterPart } from './read-tail.ts';
import { neededRange, type ReplayStep } from './replay-plan.ts';

/** Gets the transactions of a replay in their order. */
export interface EventReader {
  /**
   * @param at the earliest restored time that includes the transaction, in µs since 1970. It is later than the commit if a former
   * primary has committed earlier transactions with a clock that was ahead.
   */
  begin(gtid: GtidEvent, at: number): void;
  /** An event of this transaction, without header and checksum. @throws RangeError */
  read(type: number, body: Buffer): void;
  /** Whether it needs the events of compressed transactions. DDL is never compressed. */
  readonly unpacks: boolean;
}

/**
 * Reads the transactions that were committed between two times, in µs since 1970.
 * @throws KlusterError backup_damaged, binary_log_unreadable
 */
export async function readEvents(
  store: LogStore,
  { steps, from, until }: { readonly steps: readonly ReplayStep[]; from: number; until: number },
  reader: EventReader,
  signal: AbortSignal,
): Promise<void> {
  let at = 0;
  for (const step of steps.flatMap((one) => laterPart(one, from))) {
    const { log, gtids } = step;
    const cutter = new EventCutter();
    let isWanted = false;
    const take = (event: Buffer, checksumBytes: number): void => {
      const type = event.readUInt8(eventHeader.typeAt);
      const body = event.subarray(eventHeader.bytes, event.length - checksumBytes);
      if (type === logEvents.gtid || type === logEvents.taggedGtid) {
        const gtid = type === logEvents.gtid ? readGtidEvent(body) : readTaggedGtidEvent(body);
        const isReplayed = gtids.has(gtid.source, gtid.number);
        if (isReplayed) at = Math.max(at, gtid.committedAt);
        isWanted = isReplayed && at >= from && at <= until;
        if (isWanted) reader.begin(gtid, at);
      } else if (isWanted && type !== logEvents.compressed) reader.read(type, body);
      else if (isWanted && reader.unpacks) for (const inner of compressedEvents(body)) take(inner, 0);
    };
    for await (const bytes of readLog(store, log, neededRange(step), signal)) {
      // A copy, because the piece is freed.
      cutter.add(Buffer.from(bytes));
      try {
        for (const event of cutter.take()) take(event, log.head.checksumBytes);
      } catch (error) {
        if (!(error instanceof RangeError)) throw error;
        const why = `${store.shownName(log)} cannot be read: ${errorText(error)}`;
        throw new KlusterError('binary_log_unreadable', why, { cause: error });
      }
      if (at > until) return;
    }
  }
}
