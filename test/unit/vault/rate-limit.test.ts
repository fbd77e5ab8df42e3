import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { RateLimit } from '../../../src/vault/image/rate-limit.ts';

const mebibyte = 1024 * 1024;

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] }));
afterEach(() => void vi.useRealTimers());

/** The time in ms that ten pieces of 1 MiB need. */
async function tenPieces(limit: RateLimit): Promise<number> {
  const begunAt = performance.now();
  for (let piece = 0; piece < 10; piece += 1)
    await Promise.all([limit.pass(mebibyte), vi.runAllTimersAsync()]);
  return performance.now() - begunAt;
}

test('a transfer keeps its limit, also after a pause, until the limit is lifted', async () => {
  const limit = new RateLimit();
  expect(await tenPieces(limit)).toBe(0);
  limit.mibPerSecond = 10;
  expect(await tenPieces(limit)).toBe(1000);
  await vi.advanceTimersByTimeAsync(60_000);
  // The first piece was transferred during the pause.
  expect(await tenPieces(limit)).toBe(900);
  limit.mibPerSecond = Infinity;
  expect(await tenPieces(limit)).toBe(0);
});
