/** A table, or several tables connected by foreign keys, which can only move together. */
export interface Load {
  readonly name: string;
  readonly shard: number;
  /** Bytes or number of accesses. */
  readonly weight: number;
  readonly isMovable: boolean;
}

export interface PlannedMove {
  readonly name: string;
  readonly from: number;
  readonly to: number;
  readonly weight: number;
}

export interface BalancePlan {
  readonly moves: readonly PlannedMove[];
  /** Weight of each shard. */
  readonly before: ReadonlyMap<number, number>;
  readonly after: ReadonlyMap<number, number>;
}

/** Smaller differences between shards are ignored; relative to the heavier shard. */
const tolerance = 0.1;

const weightsOf = (shards: readonly number[], loads: readonly Load[]): Map<number, number> =>
  new Map(
    shards.map((shard) => [
      shard,
      loads.reduce((sum, load) => (load.shard === shard ? sum + load.weight : sum), 0),
    ]),
  );

const byWeight = (weights: ReadonlyMap<number, number>): readonly [number, number][] =>
  [...weights].toSorted(([, one], [, other]) => other - one);

/**
 * Plans few moves that balance the shards. Each move takes the item nearest to half the difference between
 * the heaviest and the lightest shard. So no move increases the difference, and no item moves twice.
 */
export function planBalance(shards: readonly number[], loads: readonly Load[]): BalancePlan {
  const before = weightsOf(shards, loads);
  const after = new Map(before);
  const left = new Set(loads.filter(({ isMovable, weight }) => isMovable && weight > 0));
  const moves: PlannedMove[] = [];
  for (;;) {
    const order = byWeight(after);
    const [[from, most] = [0, 0]] = order;
    const [to, least] = order.at(-1) ?? [0, 0];
    const difference = most - least;
    const [best] = [...left]
      .filter(({ shard, weight }) => shard === from && weight < difference)
      .toSorted(
        (one, other) => Math.abs(difference / 2 - one.weight) - Math.abs(difference / 2 - other.weight),
      );
    if (best === undefined || difference <= most * tolerance) return { moves, before, after };
    left.delete(best);
    moves.push({ name: best.name, from, to, weight: best.weight });
    after.set(from, most - best.weight);
    after.set(to, least + best.weight);
  }
}

/** Moves everything from one shard, largest items first, each to the shard that is lightest at that point. */
export function planEmptying(shard: number, shards: readonly number[], loads: readonly Load[]): BalancePlan {
  const before = weightsOf(shards, loads);
  const after = new Map(before);
  const moves: PlannedMove[] = [];
  const leaving = loads.filter((load) => load.shard === shard && load.isMovable);
  for (const { name, weight } of leaving.toSorted((one, other) => other.weight - one.weight)) {
    const [to, least] = byWeight(after).findLast(([other]) => other !== shard) ?? [shard, 0];
    if (to === shard) break;
    moves.push({ name, from: shard, to, weight });
    after.set(shard, (after.get(shard) ?? 0) - weight);
    after.set(to, least + weight);
  }
  return { moves, before, after };
}
