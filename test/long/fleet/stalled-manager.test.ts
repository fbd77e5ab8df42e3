import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { latenessBetween, readWatchFigures } from '../../../bench/scale/watch-figures.ts';
import { createPlainCluster } from '../../../bench/support/clusters.ts';
import { BenchInstallation } from '../../../bench/support/installation.ts';
import { withWorkspace } from '../../../bench/support/workspace.ts';

const addresses = { manager: '127.0.24.170', machines: ['127.0.24.171'] };
const url = `http://${addresses.manager}:35001`;

async function urgentChecksAfterStall(pid: number | undefined): Promise<number> {
  if (pid === undefined) throw new Error('the process does not run');
  const before = await readWatchFigures(url);
  process.kill(pid, 'SIGSTOP');
  await sleep(2500);
  process.kill(pid, 'SIGCONT');
  await sleep(1500);
  return latenessBetween(before, await readWatchFigures(url), 'urgent').checks;
}

it('a manager checks the nodes of a stalled agent, but none after its own stall', async () => {
  await withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    await createPlainCluster(installation, { shards: '1', comps: '1', dbcfg: '1' });
    const [manager, agent] = await installation.processes();
    await expect.poll(() => urgentChecksAfterStall(manager), { timeout: 60_000 }).toBe(0);
    expect(await urgentChecksAfterStall(agent)).toBeGreaterThan(0);
  });
});
