import { GtidRuns } from '../../../../base/core/binary-log/gtid-runs.ts';
import type { LoggedTransaction } from '../../../../base/core/binary-log/log-reader.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { LogIdentity } from './archived-log.ts';
import { fitsInName, type LogPiece } from './log-piece.ts';

interface GrowingPiece {
  readonly start: number;
  end: number;
  committedAt: number;
  readonly runs: GtidRuns;
}

/**
 * Divides a log into pieces at the borders of transactions. Only a transaction that is larger than a piece is
 * split.
 */
export class PieceCutter {
  readonly #log: LogIdentity;
  readonly #largest: number;
  #growing: GrowingPiece;

  /** @param largest maximum size of a piece in bytes */
  constructor(log: LogIdentity, start: number, largest: number) {
    this.#log = log;
    this.#largest = largest;
    this.#growing = emptyPiece(start);
  }

  /** @returns the pieces that are full now */
  add(transaction: LoggedTransaction): readonly LogPiece[] {
    const end = transaction.offset + transaction.length;
    const full = this.#hasRoom(transaction, end) ? [] : this.finish();
    const growing = this.#growing;
    const parts: LogPiece[] = [];
    let { start } = growing;
    for (; end - start > this.#largest; start += this.#largest)
      parts.push({ ...this.#log, start, end: start + this.#largest, committedAt: 0, gtids: GtidSet.empty });
    if (parts.length > 0) this.#growing = emptyPiece(start);
    this.#growing.runs.add(transaction);
    this.#growing.end = end;
    this.#growing.committedAt = Math.max(this.#growing.committedAt, transaction.committedAt);
    return [...full, ...parts];
  }

  /** The last piece, if it has any content. */
  finish(): readonly LogPiece[] {
    const { start, end, committedAt, runs } = this.#growing;
    if (end === start) return [];
    this.#growing = emptyPiece(end);
    return [{ ...this.#log, start, end, committedAt, gtids: runs.toSet() }];
  }

  #hasRoom({ source, number }: LoggedTransaction, end: number): boolean {
    const { start, runs } = this.#growing;
    if (end - start > this.#largest) return false;
    if (runs.continuesWith({ source, number })) return true;
    return fitsInName(runs.toSet().union(GtidSet.parse(`${source}:${String(number)}`)));
  }
}

const emptyPiece = (start: number): GrowingPiece => ({
  start,
  end: start,
  committedAt: 0,
  runs: new GtidRuns(),
});
