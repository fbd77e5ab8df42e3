import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { AuditedTransfers } from '../../support/update/audited-transfers.ts';
import { UpdateGround, updateMs } from '../../support/update/update-ground.ts';

vi.setConfig({ testTimeout: updateMs, hookTimeout: updateMs });

let ground: UpdateGround;
let ids: Readonly<Record<'mgr' | 'no_rep' | 'fullsync_level 2', string>>;

beforeAll(async () => {
  ground = await UpdateGround.start('127.0.144');
  ids = {
    mgr: await ground.createCluster({ ha_mode: 'mgr' }),
    no_rep: await ground.createCluster({ ha_mode: 'no_rep', nodes: '1' }),
    'fullsync_level 2': await ground.createCluster({ ha_mode: 'rbr', fullsync_level: '2' }),
  };
  await ground.installNewer();
});

afterAll(() => ground.installation.close());

test('a cancel gives a group its old version again', async () => {
  const job = await ground.untilCutover(ids.mgr);
  await ground.installation.client.cancel(job);
  expect((await ground.installation.ended(job, updateMs)).error?.message).toMatch(/on request$/);
  await ground.expectAll(ids.mgr, ground.older);
});

test('a group gets a newer primary when the old one leaves it', async () => {
  const id = ids.mgr;
  const transfers = await AuditedTransfers.open(await ground.cluster(id));
  await transfers.during(() => ground.done('update_cluster', { cluster_id: id }));
  await ground.expectAll(id, ground.newer);
  await ground.done('delete_cluster', { cluster_id: id });
});

test.each(['no_rep', 'fullsync_level 2'] as const)(
  'a shard without a spare node needs consent: %s',
  async (kind) => {
    const id = ids[kind];
    const transfers = await AuditedTransfers.open(await ground.cluster(id));
    expect((await ground.run('update_cluster', { cluster_id: id })).error?.message).toContain('allow_pause');
    await ground.expectAll(id, ground.older);
    await transfers.during(() => ground.done('update_cluster', { cluster_id: id, allow_pause: '1' }));
    await ground.expectAll(id, ground.newer);
    await ground.done('delete_cluster', { cluster_id: id });
  },
);

test('so does the only metadata server', async () => {
  expect((await ground.run('update_cluster', { cluster_id: '-1' })).error?.message).toContain('allow_pause');
  await ground.done('update_cluster', { cluster_id: '-1', allow_pause: '1' });
  await ground.expectAll('-1', ground.newer);
});
