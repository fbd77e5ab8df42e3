import { choosePrimaries } from '../../../base/core/placement/primaries.ts';

export interface PrimaryChoice {
  /** The machine of the primary. */
  readonly present: string;
  /** The machines that could have it. Empty: it stays. */
  readonly possible: readonly string[];
}

/**
 * The machine for each primary, so that all have about equally many. A primary moves only if it cannot stay, or if that makes
 * the numbers more equal.
 */
export function balancedPrimaries(choices: readonly PrimaryChoice[]): readonly string[] {
  const groups = choices.map(({ present, possible }) => (possible.length === 0 ? [present] : possible));
  const staying = choices.map(({ present }, index) => groups[index]?.find((host) => host === present));
  const chosen = choosePrimaries(groups, () => 0, staying);
  return choices.map(({ present }, index) => chosen[index] ?? present);
}
