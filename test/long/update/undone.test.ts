import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { AuditedTransfers } from '../../support/update/audited-transfers.ts';
import { UpdateGround, updateMs } from '../../support/update/update-ground.ts';

vi.setConfig({ testTimeout: updateMs, hookTimeout: updateMs });

let ground: UpdateGround;
let id: string;
let transfers: AuditedTransfers;

/** MySQL 9.7 does not come up on data with this table. */
const poison = [
  'CREATE DATABASE poison',
  'CREATE TABLE poison.t (a int PRIMARY KEY, h char(32) AS (md5(a)))',
];

async function onPrimary(statements: readonly string[]): Promise<void> {
  await ground.onNode(id, await ground.primary(id), async (session) => {
    for (const statement of statements) await session.query(statement);
  });
}

beforeAll(async () => {
  ground = await UpdateGround.start('127.0.142');
  id = await ground.createCluster({ ha_mode: 'rbr' });
  transfers = await AuditedTransfers.open(await ground.cluster(id));
  await ground.installNewer();
});

afterAll(() => ground.installation.close());

test('a cancel before the switchover brings the old version back', async () => {
  const job = await transfers.during(async () => {
    const waiting = await ground.untilCutover(id);
    await ground.installation.client.cancel(waiting);
    return ground.installation.ended(waiting, updateMs);
  });
  expect(job.error?.message).toMatch(/was cancelled on request$/);
  expect(transfers.failures).toEqual([]);
  await ground.expectAll(id, ground.older);
  await ground.expectHealthy();
});

test('a replica that does not come back stops the update, and all is undone', async () => {
  const job = await transfers.during(async () => {
    const started = await ground.installation.submit('update_cluster', { cluster_id: id });
    await ground.installation.when(started, 'planned', ({ steps }) => steps.length > 0);
    await onPrimary(poison);
    return ground.installation.ended(started, updateMs);
  });
  expect(job.error).toMatchObject({ kind: 'update_stopped' });
  expect(job.error?.message).toContain(`has not come back with MySQL ${ground.newer}`);
  expect(job.error?.message).not.toContain('Not undone');
  await onPrimary(['DROP DATABASE poison']);
  await ground.expectAll(id, ground.older);
  await ground.expectHealthy();
});

test('a former primary that does not come back is rebuilt with the new version', async () => {
  const { newer } = ground;
  const { hostaddr, port } = await ground.primary(id);
  await transfers.during(async () => {
    const waiting = await ground.untilCutover(id);
    await onPrimary(['SET sql_log_bin = 0', ...poison]);
    await ground.cutOver(id, waiting);
    const { error } = await ground.installation.ended(waiting, updateMs);
    expect(error?.message).toMatch(/has not come back.*rebuild_node/);
    expect((await ground.versions(id)).flat().toSorted()).toEqual([newer, newer, 'down']);
    const shard = String((await ground.cluster(id)).shards[0]?.shard_id);
    await ground.done('rebuild_node', {
      cluster_id: id,
      shard_id: shard,
      rb_nodes: [{ hostaddr, port: String(port) }],
    });
  });
  await ground.expectAll(id, newer);
});
