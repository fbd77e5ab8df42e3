/** A table, or several tables of one shard that move together: foreign keys connect them, or they are a group of partitions. */
export interface Load {
  readonly name: string;
  readonly shard: number;
  /** Bytes or number of accesses. */
  readonly weight: number;
  readonly isMovable: boolean;
  /** Its group of partitions, if it has exactly one. Loads of one group belong on one shard. */
  readonly group?: string;
  /** Tables of which each shard should have equally many partitions; once for each partition in this load. */
  readonly spread?: readonly string[];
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

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);

/** The first item with the lowest rank. Ranks are compared by their first number that differs. */
function best<Item>(items: readonly Item[], rank: (item: Item) => readonly number[]): Item | undefined {
  let found: { readonly item: Item; readonly rank: readonly number[] } | undefined;
  for (const item of items) {
    const own = rank(item);
    const order = found?.rank.map((value, at) => (own[at] ?? 0) - value).find((value) => value !== 0) ?? 0;
    if (found === undefined || order < 0) found = { item, rank: own };
  }
  return found?.item;
}

/** Where the loads would be after the moves so far. */
class Layout {
  readonly weights: Map<number, number>;
  /** The new shards, in the order of the decisions. */
  readonly targets = new Map<Load, number>();
  /** Partitions, by shard and table. */
  readonly #counts = new Map<number, Map<string, number>>();

  constructor(shards: readonly number[], loads: readonly Load[]) {
    this.weights = new Map(shards.map((shard) => [shard, 0]));
    for (const shard of shards) this.#counts.set(shard, new Map());
    for (const load of loads) this.#add(load, load.shard, 1);
  }

  shardOf(load: Load): number {
    return this.targets.get(load) ?? load.shard;
  }

  weightOf(shard: number): number {
    return this.weights.get(shard) ?? 0;
  }

  /** How the move would change the sum of the squared numbers of partitions, halved. Negative: they are spread better. */
  unevenness(load: Load, to: number): number {
    const { spread = [] } = load;
    const [here, there] = [this.#counts.get(this.shardOf(load)), this.#counts.get(to)];
    const own = new Map<string, number>();
    for (const table of spread) own.set(table, (own.get(table) ?? 0) + 1);
    return sum(
      [...own].map(([table, count]) => count * ((there?.get(table) ?? 0) - (here?.get(table) ?? 0) + count)),
    );
  }

  move(load: Load, to: number): void {
    this.#add(load, this.shardOf(load), -1);
    this.#add(load, to, 1);
    this.targets.set(load, to);
  }

  #add({ weight, spread = [] }: Load, shard: number, sign: 1 | -1): void {
    const counts = this.#counts.get(shard);
    if (counts === undefined) return;
    this.weights.set(shard, this.weightOf(shard) + sign * weight);
    for (const table of spread) counts.set(table, (counts.get(table) ?? 0) + sign);
  }
}

/** Each load with the loads of its group as one, on the shard that has most of it. */
function reunited(loads: readonly Load[]): ReadonlyMap<Load, readonly Load[]> {
  const groups = new Map<string | Load, Load[]>();
  for (const load of loads) groups.set(load.group ?? load, [...(groups.get(load.group ?? load) ?? []), load]);
  const wholes = new Map<Load, readonly Load[]>();
  for (const parts of groups.values()) {
    const home = best(parts, ({ isMovable, weight }) => [Number(isMovable), -weight]);
    const joining = parts.filter((part) => part === home || part.isMovable);
    for (const part of parts) if (!joining.includes(part)) wholes.set(part, [part]);
    if (home === undefined) continue;
    const spread = joining.flatMap((part) => part.spread ?? []);
    wholes.set({ ...home, weight: sum(joining.map(({ weight }) => weight)), spread }, joining);
  }
  return wholes;
}

/**
 * Makes the move that spreads the partitions best, with the load that is best for the weights. False if none helps.
 * @param alike loads with partitions of the same tables
 */
