import { KlusterError, errorText } from '../errors/kluster-error.ts';
import type { GtidSet } from '../gtid-set.ts';
import type { BranchStep } from './branch-steps.ts';
import { checksumBytesOf, eventHeader, logEvents } from './log-events.ts';
import { readGtidEvent, readPreviousGtids, readTaggedGtidEvent, type GtidEvent } from './gtid-events.ts';
import { prepareEventBytes, TransactionDecoder } from './transaction-decoder.ts';

export interface LoggedTransaction extends GtidEvent {
  /** Position of its first byte in the log. */
  readonly offset: number;
  /**
   * The step of a branch (XA); null for other transactions. Also null for a compressed transaction that
   * prepares a branch; those that end a branch are never compressed.
   */
  readonly branch: BranchStep | null;
  /** Present if its events are compressed (binlog_transaction_compression). */
  readonly isCompressed?: true;
}

/** The start of a log, before its first transaction. */
export interface LogHead {
  /** In seconds since 1970, by the clock of the server. */
  readonly createdAt: number;
  /** GTIDs executed before this log was started, i.e. those in all older logs. */
  readonly previous: GtidSet;
  /** Checksum size at the end of each event: 4, or 0 without checksums. */
  readonly checksumBytes: number;
  readonly bytes: number;
}

const magic = Buffer.from([0xfe, 0x62, 0x69, 0x6e]);
const encryptedMagic = Buffer.from([0xfd, 0x62, 0x69, 0x6e]);

const { bytes: headerBytes, typeAt, lengthAt } = eventHeader;
/** Statements that start or end a branch are shorter. */
const longestBranchStatement = 1024;

/** A transaction whose end has not been read yet. */
interface OpenTransaction extends LoggedTransaction {
  isCompressed?: true;
  branch: BranchStep | null;
}

/**
 * Finds the transactions in the bytes of a binary log of MySQL 8.4 or newer. The bytes are given in order, in
 * parts of any size. At most one event is kept in memory, however long a transaction is.
 */
export class LogReader {
  readonly #name: string;
  #bytes: Buffer = Buffer.alloc(0);
  /**
   * Position of the next byte in the buffer. Creating a new view for each event would cost more than reading
   * it.
   */
  #at = 0;
  #position = 0;
  /** Bytes before this position are skipped. */
  #dropUntil = 0;
  #checksumBytes = 0;
  #open: OpenTransaction | null = null;
  /** Null until the first statement, which may start a branch, has been read. The rows are skipped. */
  #decoder: TransactionDecoder | null = null;
  #end = 0;
  #createdAt = 0;
  #head: LogHead | null = null;

  /**
   * @param name name of the log, for messages
   * @param from the start of a transaction, if the head of the log is known already
   */
  constructor(name: string, from?: { readonly head: LogHead; readonly offset: number }) {
    this.#name = name;
    if (from === undefined) return;
    const { head, offset } = from;
    this.#head = head;
    this.#checksumBytes = head.checksumBytes;
    this.#position = offset;
    this.#dropUntil = offset;
    this.#end = offset;
  }

  /** End of the last complete transaction, or of the last complete event after it. */
  get end(): number {
    return this.#end;
  }

  /** Null until it has been read. */
  get head(): LogHead | null {
    return this.#head;
  }

  /**
   * @returns the transactions that end in these bytes
   * @throws KlusterError binary_log_unreadable
   */
  push(bytes: Buffer): readonly LoggedTransaction[] {
    const found: LoggedTransaction[] = [];
    this.#bytes = this.#left === 0 ? bytes : Buffer.concat([this.#bytes.subarray(this.#at), bytes]);
    this.#at = 0;
    while (this.#drop() && (this.#open === null ? this.#readEvent() : this.#readOn(this.#open, found)));
    // Copied, so that the small rest does not keep the whole buffer in memory.
    this.#bytes = Buffer.from(this.#bytes.subarray(this.#at));
    this.#at = 0;
    return found;
  }

  get #left(): number {
    return this.#bytes.length - this.#at;
  }

