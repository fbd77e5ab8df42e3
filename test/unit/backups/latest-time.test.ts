import { expect, test } from 'vitest';
import { latestTime } from '../../../src/features/backups/core/latest-time.ts';

const stored = [
  { folder: 'shard_1', until: 30 },
  { folder: 'shard_2', until: 20 },
  { folder: 'shard_3', until: null },
  { folder: 'other', until: 10 },
];

test('the shard whose logs end first decides how late a time can be restored', () => {
  expect(latestTime(['shard_1', 'shard_2'], stored)).toBe(20);
});

test('no time is promised when the state of a shard is unknown, or when nobody stores its logs any more', () => {
  expect(latestTime(['shard_1', 'shard_3'], stored)).toBeNull();
  expect(latestTime(['shard_1', 'deleted'], stored)).toBeNull();
  expect(latestTime([], stored)).toBeNull();
});
