import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { GtidSet } from '../../../src/base/core/gtid-set.ts';
import { Backlog } from '../../../src/features/standby/core/follow/backlog.ts';
import { Clocks } from '../../../src/features/standby/core/follow/clocks.ts';
import { decidedIn, isEmpty, nextStep } from '../../../src/features/standby/core/follow/cut.ts';
import type { Branch, Item, Spooled } from '../../../src/features/standby/core/follow/items.ts';
import { chooseRound } from '../../../src/features/standby/core/follow/round.ts';
import { positionAfter } from '../../../src/features/standby/core/metadata-log.ts';

const source = '00000000-0000-0000-0000-000000000001';
const margin = 10_000;
const shardCount = 3;
/** The metadata log is the last one. */
const metadataLog = shardCount;

type Happening =
  | { readonly log: number; readonly step: Branch['step'] | 'alone' | 'define'; readonly name: string }
  | { readonly log: typeof metadataLog; readonly step: 'decide'; readonly name: string };

const work = fc.record({
  kind: fc.constantFrom('alone', 'define', 'commit', 'commit', 'commit', 'rollback', 'with DDL'),
  shards: fc.uniqueArray(fc.nat(shardCount - 1), { minLength: 1 }),
});
type Work = typeof work extends fc.Arbitrary<infer One> ? One : never;

function happeningsOf({ kind, shards }: Work, name: string): Happening[] {
  const on = (step: Branch['step'] | 'alone' | 'define'): Happening[] =>
    shards.map((log) => ({ log, step, name }));
  if (kind === 'alone' || kind === 'define') return on(kind).slice(0, 1);
  if (kind === 'with DDL')
    return [...on('prepare'), { log: metadataLog, step: 'decide', name }, ...on('commit')];
  return [...on('prepare'), ...on(kind)];
}

/** What happened in a primary cluster, and what its logs show of it. `from` of an item is its place in the history. */
function history(works: readonly Work[], skews: readonly number[], random: fc.GeneratorValue) {
  const open = works.map((one, index) => happeningsOf(one, `1-1-${String(index)}`));
  const happened: Happening[] = [];
  const logs = skews.map((): Spooled[] => []);
  const unknown = skews.map((): Spooled[] => []);
  let now = 1e9;
  const look = (log: number): void => {
    const [askedAt, at] = [now, now + (skews[log] ?? 0)];
    now += 1;
    const mark: Spooled = { kind: 'mark', at, askedAt, knownAt: now, offset: 0, segment: 1 };
    logs[log]?.push(...(unknown[log] ?? []).splice(0).map((item) => ({ ...item, knownAt: now })), mark);
  };
  while (open.length > 0) {
    now += random(fc.constantFrom, 100, 100, 1000, 40_000);
    if (random(fc.nat, 2) === 0) look(random(fc.nat, shardCount));
    const index = random(fc.nat, Math.min(3, open.length - 1));
    const next = open[index]?.shift() ?? expect.fail();
    if (open[index]?.length === 0) open.splice(index, 1);
    const { log, step, name } = next;
    const common = {
      at: now + (skews[log] ?? 0),
      knownAt: 0,
      from: happened.length,
      to: happened.length,
      segment: 1,
    };
    const branch = step === 'alone' || step === 'define' || step === 'decide' ? null : { step, name };
    unknown[log]?.push(
      step === 'decide'
        ? {
            ...common,
            kind: 'metadata',
            commits: [name],
            endsRound: true,
            isOrdered: true,
            position: positionAfter(null),
          }
        : {
            ...common,
            kind: 'transaction',
            source,
            number: happened.length + 1,
            branch,
            defines: step === 'define',
            undone: [],
          },
    );
    happened.push(next);
  }
  for (const _ of [1, 2]) {
    now += 1e9;
    for (const log of skews.keys()) look(log);
  }
  return { happened, logs };
}

/** A standby that notes which parts it has applied. */
class Standby {
  readonly backlogs = Array.from({ length: shardCount + 1 }, () => new Backlog());
  readonly applied: number[] = [];
  readonly taken = new Set<number>();
  readonly defined = new Set<Item>();
  gtids = GtidSet.empty;

  round(afterStep: () => void): boolean {
    const logs = this.backlogs;
    const metadata = logs[metadataLog] ?? expect.fail();
    const { cut } = chooseRound({ metadata, logs, awaited: logs, latest: Infinity, margin, isFinal: false });
    const goal = new Map(cut);
    while (!isEmpty(goal)) {
      const step = nextStep(goal, (item) => this.defined.has(item));
      if ('defines' in step) {
        this.defined.add(step.defines.items[0] ?? expect.fail());
        continue;
      }
      const decided = decidedIn(step.cut);
      for (const [log, count] of step.cut) {
        const { items, committed, gtids } = log.take(count, decided);
        goal.set(log, (goal.get(log) ?? 0) - count);
        for (const item of items) if (item.kind !== 'mark') this.taken.add(item.from);
        for (const item of committed) expect(this.defined.has(item)).toBe(item.defines);
        this.applied.push(
          ...[...committed, ...items.filter((item) => item.kind === 'metadata')].map(({ from }) => from),
        );
        this.gtids = this.gtids.union(gtids);
      }
      afterStep();
    }
    return !isEmpty(cut);
  }

