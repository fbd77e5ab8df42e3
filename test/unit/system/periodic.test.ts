import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { sleep } from '../../../src/base/core/timing.ts';
import { startPeriodic } from '../../../src/base/system/periodic.ts';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

it.each([
  [{}, [100, 230, 360]],
  [{ firstMs: 0 }, [0, 130, 260, 390]],
  [{ firstMs: 250 }, [250, 380]],
  [{ intervalMs: (tookMs: number) => 100 - tookMs }, [100, 200, 300, 400]],
])('with %o, runs start one interval after the end of the last one: %o', async (first, expected) => {
  const starts: number[] = [];
  const work = (signal: AbortSignal): Promise<void> => {
    starts.push(Date.now());
    return sleep(30, signal);
  };
  const periodic = startPeriodic({ intervalMs: 100, ...first, work });
  await vi.advanceTimersByTimeAsync(400);
  await periodic.stop();
  await vi.advanceTimersByTimeAsync(400);
  expect(starts).toEqual(expected);
});

it('continues after errors, and does not report the abort of the last run', async () => {
  const errors: unknown[] = [];
  const work = async (signal: AbortSignal): Promise<void> => {
    await sleep(30, signal);
    throw new Error('away');
  };
  const periodic = startPeriodic({ intervalMs: 100, work, failed: (error) => void errors.push(error) });
  await vi.advanceTimersByTimeAsync(370);
  await periodic.stop();
  expect(errors).toEqual([new Error('away'), new Error('away')]);
});
