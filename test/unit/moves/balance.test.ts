import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planBalance, planEmptying, type Load } from '../../../src/moves/core/balance.ts';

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

  it('never increases the difference, moves nothing twice, and skips tables that cannot move', () => {
    const loads = fc.array(
      fc.record({
        shard: fc.integer({ min: 1, max: 4 }),
        weight: fc.integer({ min: 0, max: 1000 }),
        isMovable: fc.boolean(),
      }),
      { maxLength: 40 },
    );
    fc.assert(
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

describe('a plan that empties a shard', () => {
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
