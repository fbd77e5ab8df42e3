import { expect, test } from 'vitest';
import { processUse } from '../../../src/agent/series/server-figures.ts';

test('processor time and memory are those that the kernel reports to the process itself', async () => {
  const { user, system } = process.cpuUsage();
  const use = await processUse(process.pid);
  // The kernel counts in steps of 10 ms.
  expect(use?.cpuSeconds).toBeGreaterThan((user + system) / 1e6 - 0.05);
  expect(use?.memoryBytes).toBeGreaterThan(process.memoryUsage.rss() / 2);
  expect(use?.memoryBytes).toBeLessThan(process.memoryUsage.rss() * 2);
});

test('a process that has ended uses nothing', async () => {
  // Larger than any process id.
  expect(await processUse(2 ** 22 + 1)).toBeNull();
});
