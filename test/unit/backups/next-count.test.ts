import { expect, test } from 'vitest';
import { nextCount } from '../../../src/features/backups/agent/table-rows/read-rows.ts';

test('short rows are soon read in large groups, and long ones one by one', () => {
  expect(nextCount(1, 20)).toBe(10);
  expect(nextCount(1000, 20_000)).toBe(2000);
  expect(nextCount(1, 50_000_000)).toBe(1);
  expect(nextCount(100, 40_000_000)).toBe(10);
});
