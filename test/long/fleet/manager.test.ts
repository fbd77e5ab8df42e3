import { existsSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { StorageNode } from '../../../src/base/core/model.ts';
import { pause } from '../../../src/base/core/timing.ts';
import { isSuperReadOnly } from '../../../src/base/engines/mysql/replication/read-only.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { connectionLimit } from '../../../src/base/engines/mysql/variables/sizes.ts';
import { readMetadataCredentials } from '../../../src/control/manager/secrets.ts';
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
    metadataOnMachine: true,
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

it('the doctor names saved transactions and a large audit log without a limit', async () => {
  const doctor = async () =>
    JSON.stringify(await installation.client.submit({ job_type: 'doctor', paras: {}, user_name: 'test' }));
  const [machine] = await probe.rows("SELECT logdir FROM server_nodes WHERE machine_type = 'storage'");
  const directory = join(String(machine?.['logdir']), 'saved-transactions');
  await mkdir(directory);
  await writeFile(join(directory, 'node.job7.sql'), 'BEGIN');
  await probe.change(
    'INSERT INTO kluster_audit (id, entry, code) SELECT 1000000, entry, code FROM kluster_audit LIMIT 1',
  );
  expect(await doctor()).toMatch(/saved_transactions.*node\.job7\.sql.*audit_log_unlimited/);
  await rm(directory, { recursive: true });
  await probe.change('DELETE FROM kluster_audit WHERE id >= 1000000');
  expect(await doctor()).not.toMatch(/saved_transactions|audit_log_unlimited/);
}, 60_000);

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

it('the metadata servers grow with the catalog while they run, and the doctor says when they are too small', async () => {
  await installation.done('add_nodes', { cluster_id: '-1', nodes: '1' });
  await probe.change(`INSERT INTO mysql.innodb_table_stats (database_name, table_name, n_rows, clustered_index_size, sum_of_other_index_sizes)
       VALUES (DATABASE(), 'large', 1, 400 * 64, 0)`);
  const { user, password } = (await readMetadataCredentials(installation.home)) ?? expect.fail('no account');
  const sizes = `SELECT @@innodb_buffer_pool_size >> 20 AS pool, @@innodb_redo_log_capacity >> 20 AS redo,
    (SELECT COUNT(*) FROM performance_schema.replication_applier_status_by_worker WHERE SERVICE_STATE = 'ON') AS appliers`;
  const { nodes } = (await installation.client.status()).metadata;
  expect(nodes).toHaveLength(2);
  for (const { hostaddr, port, role } of nodes)
    await eventually(async () => {
      expect(
        await withMysql({ hostaddr, port, user, password }, AbortSignal.timeout(5000), (session) =>
          session.query(sizes),
        ),
      ).toEqual([{ pool: 128, redo: 128, appliers: role === 'source' ? 0 : 4 }]);
    }, 120_000);
  expect(await probe.rows('SELECT memory_mb FROM kluster_instances WHERE meta_node_id IS NOT NULL')).toEqual([
    { memory_mb: 328 },
    { memory_mb: 328 },
  ]);
  await eventually(() => probe.change('SET GLOBAL innodb_buffer_pool_size = 67108864'));
  await eventually(async () => {
    expect(
      JSON.stringify(await installation.client.submit({ job_type: 'doctor', paras: {}, user_name: 'test' })),
    ).toContain('metadata_too_small');
  });
}, 400_000);
