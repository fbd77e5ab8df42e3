import { LogReader, type LoggedTransaction, type LogHead } from '../../../core/binary-log/log-reader.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import type { GtidSet } from '../../../core/gtid-set.ts';
import type { LogFile, LogSource } from '../../../engines/log-source.ts';
import { headOnDisk } from './log-shipment.ts';

const blockBytes = 1024 * 1024;
/** In ms, between two looks for a newer log. Somebody may wait for the next transactions of this one. */
const listMs = 100;

/** A place between two transactions. */
export interface LogPlace {
  readonly file: LogFile;
  readonly head: LogHead;
  readonly offset: number;
  /** Includes all transactions before this place. */
  readonly position: GtidSet;
}

interface OpenLog {
  readonly file: LogFile;
  readonly head: LogHead;
  readonly reader: LogReader;
  /** Bytes read so far. */
  read: number;
  /** The next log, if this one is complete. */
  later?: LogFile | undefined;
}

/** A transaction with access to its bytes. */
export interface TailedTransaction extends LoggedTransaction {
  readonly checksumBytes: number;
  /** Reads a part of the transaction. Near the end of the log it may return fewer bytes. */
  readonly bytes: (offset: number, length: number) => Promise<Buffer>;
}

/** Follows the transactions in a server's binary logs from a given position. */
export class LogTail {
  readonly #source: LogSource;
  readonly #position: GtidSet;
  readonly #known: LogPlace | undefined;
  #log: OpenLog | null = null;
  #isAtEnd = false;
  #listedAt = Number.NEGATIVE_INFINITY;

  /** @param known a place that was read before, also by another object */
  constructor(source: LogSource, position: GtidSet, known?: LogPlace) {
    this.#source = source;
    this.#position = position;
    this.#known = known;
  }

  /** Whether the last call of `next` has read everything that the server had written. */
  get isAtEnd(): boolean {
    return this.#isAtEnd;
  }

  /**
   * The place behind all transactions that `next` has returned.
   * @param position includes all these transactions
   */
  place(position: GtidSet): LogPlace | null {
    if (this.#log === null) return null;
    const { file, head, reader } = this.#log;
    return { file, head, offset: reader.end, position };
  }

  /** The format description event, with which each log begins. */
  async format(): Promise<Buffer> {
    const { file } = await this.#current();
    const begin = 4;
    const lengthAt = 9;
    const header = await readWhole(this.#source, file, { offset: begin, length: 19 });
    return readWhole(this.#source, file, { offset: begin, length: header.readUInt32LE(lengthAt) });
  }

  /**
   * Some of the next transactions on disk; empty if there are no new ones. They may include transactions that
   * are not committed yet.
   * @throws KlusterError binary_log_unreadable, also when the server has deleted the next transactions
   */
  async next(): Promise<readonly TailedTransaction[]> {
    for (;;) {
      const log = await this.#current();
      const start = log.read;
      const block = await this.#source.read(log.file, start, blockBytes);
      if (block === null) throw removed(log.file.name);
      this.#isAtEnd = block.length < blockBytes;
      if (block.length === 0) {
        if (log.later === undefined) {
          log.later = await this.#findLater(log);
          if (log.later === undefined) return [];
          // The server may have written more before it began the next log.
          continue;
        }
        const opened = await this.#open(log.later);
        if (opened === null) return [];
        this.#log = opened;
        continue;
      }
      log.read += block.length;
      const found = log.reader.push(block).filter((one) => !this.#position.has(one.source, one.number));
      if (found.length > 0) return found.map((one) => this.#tailed(log, one, { start, block }));
    }
  }

  async #findLater({ file }: OpenLog): Promise<LogFile | undefined> {
    const now = performance.now();
    if (now - this.#listedAt < listMs) return undefined;
    this.#listedAt = now;
    return (await this.#source.files()).find(({ number }) => number > file.number);
  }

  #tailed(
    { file, head }: OpenLog,
    transaction: LoggedTransaction,
    { start, block }: { readonly start: number; readonly block: Buffer },
  ): TailedTransaction {
    return {
      ...transaction,
      checksumBytes: head.checksumBytes,
      bytes: async (offset, length) => {
        const at = transaction.offset + offset - start;
        if (at >= 0 && at + length <= block.length) return block.subarray(at, at + length);
        return readWhole(this.#source, file, { offset: transaction.offset + offset, length });
      },
    };
  }

  async #current(): Promise<OpenLog> {
    this.#log ??= (await this.#resumed()) ?? (await this.#first());
    return this.#log;
  }

  async #resumed(): Promise<OpenLog | null> {
    if (this.#known === undefined || !this.#position.contains(this.#known.position)) return null;
    const { file, head, offset } = this.#known;
    const now = await headOnDisk(this.#source, file);
    // A server that was created again has other logs with the same names.
    const isSame = now?.createdAt === head.createdAt && now.previous.toString() === head.previous.toString();
    return isSame ? opened(file, head, offset) : null;
  }

  /** The newest log that is not preceded by unread transactions. */
  async #first(): Promise<OpenLog> {
    const files = await this.#source.files();
    for (const file of files.toReversed()) {
      const head = await headOnDisk(this.#source, file);
      if (head === null || !this.#position.contains(head.previous)) continue;
      const log = await this.#open(file);
      if (log !== null) return log;
    }
    throw removed(files[0]?.name ?? 'binlog');
  }

  async #open(file: LogFile): Promise<OpenLog | null> {
    const head = await headOnDisk(this.#source, file);
    return head === null ? null : opened(file, head, head.bytes);
  }
}

const opened = (file: LogFile, head: LogHead, offset: number): OpenLog => ({
  file,
  head,
  reader: new LogReader(file.name, { head, offset }),
  read: offset,
});

async function readWhole(
  source: LogSource,
  file: LogFile,
  { offset, length }: { readonly offset: number; readonly length: number },
): Promise<Buffer> {
  const bytes = await source.read(file, offset, length);
  if (bytes?.length === length) return bytes;
  throw removed(file.name);
}

const removed = (name: string): KlusterError =>
  new KlusterError(
    'binary_log_unreadable',
    `the server has deleted binary logs that were not stored yet: the oldest remaining one is ${name}`,
  );
