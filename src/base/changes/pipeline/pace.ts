/**
 * A slow copy rests this many times as long as it works. It never stops, because a replica of the other shard cannot apply
 * changes of the tables meanwhile.
 */
const restFactor = 3;

export interface CopyState {
  /** Null: no limit. */
  readonly bytesPerSecond: number | null;
  /** Size of the last piece. */
  readonly pieceBytes: number;
  /** Duration of the last piece. */
  readonly pieceMs: number;
  readonly lag: number;
}

/**
 * How long a copy rests after a piece, in ms. Each piece keeps the limit for itself, so that a copy does not become faster
 * after it was slow.
 */
export function restMs({ bytesPerSecond, pieceBytes, pieceMs, lag }: CopyState): number {
  const aheadMs = bytesPerSecond === null ? 0 : (pieceBytes / bytesPerSecond) * 1000 - pieceMs;
  return Math.max(0, aheadMs, lag > 0 ? restFactor * pieceMs : 0);
}
