import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  planBalance,
  planEmptying,
  type BalancePlan,
  type Load,
} from '../../../src/features/moves/core/balance.ts';

const load = (name: string, shard: number, weight: number, isMovable = true): Load => ({
  name,
  shard,
  weight,
  isMovable,
});

const difference = (weights: ReadonlyMap<number, number>): number =>
  Math.max(...weights.values()) - Math.min(...weights.values());

describe('a plan that balances shards', () => {
  it('fills a new shard with few moves', () => {
    const loads = [load('a', 1, 50), load('b', 1, 30), load('c', 1, 20), load('d', 2, 100)];
    const { moves, after } = planBalance([1, 2, 3], loads);
    expect(moves).toEqual([{ name: 'a', from: 1, to: 3, weight: 50 }]);
    expect([...after]).toEqual([
      [1, 50],
      [2, 100],
      [3, 50],
    ]);
  });

  it('never increases the difference, moves nothing twice, and skips tables that cannot move', async () => {
    const loads = fc.array(
      fc.record({
        shard: fc.integer({ min: 1, max: 4 }),
        weight: fc.integer({ min: 0, max: 1000 }),
        isMovable: fc.boolean(),
      }),
      { maxLength: 40 },
    );
    await fc.assert(
      fc.property(loads, (given) => {
        const named = given.map((one, index) => ({ ...one, name: String(index) }));
        const { moves, before, after } = planBalance([1, 2, 3, 4], named);
        expect(difference(after)).toBeLessThanOrEqual(difference(before));
        expect(new Set(moves.map(({ name }) => name)).size).toBe(moves.length);
        for (const { name, from } of moves)
          expect(named.find((one) => one.name === name)).toMatchObject({ isMovable: true, shard: from });
      }),
    );
  });
});

/** A group with one partition of each of these tables. */
const part = (group: string, shard: number, weight: number, spread = ['orders', 'lines']): Load => ({
  ...load(`${group}@${String(shard)}`, shard, weight),
  group,
  spread,
});

const shardsAfter = (loads: readonly Load[], { moves }: BalancePlan): readonly Load[] =>
  loads.map((one) => ({ ...one, shard: moves.find(({ name }) => name === one.name)?.to ?? one.shard }));

describe('a plan for groups of partitions', () => {
  it('gives a new shard its share, although a large table makes another shard heavier', () => {
    const loads = [
      load('big', 1, 9000),
      ...[1, 2, 1, 2, 1, 2].map((shard, at) => part(String(at), shard, 10)),
    ];
    const { moves } = planBalance([1, 2, 3], loads);
    expect(moves.map(({ from, to }) => [from, to])).toEqual([
      [1, 3],
      [2, 3],
    ]);
  });

  it('halves the weight of a shard as well as the number of its partitions', () => {
    const loads = [100, 90, 20, 10].map((weight, at) => part(String(at), 1, weight));
    const { moves, after } = planBalance([1, 2], loads);
    expect(moves).toHaveLength(2);
    expect(difference(after)).toBeLessThanOrEqual(20);
  });

  it('balances other partitions by weight, also between shards that are not the heaviest', () => {
    const loads = [load('big', 1, 9000), part('may', 2, 10, []), part('june', 2, 10, [])];
    expect(planBalance([1, 2, 3], loads).moves).toMatchObject([{ from: 2, to: 3 }]);
  });

  it('brings the smaller part to the larger one, or to the one that cannot move', () => {
    const [small, large] = [part('a', 1, 1, ['lines']), part('a', 2, 50, ['orders'])];
    expect(planBalance([1, 2], [small, large]).moves).toEqual([{ name: 'a@1', from: 1, to: 2, weight: 1 }]);
    expect(planBalance([1, 2], [{ ...small, isMovable: false }, large]).moves).toMatchObject([{ to: 1 }]);
  });

  it('ends with whole groups that are spread evenly, from any beginning, and moves nothing twice', async () => {
    const shard = fc.integer({ min: 1, max: 3 });
    const groups = fc.array(fc.tuple(shard, shard, fc.nat(1000)), { maxLength: 20 });
    await fc.assert(
      fc.property(groups, fc.array(fc.tuple(shard, fc.nat(5000))), (given, plain) => {
        const loads = [
          ...plain.map(([at, weight], index) => load(String(index), at, weight)),
          ...given.flatMap(([one, other, weight], index) =>
            one === other
              ? part(String(index), one, weight)
              : [part(String(index), one, weight, ['orders']), part(String(index), other, 1, ['lines'])],
          ),
        ];
        const plan = planBalance([1, 2, 3, 4], loads);
        const parts = shardsAfter(loads, plan).filter(({ group }) => group !== undefined);
        expect(new Set(plan.moves.map(({ name }) => name)).size).toBe(plan.moves.length);
        expect(new Set(parts.map((one) => [one.group, one.shard].join())).size).toBe(given.length);
        const orders = parts.filter(({ spread }) => spread?.includes('orders'));
        const counts = [1, 2, 3, 4].map((id) => orders.filter((one) => one.shard === id).length);
        expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
      }),
    );
  });
});

describe('a plan that empties a shard', () => {
  it('takes a partition to the rest of its group, and spreads whole groups', () => {
    const loads = [
      load('big', 2, 9000),
      part('apart', 1, 30, ['events']),
      part('apart', 2, 30, ['logs']),
      part('a', 1, 20),
      part('b', 1, 10),
    ];
    expect(planEmptying(1, [1, 2, 3], loads).moves.map(({ name, to }) => [name, to])).toEqual([
      ['apart@1', 2],
      ['a@1', 3],
      ['b@1', 2],
    ]);
  });

  it('takes everything to the others, the empty tables too', () => {
    const loads = [load('a', 1, 60), load('b', 1, 30), load('c', 1, 0), load('d', 2, 50)];
    const { moves, after } = planEmptying(1, [1, 2, 3], loads);
    expect(moves.map(({ name, to }) => [name, to])).toEqual([
      ['a', 3],
      ['b', 2],
      ['c', 3],
    ]);
    expect(after.get(1)).toBe(0);
  });
});
