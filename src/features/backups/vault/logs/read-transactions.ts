import {
  readGtidEvent,
  readTaggedGtidEvent,
  type GtidEvent,
} from '../../../../base/core/binary-log/gtid-events.ts';
import { GtidRuns } from '../../../../base/core/binary-log/gtid-runs.ts';
import { eventHeader, logEvents } from '../../../../base/core/binary-log/log-events.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { LogStore } from './log-store.ts';
import { readLog } from './read-log.ts';
import { neededRange, planReplay, type ReplayStep } from './replay-plan.ts';

export interface TransactionWish {
  /** The transactions that the reader has. */
  readonly known: GtidSet;
  /** All that a running server has executed after them, up to some moment. */
  readonly wanted: GtidSet;
  readonly portionBytes: number;
}

/** Bytes of one log. They may begin and end within an event. */
export interface LogPortion {
  readonly bytes: Buffer;
  readonly checksumBytes: number;
}

/**
 * The events of the wanted transactions, each once, in an order in which a server of the shard has executed them. A gap is
 * found before the first portion.
 * @throws KlusterError restore_time_unreachable for a gap, backup_damaged
 */
export async function* readTransactions(
  store: LogStore,
  { known, wanted, portionBytes }: TransactionWish,
  signal: AbortSignal,
): AsyncGenerator<LogPortion, void> {
  const surviving = known.union(wanted);
  const { steps } = planReplay(await store.history(signal), { from: known, until: null, surviving });
  const missing = steps.reduce((rest, { gtids }) => rest.subtract(gtids), wanted.subtract(known));
  if (!missing.isEmpty)
    throw new KlusterError('restore_time_unreachable', `the archive has a gap within ${missing.toString()}`);
  for (const step of steps) {
    const { checksumBytes } = step.log.head;
    const filter = new TransactionFilter(store.shownName(step.log), step);
    let kept: Buffer = Buffer.alloc(0);
    for await (const bytes of readLog(store, step.log, neededRange(step), signal)) {
      kept = Buffer.concat([kept, ...filter.push(bytes)]);
      for (; kept.length >= portionBytes; kept = kept.subarray(portionBytes))
        yield { bytes: kept.subarray(0, portionBytes), checksumBytes };
    }
    filter.finish();
    if (kept.length > 0) yield { bytes: kept, checksumBytes };
  }
}

/** Unlike `LogReader`, it decides at the start of a transaction, so that nothing of it must be kept. */
class TransactionFilter {
  readonly #name: string;
  readonly #checksumBytes: number;
  #wanted: GtidSet;
  /** Taken, and still in `#wanted`. */
  #run = new GtidRuns();
  /** The beginning of an event. */
  #rest: Buffer = Buffer.alloc(0);
  /** Bytes of the present transaction, or of the event between two. */
  #left = 0;
  #isKept = false;

  constructor(name: string, { log, gtids }: ReplayStep) {
    this.#name = name;
    this.#checksumBytes = log.head.checksumBytes;
    this.#wanted = gtids;
  }

  /** @returns the parts that belong to wanted transactions */
  push(next: Buffer): readonly Buffer[] {
    const bytes = this.#rest.length === 0 ? next : Buffer.concat([this.#rest, next]);
    const kept: Buffer[] = [];
    let at = 0;
    while (at < bytes.length && (this.#left > 0 || this.#begin(bytes.subarray(at)))) {
      const length = Math.min(this.#left, bytes.length - at);
      if (this.#isKept) kept.push(bytes.subarray(at, at + length));
      at += length;
      this.#left -= length;
    }
    this.#rest = Buffer.from(bytes.subarray(at));
    return kept;
  }

  finish(): void {
    if (this.#left > 0 || !this.#run.toSet().contains(this.#wanted))
      throw this.#damaged('lacks transactions that its name promises');
  }

  /** False if it needs more bytes. */
  #begin(bytes: Buffer): boolean {
    if (bytes.length < eventHeader.bytes) return false;
    const [type, length] = [bytes.readUInt8(eventHeader.typeAt), bytes.readUInt32LE(eventHeader.lengthAt)];
    const isGtid = type === logEvents.gtid || type === logEvents.taggedGtid;
    if (isGtid && bytes.length < length) return false;
    const read = type === logEvents.gtid ? readGtidEvent : readTaggedGtidEvent;
    const gtid = isGtid ? read(bytes.subarray(eventHeader.bytes, length - this.#checksumBytes)) : null;
    this.#left = gtid?.length ?? length;
    if (this.#left < eventHeader.bytes) throw this.#damaged('has an event without a length');
    this.#isKept = gtid !== null && this.#takes(gtid);
    return true;
  }

  #takes(gtid: GtidEvent): boolean {
    if (!this.#run.continuesWith(gtid))
      [this.#wanted, this.#run] = [this.#wanted.subtract(this.#run.toSet()), new GtidRuns()];
    if (!this.#wanted.has(gtid.source, gtid.number)) return false;
    this.#run.add(gtid);
    return true;
  }

  #damaged(why: string): KlusterError {
    return new KlusterError('backup_damaged', `${this.#name} ${why}`);
  }
}
