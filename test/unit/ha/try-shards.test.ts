import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ownFailures } from '../../../src/control/ha/act/try-shards.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
afterEach(() => void vi.useRealTimers());

const shards = Array.from({ length: 64 }, (_, index) => index);

/** The first `silent` shards answer nobody. */
async function check(silent: number, unreadable: readonly number[] = []) {
  let [read, sessions, mostSessions] = [0, 0, 0];
  const failures = await ownFailures(shards, {
    async inSession(work) {
      sessions += 1;
      mostSessions = Math.max(mostSessions, sessions);
      await work((shard) => {
        const fails = shard < silent || unreadable.includes(shard);
        if (fails) vi.advanceTimersByTime(5000);
        else read += 1;
        return Promise.resolve(fails ? 'timeout' : null);
      });
      sessions -= 1;
    },
    isHealthy: (shard) => Promise.resolve(shard >= silent),
  });
  return { read, mostSessions, failures };
}

it('reads 64 shards with four sessions', async () => {
  expect(await check(0)).toEqual({ read: 64, mostSessions: 4, failures: [] });
});

it('tries every shard that answers, however many are silent', async () => {
  expect(await check(21)).toMatchObject({ read: 43, failures: [] });
});

it('finds a shard that only this node cannot read, behind many silent ones', async () => {
  expect((await check(21, [63])).failures).toEqual([{ shard: 63, reason: 'timeout' }]);
});
