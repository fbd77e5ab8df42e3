import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { textOf } from '../../../src/base/engines/sql.ts';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { expectHealthy } from '../../support/healthy.ts';
import { Metrics } from '../../support/api/metrics.ts';
import { TestInstallation } from '../../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';

const layout = { network: '127.0.71', machines: 1 };
const cluster = { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '1', dbcfg: '1', max_connections: '50' };
const oldKey = 'what the operator has kept first';
const key = 'what the operator has kept';
const archivedMs = 60_000;
const managerPort = 35_001;

// Long, because a restore starts several servers in sequence.
vi.setConfig({ testTimeout: 900_000 });

let installation: TestInstallation;
let probe: CatalogProbe;
let vault = '';
/** Created before the test, because it must still exist when the installation ends. */
let secondHome = '';

async function start(home: string): Promise<void> {
  installation = await TestInstallation.start(home, layout);
  probe = await CatalogProbe.open(installation.home);
  await installation.done('create_backup_storage', { name: 'place', stype: 'LOCAL', path: vault });
}

async function query(id: number, ...statements: readonly string[]): Promise<readonly string[]> {
  const [comp] = (await probe.cluster(id)).comps;
  if (comp === undefined) throw new Error('the cluster has no compute node');
  return probe.onCompute(comp, async (session) => {
    let rows: readonly string[] = [];
    for (const statement of statements)
      rows = (await session.query(statement)).map((row) => textOf(row, 'v'));
    return rows;
  });
}

async function answer(jobType: string, paras: Record<string, unknown>) {
  const reply = await installation.emit({ version: '1.0', job_type: jobType, paras });
  return reply['attachment'] as Record<string, unknown>;
}

beforeAll(async () => {
  vault = join(await ownDirectory(), 'backups');
  secondHome = await scratchDirectory();
  await start(await scratchDirectory());
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

test('when everything is lost, the place and the key bring a cluster back', async () => {
  const made = await installation.done('create_cluster', {
    ...cluster,
    nick_name: 'shop',
    enable_backup_encrypt: '1',
    backup_encrypt_key: oldKey,
  });
  const id = String(Number(made.attachment?.['cluster_id']));
  await query(
    Number(id),
    'CREATE TABLE orders (id serial PRIMARY KEY, v text)',
    "INSERT INTO orders (v) VALUES ('before the backup')",
  );
  await installation.done('manual_backup_cluster', { cluster_id: id });
  await installation.done('update_backup_encrypt', {
    cluster_id: id,
    enable_backup_encrypt: '1',
    backup_encrypt_key: key,
  });
  await query(Number(id), "INSERT INTO orders (v) VALUES ('after the backup')");
  const lastMoment = await timeAfterCommits();
  const [tried] = await Promise.all([
    installation.done('verify_backup', { cluster_id: id }),
    // `kluster status` shows this time.
    eventually(async () => {
      const { shards } = await installation.client.cluster(id);
      expect(Date.parse(shards[0]?.archive?.stored_until ?? '')).toBeGreaterThan(Date.parse(lastMoment));
    }, archivedMs),
  ]);
  expect(Number(tried.attachment?.['tables'])).toBeGreaterThan(0);
  const { text } = await Metrics.at(`${layout.network}.1`, managerPort);
  expect(text).toMatch(/^kluster_backup_verified_timestamp_seconds\{.*\} 1\d{9}/m);
  const lost = installation.home.directory;
  await probe.close();
  await installation.close();
  await rm(lost, { recursive: true });

  await start(secondHome);
  const without = await answer('find_backups', {});
  expect(without).toMatchObject({ clusters: [{ unreadable: 'it is encrypted: give its key' }] });
  const withOld = await answer('find_backups', { backup_encrypt_key: oldKey });
  expect(withOld).toMatchObject({ clusters: [{ unreadable: 'it has another key' }] });
  const found = await answer('find_backups', { backup_encrypt_key: key });
  expect(found).toMatchObject({ clusters: [{ nick_name: 'shop', shards: '1', backups: '1' }] });

  const [imported, empty] = await Promise.all([
    installation.done('import_backups', { backup_encrypt_key: key }),
    installation.done('create_cluster', { ...cluster, ha_mode: 'rbr', nodes: '3' }),
  ]);
  const clusters = imported.attachment?.['clusters'] as unknown as readonly [{ cluster_id: string }];
  const again = Number(empty.attachment?.['cluster_id']);
  await installation.done('cluster_restore', {
    src_cluster_id: clusters[0].cluster_id,
    dst_cluster_id: String(again),
    restore_time: lastMoment,
  });
  expect(await query(again, 'SELECT v FROM orders ORDER BY id')).toEqual([
    'before the backup',
    'after the backup',
  ]);
  await expectHealthy(installation.client);
});
