import { expect, it, onTestFinished } from 'vitest';
import { EventLoopLimit, nextShare } from '../../../src/control/ha/watch/load-limit.ts';

it('allows fewer parallel checks while the event loop is late, and more afterwards', () => {
  let share = 1;
  for (let reading = 0; reading < 20; reading += 1) share = nextShare(share, 200);
  expect(share).toBe(1 / 16);
  expect(nextShare(share, 80)).toBe(share);
  for (let reading = 0; reading < 20; reading += 1) share = nextShare(share, 1);
  expect(share).toBe(1);
});

it('allows less at once after a time in which nothing could run', () => {
  const limit = new EventLoopLimit();
  onTestFinished(() => limit.close());
  const before = limit.share();
  const until = performance.now() + 300;
  while (performance.now() < until);
  expect(limit.share()).toBeLessThan(before);
});
