import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  consistentCut,
  uncertainTransactions,
  withoutEmptyBranches,
  type ConsistentCut,
  type LoggedStep,
  type ShardTail,
  withForgotten,
} from '../../../src/features/backups/core/consistent-cut.ts';

interface Happened {
  readonly name: string;
  readonly shards: readonly number[];
  /**
   * Real times of its preparations, its decision and its commits; null: its compute node died before the
   * decision.
   */
  readonly preparedAt: readonly number[];
  readonly decidedAt: number | null;
  readonly committedAt: readonly number[];
}

const shardCount = 3;
const longest = 1000;

const happened = fc
  .record({
    shards: fc.subarray([0, 1, 2], { minLength: 1 }),
    begin: fc.integer({ min: 1, max: longest }),
    delays: fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 7, maxLength: 7 }),
    isDecided: fc.boolean(),
  })
  .map(({ shards, begin, delays, isDecided }): Omit<Happened, 'name'> => {
    const preparedAt = shards.map((shard) => begin + (delays[shard] ?? 0));
    const decidedAt = Math.max(...preparedAt) + (delays[6] ?? 0);
    const committedAt = shards.map((shard) => decidedAt + (delays[3 + shard] ?? 0));
    return { shards, preparedAt, decidedAt: isDecided ? decidedAt : null, committedAt };
  });

const history = fc.record({
  transactions: fc
    .array(happened, { maxLength: 40 })
    .map((all) => all.map((one, index): Happened => ({ ...one, name: `1-1-${String(index)}` }))),
  until: fc.integer({ min: 1, max: longest }),
  /**
   * For the shards and the metadata server: how far their clocks are ahead, and the real time after which
   * nothing was stored.
   */
  clocks: fc.array(fc.integer({ min: -60, max: 60 }), { minLength: 4, maxLength: 4 }),
  stored: fc.array(fc.integer({ min: 1, max: 2 * longest }), { minLength: 4, maxLength: 4 }),
});

function tail(shard: number, { transactions, until, clocks, stored }: History): ShardTail {
  const clock = clocks[shard] ?? 0;
  const steps = transactions.flatMap(({ name, shards, preparedAt, decidedAt, committedAt }) => {
    const index = shards.indexOf(shard);
    if (index === -1) return [];
    const prepare = { step: 'prepare' as const, at: preparedAt[index] ?? 0, name };
    return decidedAt === null
      ? [prepare]
      : [prepare, { step: 'commit' as const, at: committedAt[index] ?? 0, name }];
  });
  const logged = steps
    .toSorted((a, b) => a.at - b.at)
    .map(({ step, name, at }, number): LoggedStep & { readonly at: number } => {
      return { step, name, at, gtid: String(number), committedAt: at + clock };
    })
    .filter(({ at, committedAt }) => at <= (stored[shard] ?? 0) && committedAt <= until);
  return { shard, steps: logged, knownFrom: -longest };
}
type History = typeof history extends fc.Arbitrary<infer Value> ? Value : never;

function cutOf(past: History): { readonly tails: readonly ShardTail[]; readonly cut: ConsistentCut } {
  const { transactions, until, clocks, stored } = past;
  const tails = Array.from({ length: shardCount }, (_, shard) => tail(shard, past));
  const known = transactions.filter(({ decidedAt }) => decidedAt !== null && decidedAt <= (stored[3] ?? 0));
  const decisions = new Map(known.map(({ name, shards }) => [name, shards]));
  const then = known.filter(({ decidedAt }) => (decidedAt ?? 0) + (clocks[3] ?? 0) <= until);
  const decided = new Set(then.map(({ name }) => name));
  return { tails, cut: consistentCut({ tails, decisions, decided }) };
}

/** Whether a transaction exists on a shard after the restore. */
function isThere(name: string, { shard, steps }: ShardTail, { ends, commits }: ConsistentCut): boolean {
  const end = steps.findIndex(({ gtid }) => gtid === ends.get(shard)?.gtid);
  const own = steps.slice(0, end === -1 ? steps.length : end).filter((step) => step.name === name);
  return own.some(({ step }) => step === 'commit') || (own.length > 0 && commits.includes(name));
}

