import { expect, test } from 'vitest';
import { hasOutdatedImage } from '../../../src/base/core/backups/retention.ts';

const now = new Date('2026-12-18T12:00:00Z');
const begin = new Date('2026-12-11T12:00:00Z');
const stored = [
  { folder: 'shop/shard_1', kept: ['b', 'c'] },
  { folder: 'metadata', kept: ['m', 'n'] },
];
const image = (folder: string, id: string, daysAgo = 9) => ({
  folder,
  image: id,
  takenAt: new Date(now.getTime() - daysAgo * 86_400_000).toISOString(),
});
const isOutdated = (...images: readonly ReturnType<typeof image>[]): boolean =>
  hasOutdatedImage([...images, image('metadata', 'm')], stored, begin);

test('a backup is outdated with the first image that was deleted', () => {
  expect(isOutdated(image('shop/shard_1', 'b'))).toBe(false);
  expect(isOutdated(image('shop/shard_1', 'a'))).toBe(true);
});

test('a backup from before a shard was deleted stays', () => {
  expect(isOutdated(image('shop/shard_1', 'b'), image('shop/shard_2', 'x'))).toBe(false);
});

test('a young backup stays, also while the storage seems to have lost it', () => {
  expect(isOutdated(image('shop/shard_1', 'a', 6))).toBe(false);
});
