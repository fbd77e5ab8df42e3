import { expect, test } from 'vitest';
import { jobId } from '../../../src/base/core/ids.ts';
import { Places, type Claim } from '../../../src/control/jobs/places.ts';

let lastId = 0;
const claim = (cluster: number, isBackground = false): Claim => ({
  id: jobId((lastId += 1)),
  clusters: [cluster],
  isBackground,
  isBackup: isBackground,
});

/** The clusters of the jobs that get one of 32 places, in this order. */
function started(claims: readonly Claim[]): readonly number[] {
  const places = new Places(32);
  const waiting = new Set(claims);
  const clusters: number[] = [];
  for (let next = places.next(claims); next !== undefined; next = places.next([...waiting])) {
    places.take(next);
    waiting.delete(next);
    clusters.push(...next.clusters);
  }
  return clusters;
}

test('fifty backups leave places for other jobs', () => {
  const clusters = started([...Array.from({ length: 50 }, (_, index) => claim(index, true)), claim(99)]);
  expect([clusters.length, clusters.at(-1)]).toEqual([17, 99]);
});

test('a cluster with many jobs gets only some places, and others come first', () => {
  expect(started([...Array.from({ length: 50 }, () => claim(1)), claim(2)])).toEqual([
    1, 2, 1, 1, 1, 1, 1, 1, 1,
  ]);
});
