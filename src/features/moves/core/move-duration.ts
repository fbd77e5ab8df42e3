import { median } from '../../../base/core/median.ts';

export interface EarlierMove {
  /** Size of the tables. */
  readonly bytes: number;
  readonly ms: number;
}

/** Moves of smaller tables show how long the steps take that do not depend on the size. */
const smallBytes = 16 * 1024 * 1024;
/** Without earlier moves: the figures of a slow machine. */
const usualStepsMs = 15_000;
const usualBytesPerMs = (10 * 1024 * 1024) / 1000;

/** Estimates how long a move of tables with this size takes, in ms. */
export function estimateMove(bytes: number, earlier: readonly EarlierMove[]): number {
  const small = earlier.filter((move) => move.bytes < smallBytes);
  const stepsMs = median(small.map(({ ms }) => ms)) ?? usualStepsMs;
  const speeds = earlier
    .filter((move) => move.bytes >= smallBytes && move.ms > stepsMs)
    .map((move) => move.bytes / (move.ms - stepsMs));
  return Math.round(stepsMs + bytes / (median(speeds) ?? usualBytesPerMs));
}
