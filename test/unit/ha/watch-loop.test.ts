import { setTimeout as sleep } from 'node:timers/promises';
import { pino } from 'pino';
import { afterEach, expect, it, vi } from 'vitest';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { WatchLoop, type CheckContext, type WatchDuty } from '../../../src/control/ha/watch/watch-loop.ts';
import { WatchMetrics } from '../../../src/control/ha/watch/watch-metrics.ts';

const onLostLeadership = vi.fn<(error: KlusterError) => void>();
let loop: WatchLoop<string> | undefined;

afterEach(async () => {
  await loop?.stop();
  onLostLeadership.mockClear();
});

function watch(duty: Partial<WatchDuty<string>> & Pick<WatchDuty<string>, 'check'>): WatchLoop<string> {
  const context = { logger: pino({ level: 'silent' }), metrics: new WatchMetrics(), onLostLeadership };
  loop = new WatchLoop<string>(context, {
    subject: 'things',
    limits: { routine: 2, urgent: 1 },
    failed: () => ({ inMs: 1 }),
    ...duty,
  });
  loop.start();
  return loop;
}

/** Checks that run until the test ends them. */
class Pending {
  readonly began: string[] = [];
  readonly #ends: (() => void)[] = [];
  readonly check = async (key: string, { signal }: CheckContext): Promise<{ readonly inMs: number }> => {
    this.began.push(key);
    await new Promise<void>((resolve) => {
      this.#ends.push(resolve);
      signal.addEventListener('abort', () => {
        resolve();
      });
    });
    return { inMs: 60_000 };
  };

  end(): void {
    this.#ends.shift()?.();
  }
}

it('keeps a limited number of checks running, urgent ones first', async () => {
  const pending = new Pending();
  const things = watch(pending);
  for (const key of ['a', 'b', 'c', 'd']) things.add(key);
  await expect.poll(() => pending.began).toEqual(['a', 'b']);
  things.checkNow('d');
  await expect.poll(() => pending.began).toEqual(['a', 'b', 'd']);
  await sleep(50);
  expect(pending.began).toEqual(['a', 'b', 'd']);
  pending.end();
  await expect.poll(() => pending.began).toEqual(['a', 'b', 'd', 'c']);
});

it('stops running checks, waits for them, and starts no others', async () => {
  const pending = new Pending();
  const things = watch(pending);
  for (const key of ['a', 'b', 'c']) things.add(key);
  await expect.poll(() => pending.began).toHaveLength(2);
  await things.stop();
  await sleep(20);
  expect(pending.began).toHaveLength(2);
});

it('does not check a key while its checks are suspended, and checks it at once afterwards', async () => {
  const began: string[] = [];
  const things = watch({
    check: (key) => {
      began.push(key);
      return Promise.resolve({ inMs: 60_000 });
    },
  });
  things.add('a');
  await expect.poll(() => began).toEqual(['a']);
  await things.without('a', async () => {
    things.checkNow('a');
    await sleep(50);
    expect(began).toEqual(['a']);
  });
  await expect.poll(() => began).toEqual(['a', 'a']);
});

it('continues after a failed check, and after a failed reading of the list of keys', async () => {
  let reads = 0;
  let checks = 0;
  const things = watch({
    refreshMs: 1,
    refresh: () => {
      reads += 1;
      if (reads === 1) return Promise.reject(new Error('not now'));
      loop?.add('a');
      return Promise.resolve();
    },
    check: () => {
      checks += 1;
      return Promise.reject(new Error('no answer'));
    },
  });
  await expect.poll(() => checks, { timeout: 10_000 }).toBeGreaterThan(2);
  expect(onLostLeadership).not.toHaveBeenCalled();
  await things.stop();
});

it('ends when another manager leads, and reports this once', async () => {
  let checks = 0;
  const things = watch({
    check: () => {
      checks += 1;
      return Promise.reject(new KlusterError('stale_epoch', 'another one leads'));
    },
  });
  things.add('a');
  await expect.poll(() => onLostLeadership.mock.calls).toHaveLength(1);
  things.checkNow('a');
  await sleep(20);
  expect(checks).toBe(1);
});
