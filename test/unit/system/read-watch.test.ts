import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { ReadWatch } from '../../../src/base/system/read-watch.ts';
import { whileWorking } from '../../../src/base/system/file-work.ts';
import { childIdentity } from '../../../src/base/system/process-identity.ts';
import { pause } from '../../../src/base/core/timing.ts';

test('the idle time of a process grows until it reads again', async () => {
  const child = spawn('cat');
  onTestFinished(() => void child.kill());
  const watch = new ReadWatch(child.pid ?? 0);
  await expect.poll(() => watch.idleMs(), { timeout: 10_000 }).toBeGreaterThan(300);
  child.stdin.write('a line');
  await once(child.stdout, 'data');
  expect(await watch.idleMs()).toBe(0);
});

test('a process whose reads are unknown never counts as idle', async () => {
  const aboveHighestPid = 2 ** 22 + 1;
  const watch = new ReadWatch(aboveHighestPid);
  await watch.idleMs();
  expect(await watch.idleMs()).toBe(0);
});

test.concurrent.each([
  ['reads', ['/dev/zero'], undefined],
  ['hangs', [], 'late'],
])('a wait is extended only for a process that works: one that %s', async (_, files, result) => {
  const child = spawn('cat', files, { stdio: ['pipe', 'ignore', 'ignore'] });
  const watched = {
    identity: childIdentity(child.pid ?? 0),
    signal: new AbortController().signal,
    everyMs: 50,
  };
  expect(await whileWorking(2000, watched, pause(3000)).finally(() => child.kill())).toBe(result);
});
