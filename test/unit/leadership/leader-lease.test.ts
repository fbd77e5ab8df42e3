import { afterEach, beforeEach, expect, it, vi } from 'vitest';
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
const lead = (beat: () => Promise<boolean>): LeaderLease =>
  new LeaderLease({
    etcd: {
      change: beat,
      entries: () => Promise.resolve(new Map()),
      renewLease: () => Promise.resolve(2000),
      revokeLease: () => Promise.resolve(),
    },
    lease: '1',
    entry: { value: '', revision: '1', lease: '1' },
    epoch: 1,
    validUntil: 1500,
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
