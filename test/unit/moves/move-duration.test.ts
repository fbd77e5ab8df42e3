import { expect, it } from 'vitest';
import { estimateMove } from '../../../src/features/moves/core/move-duration.ts';

const gibibyte = 1024 ** 3;

it('the duration of a move is estimated from earlier moves, whatever their size', () => {
  const earlier = [
    { bytes: 1000, ms: 4000 },
    { bytes: 0, ms: 6000 },
    // It had to wait for somebody.
    { bytes: 5000, ms: 3_600_000 },
    { bytes: gibibyte, ms: 106_000 },
  ];
  expect(estimateMove(0, earlier)).toBe(6000);
  expect(estimateMove(2 * gibibyte, earlier)).toBe(206_000);
});

it('without earlier moves a larger table still takes longer', () => {
  expect(estimateMove(gibibyte, [])).toBeGreaterThan(2 * estimateMove(0, []));
});
