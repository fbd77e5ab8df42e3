import { expect, test } from 'vitest';
import { ClonePace } from '../../../src/base/engines/mysql/clone-pace.ts';

const gibibyte = 1024 ** 3;

/** The limits after each second with so many transactions. */
function limitsAfter(perSecond: readonly number[], bytes = gibibyte): readonly number[] {
  const pace = new ClonePace(bytes);
  let transactions = 1_000_000;
  expect(pace.limit({ transactions, at: 0 })).toBe(Infinity);
  return perSecond.map((added, second) => {
    transactions += added;
    return pace.limit({ transactions, at: 1000 * (second + 1) });
  });
}

test('a few transactions do not slow a copy down', () => {
  expect(limitsAfter([0, 5, 20])).toEqual([Infinity, Infinity, Infinity]);
});

test('a copy is slow while applications write, and during their short pauses', () => {
  expect(limitsAfter([300, 0, 0, 0, 0, 0, 21])).toEqual([24, 24, 24, 24, 24, Infinity, 24]);
});

test('large data are copied within half an hour, but never at the full speed of a disk', () => {
  expect(limitsAfter([300], 225 * gibibyte)).toEqual([128]);
  expect(limitsAfter([300], 2048 * gibibyte)).toEqual([200]);
});
