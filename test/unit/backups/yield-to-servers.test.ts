import { spawn } from 'node:child_process';
import { constants, getPriority } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { yieldToServers } from '../../../src/features/backups/agent/operations/yield-to-servers.ts';

const gibibyte = 1024 ** 3;

test.each([
  [0.1, 0],
  [4, 8],
  [1000, 0],
])('an image of %d GiB lowers the priority by %d steps', (size, steps) => {
  const child = spawn('sleep', ['30'], { stdio: 'ignore', detached: true });
  onTestFinished(() => void child.kill('SIGKILL'));
  const { pid = 0 } = child;
  yieldToServers(pid, size * gibibyte);
  expect(getPriority(pid)).toBe(Math.min(constants.priority.PRIORITY_LOW, getPriority() + steps));
});
