import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { AuditedTransfers } from '../../support/update/audited-transfers.ts';
import { UpdateGround, updateMs } from '../../support/update/update-ground.ts';

vi.setConfig({ testTimeout: updateMs, hookTimeout: updateMs });

let ground: UpdateGround;

beforeAll(async () => {
  ground = await UpdateGround.start('127.0.145');
});

afterAll(() => ground.installation.close());

test('the metadata cluster is updated while it decides about transactions over two shards', async () => {
  const { older, newer } = ground;
  await ground.done('add_nodes', { cluster_id: '-1', nodes: '2' });
  const id = await ground.createCluster({ ha_mode: 'no_rep', shards: '2', nodes: '1' });
  const transfers = await AuditedTransfers.open(await ground.cluster(id));
  await ground.installNewer();
  const job = await transfers.during(async () => {
    const waiting = await ground.untilCutover('-1');
    expect(await ground.versions('-1')).toEqual([[older, newer, newer]]);
    await ground.cutOver('-1', waiting);
    return ground.installation.ended(waiting, updateMs);
  });
  expect(job.error).toBeNull();
  await ground.expectAll('-1', newer);
  await ground.expectAll(id, older);
});
