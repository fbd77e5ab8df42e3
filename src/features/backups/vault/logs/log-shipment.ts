import { LogReader, type LogHead } from '../../../../base/core/binary-log/log-reader.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { freeBuffer } from '../../../../base/vault/free-buffer.ts';
import type { ArchivedLog } from './archived-log.ts';
import { joinedPiece, piecesToJoin, type LogPiece } from './log-piece.ts';
import type { LogStore } from './log-store.ts';
import { PieceCutter } from './piece-cutter.ts';
import type { LogContent, LogFile } from '../../../../base/engines/log-source.ts';

const blockBytes = 1024 * 1024;

/** A log on disk and its target. */
export interface ShippedFile {
  readonly store: LogStore;
  readonly source: LogContent;
  readonly server: string;
  readonly file: LogFile;
  readonly head: LogHead;
  /** Called for each stored piece with new transactions. */
  readonly note: (piece: LogPiece) => void;
}

/** Null if the server has deleted the log, or has not written its beginning yet. */
export async function headOnDisk(source: LogContent, file: LogFile): Promise<LogHead | null> {
  const reader = new LogReader(file.name);
  for (let offset = 0; reader.head === null;) {
    const bytes = await source.read(file, offset, blockBytes);
    if (bytes === null || bytes.length === 0) return null;
    reader.push(bytes);
    offset += bytes.length;
  }
  return reader.head;
}

/** Stores one log of a server while it grows. After a failure the next call continues. */
export class LogShipment {
  readonly #shipped: ShippedFile;
  readonly #reader: LogReader;
  readonly #cutter: PieceCutter;
  /** Stored pieces, in the order of the log. */
  #stored: readonly LogPiece[];
  /** Pieces to store next. */
  #ready: readonly LogPiece[];
  #isJoining = false;
  /** Bytes read so far. */
  #read: number;

  /** @param archived the stored part of this log */
  constructor(shipped: ShippedFile, archived: ArchivedLog | undefined) {
    const { server, file, head } = shipped;
    const log = { server, number: file.number, createdAt: head.createdAt };
    const pieces = archived?.pieces ?? [];
    // After the last complete transaction there may be parts of a large one, which are stored again.
    const whole = pieces.slice(0, Math.max(1, pieces.findLastIndex(({ gtids }) => !gtids.isEmpty) + 1));
    this.#shipped = shipped;
    this.#stored = whole;
    this.#ready =
      whole.length > 0 ? [] : [{ ...log, start: 0, end: head.bytes, committedAt: 0, gtids: GtidSet.empty }];
    this.#read = whole.at(-1)?.end ?? head.bytes;
    this.#reader = new LogReader(file.name, { head, offset: this.#read });
    this.#cutter = new PieceCutter(log, this.#read, shipped.store.pieceBytes);
  }

  /** End of the stored part in bytes. */
  get position(): number {
    return this.#stored.at(-1)?.end ?? 0;
  }

  /** The transactions in the stored part, and everything that the server had executed before. */
  get executed(): GtidSet {
    return this.#stored.reduce((sum, { gtids }) => sum.union(gtids), this.#shipped.head.previous);
  }

  /**
   * Stores all complete transactions on disk.
   * @returns false when the server has deleted the log
   */
  async ship(signal: AbortSignal): Promise<boolean> {
    const { source, file } = this.#shipped;
    const durable = await source.durableBytes(file);
    if (durable === null) return false;
    while (await this.#storeReady(signal)) {
      if (this.#read >= durable) {
        this.#ready = this.#cutter.finish();
        if (this.#ready.length > 0) continue;
        void this.#joinLater(signal);
        return true;
      }
      const bytes = await source.read(file, this.#read, Math.min(blockBytes, durable - this.#read));
      if (bytes === null || bytes.length === 0) return false;
      this.#read += bytes.length;
      this.#ready = this.#reader.push(bytes).flatMap((transaction) => this.#cutter.add(transaction));
      freeBuffer(bytes);
    }
    return false;
  }

  /** @returns false when the server has deleted the log */
  async #storeReady(signal: AbortSignal): Promise<boolean> {
    const { store, note } = this.#shipped;
    for (let [piece] = this.#ready; piece !== undefined; [piece] = this.#ready) {
      const content = await this.#contentOf(piece);
      if (content === null) return false;
      await store.put(piece, content, signal);
      freeBuffer(content);
      this.#ready = this.#ready.slice(1);
      this.#stored = [...this.#stored, piece];
      note(piece);
    }
    return true;
  }

  /** Null when the server has deleted the log. */
  async #contentOf({ start, end }: LogPiece): Promise<Buffer | null> {
    const { source, file } = this.#shipped;
    const content = await source.read(file, start, end - start);
    return content?.length === end - start ? content : null;
  }

  /** Joins small pieces. The next transactions do not wait for it, because large pieces take seconds on a busy machine. */
  async #joinLater(signal: AbortSignal): Promise<void> {
    if (this.#isJoining) return;
    this.#isJoining = true;
    try {
      while (await this.#join(signal)) signal.throwIfAborted();
    } catch {
      // The log is complete without it, and `ship` tries again. If the storage is broken, `ship` reports this.
    } finally {
      this.#isJoining = false;
    }
  }

  /** @returns false if there is nothing to join */
  async #join(signal: AbortSignal): Promise<boolean> {
    const { store } = this.#shipped;
    const [first, ...others] = piecesToJoin(this.#stored, store.pieceBytes);
    if (first === undefined) return false;
    const joined = joinedPiece([first, ...others]);
    const content = await this.#contentOf(joined);
    if (content === null) return false;
    await store.put(joined, content, signal);
    freeBuffer(content);
    // Meanwhile there may be further pieces at the end.
    this.#stored = this.#stored.toSpliced(this.#stored.indexOf(first), 1 + others.length, joined);
    for (const piece of [first, ...others]) await store.remove(piece, signal);
    return true;
  }
}