  /** Returns false if more bytes are needed. */
  #drop(): boolean {
    const dropped = Math.min(this.#left, this.#dropUntil - this.#position);
    this.#at += dropped;
    this.#position += dropped;
    if (this.#position < this.#dropUntil) return false;
    if (this.#open === null) this.#end = this.#position;
    return true;
  }

  /** Reads an event between transactions. */
  #readEvent(): boolean {
    if (this.#position === 0) return this.#readMagic();
    const event = this.#eventHere();
    if (event === null) return false;
    const { type, length } = event;
    if (type === logEvents.anonymous) throw this.#unreadable('has transactions without a GTID');
    if (type === logEvents.format || type === logEvents.previousGtids) {
      if (this.#left < length) return false;
      if (type === logEvents.format) this.#readFormat(length);
      else this.#readPrevious(length);
    } else if (type === logEvents.gtid || type === logEvents.taggedGtid) {
      if (this.#left < length) return false;
      const gtid = this.#parsed(length, type === logEvents.gtid ? readGtidEvent : readTaggedGtidEvent);
      if (gtid.length <= length) throw this.#unreadable('has a transaction without an end');
      this.#open = {
        source: gtid.source,
        number: gtid.number,
        committedAt: gtid.committedAt,
        length: gtid.length,
        serverVersion: gtid.serverVersion,
        offset: this.#position,
        branch: null,
      };
      this.#decoder = null;
    }
    this.#dropUntil = this.#position + length;
    return true;
  }

  #readMagic(): boolean {
    if (this.#left < magic.length) return false;
    const found = this.#bytes.subarray(this.#at, this.#at + magic.length);
    if (found.equals(encryptedMagic)) throw this.#unreadable('is encrypted (binlog_encryption)');
    if (!found.equals(magic)) throw this.#unreadable('does not begin as binary logs do');
    this.#dropUntil = magic.length;
    return true;
  }

  #readPrevious(length: number): void {
    const previous = this.#parsed(length, readPreviousGtids);
    this.#head = {
      createdAt: this.#createdAt,
      previous,
      checksumBytes: this.#checksumBytes,
      bytes: this.#position + length,
    };
  }

  #readFormat(length: number): void {
    this.#createdAt = this.#bytes.readUInt32LE(this.#at);
    this.#checksumBytes = checksumBytesOf(this.#bytes.subarray(this.#at, this.#at + length));
  }

  /** Reads an event of a transaction, after the first one. */
  #readOn(open: OpenTransaction, found: LoggedTransaction[]): boolean {
    const end = open.offset + open.length;
    if (this.#position === end) {
      found.push(open);
      this.#open = null;
      this.#end = end;
      return true;
    }
    if (this.#decoder === null) return this.#readFirstStatement(open);
    // The last event shows whether the branch was prepared or committed in one phase.
    const length = end - this.#position;
    if (this.#left < length) return false;
    open.branch = this.#branchAfter(this.#decoder, logEvents.xaPrepare, length);
    this.#dropUntil = end;
    return true;
  }

  #readFirstStatement(open: OpenTransaction): boolean {
    const event = this.#eventHere();
    if (event === null) return false;
    const { type, length } = event;
    if (type === logEvents.compressed) open.isCompressed = true;
    const isShort = type === logEvents.statement && length <= longestBranchStatement;
    if (isShort && this.#left < length) return false;
    this.#decoder = new TransactionDecoder();
    if (isShort) open.branch = this.#branchAfter(this.#decoder, type, length);
    const end = open.offset + open.length;
    this.#dropUntil =
      open.branch?.step === 'prepare' ? end - this.#checksumBytes - prepareEventBytes(open.branch) : end;
    return true;
  }

  #branchAfter(decoder: TransactionDecoder, type: number, length: number): BranchStep | null {
    this.#parsed(length, (body) => decoder.read(type, body, 0));
    return decoder.hasPlainName ? decoder.branch : null;
  }

  /** Null if the header is incomplete. */
  #eventHere(): { readonly type: number; readonly length: number } | null {
    if (this.#left < headerBytes) return null;
    const length = this.#bytes.readUInt32LE(this.#at + lengthAt);
    if (length < headerBytes + this.#checksumBytes) throw this.#unreadable('is damaged');
    return { type: this.#bytes.readUInt8(this.#at + typeAt), length };
  }

  #parsed<Result>(length: number, parse: (body: Buffer) => Result): Result {
    try {
      return parse(this.#bytes.subarray(this.#at + headerBytes, this.#at + length - this.#checksumBytes));
    } catch (error) {
      if (error instanceof RangeError) throw this.#unreadable(`is damaged: ${errorText(error)}`, error);
      throw error;
    }
  }

  #unreadable(why: string, cause?: unknown): KlusterError {
    return new KlusterError(
      'binary_log_unreadable',
      `the binary log ${this.#name} ${why} (at byte ${String(this.#position)})`,
      { cause },
    );
  }
}
