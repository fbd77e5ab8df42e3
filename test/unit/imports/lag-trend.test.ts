import { describe, expect, it } from 'vitest';
import { LagTrend } from '../../../src/features/imports/core/rows/lag-trend.ts';

/** The second at which a switch gives up; null if it still waits after ten minutes. */
function stuckAt(lagAt: (second: number) => number | null): number | null {
  const trend = new LagTrend(0);
  for (let second = 0; second <= 600; second += 1) {
    trend.add(lagAt(second), second * 1000);
    if (trend.isStuck) return second;
  }
  return null;
}

describe('the lag before a switch', () => {
  it('is awaited while the backlog of a restart shrinks, although it was lower before', () => {
    expect(stuckAt((second) => (second < 2 ? 1200 : second < 50 ? null : 70_000 - 100 * second))).toBeNull();
  });

  it('is awaited while it shrinks in rounds', () => {
    expect(stuckAt((second) => 90_000 - 100 * second + 1000 * (second % 10))).toBeNull();
  });

  it('is awaited if it still grows for a while after a restart', () => {
    const afterRestart = (second: number): number => (second < 70 ? 1000 * second : 105_000 - 500 * second);
    expect(stuckAt((second) => (second < 2 ? 1200 : second < 45 ? null : afterRestart(second)))).toBeNull();
  });

  it('is given up after three periods without changes', () => {
    expect(stuckAt(() => null)).toBe(90);
    expect(stuckAt((second) => (second < 2 ? 1200 : null))).toBe(120);
  });

  it('is given up if it stays, or grows in rounds', () => {
    expect(stuckAt(() => 5000)).toBe(120);
    expect(stuckAt((second) => 2000 + 100 * second + 1000 * (second % 10))).toBe(120);
  });

  it.each([
    [
      'a follower that crashes each minute',
      (second: number) => ((second + 55) % 60 < 20 ? 5000 + 1000 * second : null),
    ],
    ['a burst in each minute', (second: number) => 5000 + 1000 * ((second + 50) % 60)],
  ])('is given up for %s', (_, lagAt) => {
    expect(stuckAt(lagAt)).not.toBeNull();
  });
});
