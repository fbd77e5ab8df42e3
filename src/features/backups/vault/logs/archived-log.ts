import type { LogHead } from '../../../../base/core/binary-log/log-reader.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { LogPiece } from './log-piece.ts';

/** The stored part of a server's binary log, from its beginning up to the first gap. */
export interface ArchivedLog {
  readonly server: string;
  readonly number: number;
  readonly createdAt: number;
  /** In order and without gaps; pieces may overlap. */
  readonly pieces: readonly LogPiece[];
  /** Time of the latest commit in the log; 0 if it has none. */
  readonly committedAt: number;
  readonly gtids: GtidSet;
}

export interface LogInHistory extends ArchivedLog {
  readonly head: LogHead;
  /** Whether the head also names the transactions that its server got by a clone: see `cloned-gtids.ts`. */
  readonly isHeadWhole: boolean;
  /** Whether it belongs to the server that was archived last. */
  readonly isCurrent: boolean;
  /** Whether it has the transactions that a replica had received last, but not executed yet. */
  readonly isCurrentRelay: boolean;
}

export type LogIdentity = Pick<LogPiece, 'server' | 'number' | 'createdAt'>;

/** Includes the time, because a server starts again at 1 after a reset. */
export const logKey = ({ server, number, createdAt }: LogIdentity): string =>
  [server, number, createdAt].map(String).join('.');

export const isOfLog = (a: LogIdentity, b: LogIdentity): boolean => logKey(a) === logKey(b);

const bySize = (a: LogPiece, b: LogPiece): number => a.start - b.start || b.end - a.end;

/**
 * Logs whose beginning is stored, in order for each server. Pieces may overlap if a process died before it
 * had deleted the replaced pieces, or if two processes stored the same log.
 */
export function logsOfPieces(pieces: readonly LogPiece[]): readonly ArchivedLog[] {
  const logs = Map.groupBy(pieces, logKey).values();
  return [...logs].flatMap(logOf).toSorted((a, b) => a.number - b.number || a.createdAt - b.createdAt);
}

function logOf(pieces: readonly LogPiece[]): readonly ArchivedLog[] {
  const chain = withoutHoles(pieces.toSorted(bySize));
  const [first] = chain;
  if (first === undefined) return [];
  const { server, number, createdAt } = first;
  const committedAt = Math.max(...chain.map((piece) => piece.committedAt));
  const gtids = chain.reduce((sum, piece) => sum.union(piece.gtids), GtidSet.empty);
  return [{ server, number, createdAt, pieces: chain, committedAt, gtids }];
}

/** The smallest set of pieces up to the first gap. */
function withoutHoles(sorted: readonly LogPiece[]): readonly LogPiece[] {
  const chain: LogPiece[] = [];
  const reached = (): number => chain.at(-1)?.end ?? 0;
  let next: LogPiece | undefined;
  for (const piece of sorted) {
    if (piece.start > reached()) {
      if (next !== undefined) chain.push(next);
      next = undefined;
      if (piece.start > reached()) break;
    }
    if (piece.end > (next?.end ?? reached())) next = piece;
  }
  return next === undefined ? chain : [...chain, next];
}

/** Pieces that are completely contained in a larger one. */
export function replacedPieces(pieces: readonly LogPiece[]): readonly LogPiece[] {
  return [...Map.groupBy(pieces, logKey).values()].flatMap((ofLog) => {
    let reached = 0;
    return ofLog.toSorted(bySize).filter(({ end }) => {
      if (end <= reached) return true;
      reached = end;
      return false;
    });
  });
}
