import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { keptImages } from '../../../src/base/core/backups/retention.ts';

const now = new Date('2026-12-17T12:00:00Z');
const daysAgo = (days: number) => ({ takenAt: new Date(now.getTime() - days * 86_400_000).toISOString() });

test('the image before the first day is kept, older ones are not', () => {
  const images = [9, 8, 6, 1].map(daysAgo);
  expect(keptImages(images, { days: 7, images: 2 }, now)).toEqual([1, 6, 8].map(daysAgo));
});

test('some are kept however old they are', () => {
  expect(keptImages([40, 30, 20].map(daysAgo), { days: 7, images: 2 }, now)).toEqual([20, 30].map(daysAgo));
});

test('every moment of the retention has an image before it, if any image is as old', async () => {
  const ages = fc.array(fc.double({ min: 0, max: 30, noNaN: true }), { minLength: 1, maxLength: 12 });
  const days = fc.integer({ min: 0, max: 20 });
  await fc.assert(
    fc.property(ages, days, fc.integer({ min: 1, max: 4 }), (all, kept, least) => {
      const found = keptImages(all.map(daysAgo), { days: kept, images: least }, now);
      expect(found.length).toBeGreaterThanOrEqual(Math.min(least, all.length));
      const oldest = Math.max(...found.map(({ takenAt }) => now.getTime() - Date.parse(takenAt)));
      const isReached = oldest >= kept * 86_400_000;
      expect(isReached || found.length === all.length).toBe(true);
    }),
  );
});
