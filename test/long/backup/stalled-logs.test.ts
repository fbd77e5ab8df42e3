import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import { CatalogProbe } from '../../support/catalog/catalog-probe.ts';
import { expectHealthy } from '../../support/healthy.ts';
import { TestInstallation } from '../../support/installation.ts';
import { storedOperations } from '../../support/moving-table.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';

/** Restores to times at which binary logs could not be stored. The tests build on each other. */

vi.setConfig({ testTimeout: 900_000 });

let installation: TestInstallation;
let probe: CatalogProbe;
const vaults = { former: '', present: '', last: '' };
let [source, target] = [0, 0];

async function createCluster(): Promise<number> {
  const paras = { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '1', dbcfg: '1', max_connections: '50' };
  return Number((await installation.done('create_cluster', paras)).attachment?.['cluster_id']);
}

async function query(cluster: number, statement: string): Promise<unknown> {
  const [comp = expect.fail('the cluster has no compute node')] = (await probe.cluster(cluster)).comps;
  return probe.onCompute(comp, (session) => session.query(statement));
}

const backUp = (storage: string): Promise<JobJson> =>
  installation.done('manual_backup_cluster', { cluster_id: String(source), urgent: '1', storage });

const restore = (time: string): Promise<JobJson> =>
  installation.run('cluster_restore', {
    src_cluster_id: String(source),
    dst_cluster_id: String(target),
    restore_time: time,
  });

async function withoutDirectory<T>(path: string, work: () => Promise<T>): Promise<T> {
  await rename(path, `${path}.aside`);
  await writeFile(path, 'no directory');
  try {
    return await work();
  } finally {
    await rm(path);
    await rename(`${path}.aside`, path);
  }
}

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.217',
    machines: 1,
  });
  probe = await CatalogProbe.open(installation.home);
  for (const name of ['former', 'present', 'last'] as const) {
    vaults[name] = join(await ownDirectory(), name);
    await installation.done('create_backup_storage', { name, stype: 'LOCAL', path: vaults[name] });
  }
  [source, target] = [await createCluster(), await createCluster()];
  await query(source, 'CREATE TABLE t (id int PRIMARY KEY)');
  await backUp('former');
}, 600_000);
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

test('another storage takes over from a broken one, and a time after the end of the former logs is refused', async () => {
  const time = await withoutDirectory(vaults.former, async () => {
    await query(source, 'INSERT INTO t VALUES (1)');
    const stalled = await timeAfterCommits();
    await backUp('present');
    // The storage comes back when its archives have ended.
    const operations = async (): Promise<string> => (await storedOperations(installation)).join();
    await expect.poll(operations, { timeout: 60_000 }).not.toContain('former');
    return stalled;
  });
  expect(await restore(time)).toMatchObject({
    status: 'failed',
    error: { kind: 'restore_time_unreachable' },
  });
});

test('a time after the logs of the metadata have stalled is refused', async () => {
  await expectHealthy(installation.client);
  const folders = await readdir(vaults.present, { recursive: true });
  const metadata =
    folders.find((path) => path.endsWith('/metadata/logs')) ?? expect.fail('no logs of the metadata');
  const job = await withoutDirectory(join(vaults.present, metadata), async () => {
    await query(source, 'CREATE TABLE later (id int PRIMARY KEY)');
    return restore(await timeAfterCommits());
  });
  expect(job.error).toMatchObject({
    kind: 'restore_time_unreachable',
    message: expect.stringContaining('/metadata'),
  });
});

test('an idle time at the end of complete former logs is restored', async () => {
  await query(source, 'INSERT INTO t VALUES (2)');
  const time = await timeAfterCommits();
  // An archiver pauses for up to a minute after errors.
  await expectHealthy(installation.client, 180_000);
  await backUp('last');
  await query(source, 'INSERT INTO t VALUES (3)');
  expect(await restore(time)).toMatchObject({ status: 'done', notes: [] });
  expect(await query(target, 'SELECT id FROM t ORDER BY id')).toEqual([{ id: 1 }, { id: 2 }]);
});

test('a restore that has waited for its time does not replace rows that its target has got meanwhile', async () => {
  const used = await createCluster();
  const time = new Date(Date.now() + 20_000).toISOString();
  const paras = { src_cluster_id: String(source), dst_cluster_id: String(used), restore_time: time };
  const job = await installation.submit('cluster_restore', paras);
  const states = async (): Promise<readonly string[]> =>
    (await installation.client.job(job)).steps.map(({ state }) => state);
  await expect.poll(states, { timeout: 60_000 }).toContain('running');
  await query(used, 'CREATE TABLE early AS SELECT 1 AS id');
  expect(await installation.ended(job)).toMatchObject({
    status: 'failed',
    error: { kind: 'invalid_parameters' },
  });
  expect(await query(used, 'SELECT id FROM early')).toEqual([{ id: 1 }]);
});

test('the encryption can be changed while a former storage is broken', async () => {
  await backUp('last');
  const paras = { cluster_id: String(source), enable_backup_encrypt: '1' };
  const { status, notes } = await withoutDirectory(vaults.former, async () =>
    installation.ended(await installation.submit('update_backup_encrypt', paras), 90_000),
  );
  expect(status).toBe('done');
  expect(notes.join()).toContain('the backups in former keep their former key');
});

test('a change of the encryption writes nothing into the empty mount point of a former storage', async () => {
  await rename(vaults.former, `${vaults.former}.unmounted`);
  await mkdir(vaults.former, { mode: 0o700 });
  const paras = { cluster_id: String(source), enable_backup_encrypt: '0' };
  const { notes } = await installation.done('update_backup_encrypt', paras);
  expect(notes.join()).toContain('the backups in former keep their former key: none of them is there');
  expect(await readdir(vaults.former)).toEqual([]);
});
