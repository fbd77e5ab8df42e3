/**
 * A transaction of a compute node over several shards. Its branches are named `<comp id>-<seconds>-<local
 * number>` on every shard. The commit log identifies it by compute node and number.
 */
export interface GlobalTransaction {
  readonly compId: number;
  /** (Unix seconds << 32) + local number. */
  readonly number: bigint;
}

/** Stands for a compute node in the transactions by which a standby cluster follows its primary cluster. */
export const followerCompId = 0;

const pattern = /^(\d{1,10})-(\d{1,10})-(\d{1,10})$/;
const highest = 0xff_ff_ff_ff;

/** Undefined if the name does not come from a compute node. */
export function parseBranchName(name: string): GlobalTransaction | undefined {
  const numbers = pattern.exec(name)?.slice(1).map(Number);
  if (numbers === undefined || numbers.some((number) => number > highest)) return undefined;
  const [compId = 0, seconds = 0, local = 0] = numbers;
  return { compId, number: (BigInt(seconds) << 32n) + BigInt(local) };
}

/** The name of its branches on all shards. */
export const branchName = ({ compId, number }: GlobalTransaction): string =>
  `${String(compId)}-${String(number >> 32n)}-${String(number & 0xff_ff_ff_ffn)}`;

/**
 * Measures the age of prepared branches (XA). MySQL does not report when a branch was prepared, and its name
 * has only the start of the transaction. So the age is the time since this manager has first seen the branch.
 */
export class BranchAges {
  readonly #firstSeen = new Map<string, number>();

  /**
   * Records the branches prepared at the time `now` (milliseconds, monotonic).
   * @returns the age of each
   */
  see(names: readonly string[], now: number): ReadonlyMap<string, number> {
    const present = new Set(names);
    for (const name of this.#firstSeen.keys()) if (!present.has(name)) this.#firstSeen.delete(name);
    for (const name of present) if (!this.#firstSeen.has(name)) this.#firstSeen.set(name, now);
    return new Map(names.map((name) => [name, now - (this.#firstSeen.get(name) ?? now)]));
  }
}
