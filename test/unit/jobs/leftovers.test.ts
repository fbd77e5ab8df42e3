import { expect, it } from 'vitest';
import { moveLeftovers } from '../../../src/features/moves/missions/expand-cluster/leftovers.ts';
import { repartitionLeftovers } from '../../../src/features/moves/missions/repartition/leftovers.ts';
import { missions } from '../../../src/main/job-types.ts';

it('the marks of repartitionings are read before the leftovers of moves drop their database', () => {
  const order = [...new Set(missions.flatMap(({ leftovers }) => leftovers ?? []))];
  expect(order.filter((one) => one === moveLeftovers || one === repartitionLeftovers)).toEqual([
    repartitionLeftovers,
    moveLeftovers,
  ]);
});