  /** The logs arrive at different speeds. */
  follow(
    logs: Spooled[][],
    random: fc.GeneratorValue,
    checks: { step?: () => void; round?: () => void },
  ): void {
    while (logs.some((log) => log.length > 0)) {
      const log = random(fc.constantFrom, ...[...logs.keys()].filter((index) => logs[index]?.length !== 0));
      for (const item of logs[log]?.splice(0, 1 + random(fc.nat, 5)) ?? []) this.backlogs[log]?.add(item);
      while (this.round(() => checks.step?.())) checks.round?.();
    }
  }
}

const skewsUpTo = (most: number) =>
  fc.array(fc.integer({ min: -most, max: most }), { minLength: shardCount + 1, maxLength: shardCount + 1 });
const works = fc.array(work, { maxLength: 25, size: 'max' });

test('each committed transaction is applied once, whole and in order, whatever the clocks say', async () => {
  const anySkews = fc.oneof(skewsUpTo(0), skewsUpTo(50_000), skewsUpTo(1e8));
  await fc.assert(
    fc.property(works, anySkews, fc.gen(), (all, skews, random) => {
      const { happened, logs } = history(all, skews, random);
      const aborted = new Set(happened.filter(({ step }) => step === 'rollback').map(({ name }) => name));
      const parts = [...happened.entries()].filter(
        ([, { step, name }]) => step !== 'commit' && !aborted.has(name),
      );
      const standby = new Standby();
      standby.follow(logs, random, {
        step() {
          const begun = new Set(standby.applied.map((index) => happened[index]?.name));
          const whole = parts.filter(([, { name }]) => begun.has(name)).map(([index]) => index);
          expect(standby.applied.toSorted((one, other) => one - other)).toEqual(whole);
        },
      });
      expect(standby.applied).toHaveLength(parts.length);
      expect(standby.gtids.size).toBe(happened.filter(({ log }) => log !== metadataLog).length);
      // A part that began after another one had ended may depend on its rows.
      const overtaken = parts.filter(([index, { log, name }]) => {
        const end = happened.findLastIndex((one) => one.log === log && one.name === name);
        return standby.applied
          .slice(0, standby.applied.indexOf(index))
          .some((other) => other > end && happened[other]?.log === log);
      });
      expect(overtaken).toEqual([]);
    }),
    { numRuns: 150 },
  );
});

test('a round ends on the right side of each change of the definitions, although the clocks differ a little', async () => {
  await fc.assert(
    fc.property(works, skewsUpTo(margin / 2 - 1), fc.gen(), (all, skews, random) => {
      const { happened, logs } = history(all, skews, random);
      const standby = new Standby();
      standby.follow(logs, random, {
        round() {
          const wrong = [...happened.keys()].filter(
            (entry) =>
              happened[entry]?.step === 'decide' &&
              (standby.taken.has(entry)
                ? happened.some(
                    ({ step }, index) =>
                      index < entry && step !== 'commit' && !standby.taken.has(index) && isFirstLeft(index),
                  )
                : [...standby.taken].some((index) => index > entry)),
          );
          expect(wrong).toEqual([]);
        },
      });
      /** A log that waits behind a commit whose prepare looks later is held back on purpose. */
      function isFirstLeft(index: number): boolean {
        return standby.backlogs.some(({ items: [first] }) => first?.kind !== 'mark' && first?.from === index);
      }
    }),
    { numRuns: 150 },
  );
});

test('a clock is corrected only when it is proven wrong, and anew after a jump', () => {
  const clocks = new Clocks();
  const [right, wrong] = [clocks.add(0), clocks.add(0)];
  right.read(1_020_000, 1_000_000, 1_030_000);
  wrong.read(6_015_000, 1_000_000, 1_030_000);
  expect([right.offset, wrong.offset, clocks.offset, clocks.margin]).toEqual([0, 5_000_000, 0, 30_000]);
  wrong.read(2_001_000, 2_000_000, 2_002_000);
  expect(wrong.offset).toBe(0);
});

test('clocks that agree get the same offset, or the difference that their own site has measured', () => {
  const clocks = new Clocks();
  const [metadata, shard] = [clocks.add(0), clocks.add(0)];
  metadata.read(1_036_000, 1_000_000, 1_038_000);
  shard.read(1_031_000, 1_000_000, 1_030_000);
  expect([metadata.offset, shard.offset]).toEqual([16_000, 16_000]);
  shard.ahead = 3000;
  shard.read(2_031_000, 2_000_000, 2_030_000);
  expect([metadata.offset, shard.offset, clocks.margin]).toEqual([16_000, 19_000, 10_000]);
});

test("the follower's clock passes the times of an earlier process", () => {
  const clocks = new Clocks();
  const later = clocks.now() + 3_600_000_000;
  clocks.pass(later);
  expect(clocks.now()).toBeGreaterThan(later);
});