function spreadOne(layout: Layout, alike: readonly Load[]): boolean {
  const oneOfEachShard = new Map(alike.map((load) => [layout.shardOf(load), load]));
  const ways = [...oneOfEachShard].flatMap(([from, load]) =>
    [...layout.weights.keys()].map((to) => ({ from, to, unevenness: layout.unevenness(load, to) })),
  );
  const way = best(ways, ({ from, to, unevenness }) => [
    unevenness,
    layout.weightOf(to) - layout.weightOf(from),
  ]);
  if (way === undefined || way.unevenness >= 0) return false;
  const difference = layout.weightOf(way.from) - layout.weightOf(way.to);
  const here = alike.filter((load) => layout.shardOf(load) === way.from);
  // About so many moves between these shards remain, and each should close its share of the difference.
  const moves = Math.ceil(-way.unevenness / (2 * (here[0]?.spread?.length ?? 1)));
  const load = best(here, ({ weight }) => [Math.abs(difference / 2 / moves - weight)]);
  if (load !== undefined) layout.move(load, way.to);
  return load !== undefined;
}

/** Gives all shards equally many partitions of each table. It ends, because each move lowers a sum of squares. */
function spreadEvenly(layout: Layout, loads: readonly Load[]): void {
  const kinds = new Map<string, Load[]>();
  for (const load of loads.filter(({ isMovable, spread = [] }) => isMovable && spread.length > 0)) {
    const kind = JSON.stringify(load.spread?.toSorted());
    kinds.set(kind, [...(kinds.get(kind) ?? []), load]);
  }
  for (let hasMoved = true; hasMoved;) {
    hasMoved = false;
    for (const alike of kinds.values()) while (spreadOne(layout, alike)) hasMoved = true;
  }
}

/**
 * The item nearest to half the difference between the heaviest and the lightest shard. Groups of partitions also leave other
 * shards, because the heaviest one may have a single large table.
 */
function nextByWeight(layout: Layout, left: readonly Load[]): { load: Load; to: number } | undefined {
  const order = [...layout.weights].toSorted(([, one], [, other]) => other - one);
  const [to, least] = order.at(-1) ?? [0, 0];
  for (const [rank, [from, most]] of order.entries()) {
    const difference = most - least;
    if (difference <= most * tolerance) return undefined;
    const fitting = left.filter(
      (load) =>
        load.shard === from &&
        load.weight < difference &&
        (rank === 0 || load.group !== undefined) &&
        layout.unevenness(load, to) <= 0,
    );
    const load = best(fitting, ({ weight }) => [Math.abs(difference / 2 - weight)]);
    if (load !== undefined) return { load, to };
  }
  return undefined;
}

/**
 * Plans few moves that bring each group together, spread the partitions evenly, and balance the weights, in this order of
 * importance. No move for the weights increases the difference, and no item moves twice.
 */
export function planBalance(shards: readonly number[], loads: readonly Load[]): BalancePlan {
  const wholes = reunited(loads);
  const all = [...wholes.keys()];
  const layout = new Layout(shards, all);
  spreadEvenly(layout, all);
  for (;;) {
    const left = all.filter((load) => load.isMovable && load.weight > 0 && !layout.targets.has(load));
    const next = nextByWeight(layout, left);
    if (next === undefined) break;
    layout.move(next.load, next.to);
  }
  const moves = [...new Set([...layout.targets.keys(), ...all])].flatMap((whole) =>
    (wholes.get(whole) ?? [])
      .map(({ name, shard: from, weight }) => ({ name, from, to: layout.shardOf(whole), weight }))
      .filter(({ from, to }) => from !== to),
  );
  return { moves, before: new Layout(shards, loads).weights, after: layout.weights };
}

/**
 * Moves everything from one shard, largest items first. Each goes to the rest of its group, or else to the lightest of the
 * shards with the fewest partitions of its tables.
 */
export function planEmptying(shard: number, shards: readonly number[], loads: readonly Load[]): BalancePlan {
  const layout = new Layout(shards, loads);
  const before = new Map(layout.weights);
  const others = shards.filter((other) => other !== shard).toReversed();
  const moves: PlannedMove[] = [];
  const leaving = loads.filter((load) => load.shard === shard && load.isMovable);
  for (const load of leaving.toSorted((one, other) => other.weight - one.weight)) {
    const { name, weight, group } = load;
    const rest = loads.filter((one) => group !== undefined && one.group === group && one.shard !== shard);
    const to =
      best(rest, (one) => [-one.weight])?.shard ??
      best(others, (other) => [layout.unevenness(load, other), layout.weightOf(other)]);
    if (to === undefined) break;
    moves.push({ name, from: shard, to, weight });
    layout.move(load, to);
  }
  return { moves, before, after: layout.weights };
}
