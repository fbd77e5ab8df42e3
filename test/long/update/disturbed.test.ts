import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { AuditedTransfers } from '../../support/update/audited-transfers.ts';
import { UpdateGround, updateMs } from '../../support/update/update-ground.ts';

vi.setConfig({ testTimeout: updateMs, hookTimeout: updateMs });

let ground: UpdateGround;
let ids: Readonly<Record<'killed' | 'failing', string>>;

beforeAll(async () => {
  ground = await UpdateGround.start('127.0.143');
  ids = {
    killed: await ground.createCluster({ ha_mode: 'rbr' }),
    failing: await ground.createCluster({ ha_mode: 'rbr' }),
  };
  await ground.installNewer();
});

afterAll(() => ground.installation.close());

test('the update goes on when agents and managers are killed', async () => {
  const { installation } = ground;
  const id = ids.killed;
  const transfers = await AuditedTransfers.open(await ground.cluster(id));
  const job = await transfers.during(async () => {
    const started = await installation.submit('update_cluster', { cluster_id: id });
    // An agent dies while its server upgrades the data.
    const agents = async () =>
      (await ground.cluster(id)).shards[0]?.nodes.filter(({ status }) => status === 'manual_stop');
    await expect.poll(agents, { timeout: 60_000 }).toHaveLength(1);
    for (const { hostaddr } of (await agents()) ?? []) {
      await installation.killAgent(hostaddr);
      await installation.startAgent(hostaddr);
    }
    await installation.killManager();
    const faults = {
      mode: process.env['KLUSTER_KILLS'] === 'all' ? 'kill-everywhere' : 'kill-sampled:2:0',
      file: join(installation.home.directory, 'fault-points'),
    };
    const isOver = () =>
      installation.client.job(started).then(
        ({ phase }) => phase === 'ended',
        () => false,
      );
    let kills = 0;
    for (; !(await isOver()); kills += 1) {
      await installation.startManager(faults);
      await expect
        .poll(async () => !installation.managerRuns || (await isOver()), { timeout: updateMs })
        .toBe(true);
    }
    expect(kills).toBeGreaterThan(5);
    await installation.killManager();
    await installation.startManager();
    return installation.client.job(started);
  });
  expect(job.error).toBeNull();
  await ground.expectAll(id, ground.newer);
  await ground.expectHealthy();
});

test('after a failover to an updated replica, the former primary is updated too', async () => {
  const { installation } = ground;
  const id = ids.failing;
  const transfers = await AuditedTransfers.open(await ground.cluster(id));
  const job = await transfers.during(async () => {
    const waiting = await ground.untilCutover(id);
    const { pid } = await ground.primary(id);
    if (pid === null) throw new Error('the primary does not run');
    // The manager dies when it has stopped the former primary for its update.
    await installation.killManager();
    await installation.startManager({
      mode: 'kill:update_cluster:update_cluster/wait_cutover:stopped',
      file: '',
    });
    process.kill(pid, 'SIGKILL');
    await expect.poll(() => installation.managerRuns, { timeout: 300_000 }).toBe(false);
    await installation.startManager();
    const versions = async () => new Set((await ground.versions(id)).flat());
    await expect.poll(versions, { timeout: 300_000, interval: 1000 }).toEqual(new Set([ground.newer]));
    await ground.cutOver(id, waiting);
    return installation.ended(waiting, updateMs);
  });
  expect(job.error).toBeNull();
  await ground.expectAll(id, ground.newer);
});