test('no transaction is restored partly, for any clocks and any missing logs', async () => {
  await fc.assert(
    fc.property(history, (past) => {
      const { tails, cut } = cutOf(past);
      for (const { name, shards } of past.transactions) {
        const found = tails
          .filter(({ shard }) => shards.includes(shard))
          .map((one) => isThere(name, one, cut));
        expect(new Set(found).size, name).toBe(1);
      }
    }),
    { numRuns: 2000 },
  );
});

test('with exact clocks and complete logs, exactly the transactions committed before the given time are restored', async () => {
  const complete = history.map((past) => ({
    ...past,
    clocks: [0, 0, 0, 0],
    stored: Array.from({ length: 4 }, () => 2 * longest),
  }));
  await fc.assert(
    fc.property(complete, (past) => {
      const { tails, cut } = cutOf(past);
      expect(cut.ends.size).toBe(0);
      for (const { name, shards, decidedAt } of past.transactions) {
        const found = tails.find(({ shard }) => shard === shards[0]);
        const isDecided = decidedAt !== null && decidedAt <= past.until;
        expect(found !== undefined && isThere(name, found, cut), name).toBe(isDecided);
      }
    }),
    { numRuns: 1000 },
  );
});

test('where prepares are compressed, a commit that a shard does not show is uncertain', () => {
  const commit = (name: string): LoggedStep => ({ step: 'commit', name, gtid: name, committedAt: 10 });
  const uncertain = (second: readonly LoggedStep[], decided: readonly string[]) =>
    uncertainTransactions({
      tails: [
        { shard: 1, knownFrom: 0, steps: [commit('a'), commit('b')] },
        { shard: 2, knownFrom: 0, steps: second },
      ],
      decisions: new Map(['a', 'b', 'c'].map((name) => [name, [1, 2]])),
      decided: new Set(decided),
    });
  expect(uncertain([commit('a'), commit('b')], ['a', 'b'])).toEqual([]);
  expect(uncertain([commit('a')], ['a'])).toEqual(['b']);
  expect(uncertain([commit('a'), commit('b')], ['a', 'b', 'c'])).toEqual(['c']);
});

test.each([
  ['changed no row', [], 100, []],
  ['was prepared after the requested time', ['1-1-1'], 100, [1]],
  ['may not have been stored', [], 5, [1]],
])('a transaction with a branch that %s ends the logs of these shards', (_, later, completeUntil, ended) => {
  const steps = (['prepare', 'commit'] as const).map((step, index): LoggedStep => ({
    step,
    name: '1-1-1',
    gtid: `a:${String(index)}`,
    committedAt: 10 + index,
  }));
  const tails = [
    { shard: 1, knownFrom: 0, steps },
    { shard: 2, knownFrom: 0, steps: [] },
  ];
  const decisions = withoutEmptyBranches({ tails, decisions: new Map([['1-1-1', [1, 2]]]) }, [
    { shard: 2, names: new Set(later), completeUntil },
  ]);
  expect([...consistentCut({ tails, decisions, decided: new Set() }).ends.keys()]).toEqual(ended);
});

test('the last commits of a quiet cluster are restored after their decisions were deleted', () => {
  const steps = (['prepare', 'commit'] as const).map((step, index) => ({
    step,
    name: '1-1-1',
    gtid: String(index),
    committedAt: 10 + index,
  }));
  const input = {
    tails: [0, 1].map((shard) => ({ shard, knownFrom: 0, steps })),
    decisions: new Map(),
    decided: new Set<string>(),
  };
  const cut = (until: number) => consistentCut({ ...input, decisions: withForgotten(input, until) });
  expect(cut(20)).toEqual({ ends: new Map(), commits: [], aborts: [] });
  expect(cut(5).aborts).toEqual(['1-1-1']);
});
