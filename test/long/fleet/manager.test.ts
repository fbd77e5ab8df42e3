import { existsSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { StorageNode } from '../../../src/base/core/model.ts';
import { pause } from '../../../src/base/core/timing.ts';
import { isSuperReadOnly } from '../../../src/base/engines/mysql/replication/read-only.ts';
import { connectionLimit } from '../../../src/base/engines/mysql/variables/sizes.ts';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { loadOfManagement } from '../../support/catalog/metadata-load.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory, storagePath } from '../../support/scratch.ts';

let installation: TestInstallation;
let probe: CatalogProbe;
let id = 0;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.150',
    machines: 1,
  });
  probe = await CatalogProbe.open(installation.home);
  const job = await installation.done('create_cluster', {
    ha_mode: 'rbr',
    shards: '1',
    nodes: '3',
    comps: '2',
    dbcfg: '1',
  });
  id = Number(job.attachment?.['cluster_id']);
  await installation.done('create_backup_storage', {
    name: 'disk',
    stype: 'LOCAL',
    path: await storagePath(),
  });
  await installation.done('manual_backup_cluster', { cluster_id: String(id) });
}, 300_000);

afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

const primary = async (): Promise<StorageNode> =>
  (await probe.cluster(id)).shards[0]?.primary ?? expect.fail('there is no shard');

it('an idle cluster with archives costs at most ten statements a second, with all slow polls', async () => {
  await pause(20_000);
  const { perSecond, connections, statements } = await loadOfManagement(probe, 70_000);
  console.info(`${perSecond.toFixed(1)} statements a second\n${statements}`);
  expect(perSecond).toBeLessThanOrEqual(10);
  expect(connections).toBeLessThanOrEqual(2);
}, 180_000);

it('a shard fails over while the metadata server accepts no connections, and requests hold all usual ones', async () => {
  const old = await primary();
  const { shards } = await installation.client.cluster(String(id));
  const pid = shards[0]?.nodes.find(({ role }) => role === 'source')?.pid ?? expect.fail('no primary runs');
  await probe.onMetadata(async (session) => {
    const limit = await connectionLimit(session);
    await session.query('SET GLOBAL max_connections = 1');
    await session.query('LOCK TABLES cluster_alarm_info WRITE');
    const over = new AbortController();
    const requests = Array.from({ length: 200 }, async () => {
      while (!over.signal.aborted) await (await fetch(`${installation.url}/api/v1/alarms`)).text();
    });
    process.kill(pid, 'SIGSTOP');
    try {
      await eventually(async () => {
        const now = await primary();
        expect(now.id).not.toBe(old.id);
        expect(await probe.onStorage(now, isSuperReadOnly)).toBe(false);
      });
    } finally {
      over.abort();
      if (existsSync(`/proc/${String(pid)}`)) process.kill(pid, 'SIGCONT');
      await session.query('UNLOCK TABLES');
      await session.execute('SET GLOBAL max_connections = CAST(? AS UNSIGNED)', [limit]);
      await Promise.all(requests);
    }
  });
}, 120_000);
