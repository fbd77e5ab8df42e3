import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { EtcdClient } from '../../../src/control/leadership/etcd-client.ts';
import { LeaderLease } from '../../../src/control/leadership/leader-lease.ts';

/** The clock of the manager. It also runs while the process is suspended, unlike the timers. */
let now: number;

beforeEach(() => {
  now = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => now);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
});

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

async function pass(milliseconds: number): Promise<void> {
  for (const end = now + milliseconds; now < end;) {
    now += 10;
    await vi.advanceTimersByTimeAsync(10);
  }
}

/** A lease in an etcd that answers each heartbeat in this way. */
const lead = (beat: EtcdClient['change'], isLong = false): LeaderLease =>
  new LeaderLease({
    etcd: {
      change: beat,
      entries: () => Promise.resolve(new Map()),
      renewLease: () => Promise.resolve(isLong ? 10_000 : 2000),
      revokeLease: () => Promise.resolve(),
    },
    lease: '1',
    entry: { value: '', revision: '1', lease: '1' },
    epoch: 1,
    validUntil: 1500,
    isLong,
  });

it('a manager leads as long as its heartbeats arrive, also when each takes longer than the pause between them', async () => {
  let writeMs = 800;
  const leaderLease = lead(
    () =>
      new Promise((resolve) => {
        setTimeout(() => resolve(true), writeMs);
      }),
  );
  await pass(10_000);
  expect(leaderLease.isValid()).toBe(true);
  writeMs = 60_000;
  await pass(2500);
  expect(leaderLease.isValid()).toBe(false);
});

it('a heartbeat that is answered after the end of the lease does not extend it', async () => {
  const answers: (() => void)[] = [];
  const leaderLease = lead(() => new Promise((resolve) => void answers.push(() => resolve(true))));
  await pass(1400);
  expect(leaderLease.isValid()).toBe(true);
  // The process was suspended, and its timers are late.
  now += 200;
  answers.at(-1)?.();
  await vi.advanceTimersByTimeAsync(0);
  expect(leaderLease.isValid()).toBe(false);
});

it('a long lease outlasts pauses, and is short before the others may revoke it', async () => {
  let revocableSince: number | undefined;
  const leaderLease = lead((_conditions, [beat]) => {
    if (beat?.value !== '1') return Promise.resolve(true);
    revocableSince ??= now;
    return new Promise(() => undefined);
  }, true);
  await pass(10_000);
  now += 8000;
  await pass(299_000);
  expect([leaderLease.isValid(), revocableSince]).toEqual([true, undefined]);
  await pass(4000);
  expect(leaderLease.expiredAt).toBeLessThanOrEqual((revocableSince ?? 0) + 1500);
});
