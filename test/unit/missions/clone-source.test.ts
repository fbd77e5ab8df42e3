import { expect, test } from 'vitest';
import { leastDelayed } from '../../../src/control/missions/nodes/clone-source.ts';

function chosen(delays: readonly number[], negligibleDelay?: number): number | undefined {
  const replicas = delays.map((delay, index) => ({ delay, index }));
  return leastDelayed(replicas, negligibleDelay)?.index;
}

test('the replica with the smallest lag is copied, and the last one of several', () => {
  expect(chosen([0.1, 2])).toBe(0);
  expect(chosen([0.1, 0.3])).toBe(1);
  expect(chosen([])).toBeUndefined();
});

test('a negligible lag does not change the choice', () => {
  expect(chosen([0, 14], 15)).toBe(1);
  expect(chosen([14, 0], 15)).toBe(1);
  expect(chosen([14, 20], 15)).toBe(0);
});
