import { expect, it } from 'vitest';
import { CheckQueue } from '../../../src/control/ha/watch/check-queue.ts';

const limits = { routine: 2, urgent: 1 };

function queueOf(...keys: readonly string[]): CheckQueue<string> {
  const queue = new CheckQueue<string>(limits);
  keys.forEach((key, index) => {
    queue.add(key, index);
  });
  return queue;
}

const keysOf = (looks: readonly { readonly key: string }[]): readonly string[] => looks.map(({ key }) => key);

it('limits the number of parallel checks, and starts the oldest ones first', () => {
  const queue = queueOf('a', 'b', 'c');
  expect(queue.admit(10, 9)).toEqual([
    { key: 'a', kind: 'routine', lateMs: 10 },
    { key: 'b', kind: 'routine', lateMs: 9 },
  ]);
  expect(queue.admit(11, 9)).toEqual([]);
  expect([queue.nextAt(), queue.overdue(20, 15)]).toEqual([Number.POSITIVE_INFINITY, 1]);
  queue.done('a', 12, { inMs: 100 });
  expect(keysOf(queue.admit(12, 9))).toEqual(['c']);
  expect(queue.overdue(20, 15)).toBe(0);
});

it('has separate places for urgent checks, so that neither kind waits for the other', () => {
  const queue = queueOf('a', 'b', 'c', 'd', 'e');
  queue.admit(10, 9);
  queue.checkNow('e', 11);
  queue.checkNow('d', 12);
  expect(queue.admit(13, 9)).toEqual([{ key: 'e', kind: 'urgent', lateMs: 2 }]);
  queue.done('a', 14, { inMs: 100 });
  // Urgent checks never use the place of regular checks.
  expect(queue.admit(14, 9)).toEqual([{ key: 'c', kind: 'routine', lateMs: 12 }]);
  queue.done('e', 15, { inMs: 100 });
  expect(keysOf(queue.admit(15, 9))).toEqual(['d']);
});

it('repeats a check if it is requested during a running one', () => {
  const queue = queueOf('a');
  queue.admit(0, 9);
  queue.checkNow('a', 5);
  expect(queue.admit(6, 9)).toEqual([]);
  queue.done('a', 20, { inMs: 30_000 });
  expect(queue.admit(20, 9)).toEqual([{ key: 'a', kind: 'urgent', lateMs: 15 }]);
  queue.done('a', 30, { inMs: 30_000 });
  expect([queue.nextAt(), queue.admit(30, 9)]).toEqual([30_030, []]);
});

it('runs every check at some time, however often others are due', () => {
  const queue = new CheckQueue<number>(limits);
  for (let key = 0; key < 50; key += 1) queue.add(key, 0);
  const looks = new Map<number, number>();
  let running: readonly number[] = [];
  for (let now = 0; now < 1000; now += 10) {
    queue.checkNow(0, now);
    for (const key of running) queue.done(key, now, { inMs: key % 2 === 0 ? 0 : 20 });
    running = queue.admit(now, 9).map(({ key }) => key);
    for (const key of running) looks.set(key, (looks.get(key) ?? 0) + 1);
  }
  const counts = [...looks.entries()].filter(([key]) => key !== 0).map(([, count]) => count);
  expect(counts).toHaveLength(49);
  expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(2);
  expect(looks.get(0)).toBeGreaterThan(90);
});

it('frees the place of a check only once: when requested, or at its end', () => {
  const queue = queueOf('a', 'b', 'c', 'd');
  queue.admit(10, 9);
  queue.freePlace('a');
  queue.freePlace('a');
  expect(keysOf(queue.admit(11, 9))).toEqual(['c']);
  queue.done('a', 12, { inMs: 100 });
  expect(keysOf(queue.admit(12, 9))).toEqual([]);
});

it('starts fewer checks with a smaller share of the places, but at least one of each kind', () => {
  const queue = new CheckQueue<number>({ routine: 8, urgent: 4 });
  for (let key = 0; key < 20; key += 1) queue.add(key, 0);
  queue.share = 1 / 16;
  for (const key of [18, 19]) queue.checkNow(key, 1);
  expect(queue.admit(1, 99).map(({ key }) => key)).toEqual([18, 0]);
  queue.share = 1 / 2;
  expect(queue.admit(1, 99).map(({ key }) => key)).toEqual([19, 1, 2, 3]);
});

it('skips suspended checks, and runs them after the last release', () => {
  const queue = queueOf('a');
  queue.hold('a');
  queue.hold('a');
  queue.checkNow('a', 1);
  queue.letGo('a');
  expect([queue.admit(2, 9), queue.nextAt(), queue.overdue(9000, 0)]).toEqual([
    [],
    Number.POSITIVE_INFINITY,
    0,
  ]);
  queue.letGo('a');
  expect(keysOf(queue.admit(3, 9))).toEqual(['a']);
});

it('never runs two checks of a key in parallel, also if it was removed and added again', () => {
  const queue = queueOf('a');
  queue.admit(0, 9);
  queue.remove('a');
  expect(queue.keys()).toEqual([]);
  queue.add('a', 1);
  queue.checkNow('a', 1);
  expect(queue.admit(2, 9)).toEqual([]);
  queue.done('a', 3, { inMs: 100 });
  expect(keysOf(queue.admit(3, 9))).toEqual(['a']);
  queue.remove('a');
  queue.done('a', 4, { inMs: 0 });
  expect([queue.keys(), queue.admit(5, 9), queue.nextAt()]).toEqual([[], [], Number.POSITIVE_INFINITY]);
});
