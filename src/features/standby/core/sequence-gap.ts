import type { SharedSequence } from '../../../base/core/definition-rows.ts';
import type { SequenceSpan } from './metadata-log.ts';

/** So many values of each sequence are skipped after a disaster. The former primary may have given them to applications. */
export const defaultSequenceGap = 1_000_000;

/** A gap takes at most this part of the values that are left. */
const shares = 10n;

export interface SequenceDefinition {
  /** Its name in the cluster. */
  readonly id: string;
  readonly start: bigint;
  readonly increment: bigint;
  readonly minimum: bigint;
  readonly maximum: bigint;
}

export interface KnownPositions {
  /** Undefined: no value was reserved yet. */
  readonly stored: SharedSequence | undefined;
  /** In the part of the log that was not applied. */
  readonly span: SequenceSpan | undefined;
}

/** The position of a sequence after a promotion. It never goes back, and stays within the bounds. */
export function positionAfterGap(
  { id, start, increment, minimum, maximum }: SequenceDefinition,
  { stored, span }: KnownPositions,
  gap: number,
): SharedSequence {
  const isUp = increment > 0n;
  const end = isUp ? maximum : minimum;
  const isBefore = (one: bigint, other: bigint): boolean => (isUp ? one < other : one > other);
  let value = stored === undefined ? start : BigInt(stored.next_value);
  let exhausted = stored?.exhausted ?? '0';
  if (span !== undefined) {
    const seen = BigInt(isUp ? span.highest : span.lowest);
    if (!isBefore(seen, value)) [value, exhausted] = [isBefore(end, seen) ? end : seen, '1'];
  }
  const share = isBefore(value, end) ? (end - value) / increment / shares : 0n;
  const skipped = share < BigInt(gap) ? share : BigInt(gap);
  return { id, next_value: String(value + skipped * increment), exhausted };
}
