import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { ManagerClient } from '../../../src/base/client/index.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { clusterScope } from '../../../src/control/catalog/trust/credentials.ts';
import { answered } from '../../chaos/support/answered.ts';
import { catalogAccount } from '../../support/catalog/catalog-account.ts';
import { kluster, succeeds } from '../../support/command-line.ts';
import { managerPort } from '../../support/installation-process.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';
import { loginAt, one, patienceMs, sqlAt, Tour } from '../../support/tours/tour.ts';

vi.setConfig({ testTimeout: 900_000, hookTimeout: 300_000 });

const network = '127.0.167';
const computer_password = loginAt({ hostaddr: '', port: 0 }).password;
let tour: Tour;
let [beforeRow, afterShard] = ['', ''];

beforeAll(async () => {
  tour = await Tour.start({ network, machines: 1 });
  const source = await tour.createCluster({ nick_name: 'shop', innodb_size: '64' });
  tour.id = String(source.cluster_id);
  tour.writable = source.comps.map((comp) => loginAt(comp));
  await tour.sql(
    `CREATE TABLE t (id int PRIMARY KEY) WITH (shard = ${String(one(source.shards[0]).shard_id)})`,
    'INSERT INTO t VALUES (1)',
  );
});
afterAll(() => tour?.end());

const clone = (paras: JsonObject) => ({
  cluster_id: tour.id,
  nick_name: 'copy',
  computer_password,
  ...paras,
});
const refusal = (paras: JsonObject, jobType = 'clone_cluster') =>
  expect(tour.client.submit({ job_type: jobType, paras: clone(paras) })).rejects;
const names = async () => (await tour.client.clusters()).map(({ nick_name: name }) => name);

/** Deletes the clone. */
async function takeClone(name = 'copy') {
  const { shards, comps, ha_mode: mode } = await tour.cluster(name);
  const rows = await sqlAt(loginAt(one(comps[0])), 'SELECT id FROM t ORDER BY id');
  await tour.done('delete_cluster', { cluster_id: name });
  return { mode, nodes: shards.map(({ nodes }) => nodes.length), ids: rows.map((row) => Number(row['id'])) };
}

test('what can be known is refused before anything is made', async () => {
  await refusal({}).toMatchObject({
    kind: 'no_backup_storage',
    message: expect.stringContaining('shop needs first'),
  });
  await tour.done('create_backup_storage', {
    name: 'nas',
    stype: 'LOCAL',
    path: join(tour.directory, 'nas'),
  });
  await refusal({ nick_name: 'shop' }).toMatchObject({ kind: 'nick_name_exists' });
  await refusal({ cluster_id: '99' }).toThrow('must be a cluster, or a deleted one');
  await refusal({ restore_time: '2020-01-01 00:00:00' }).toThrow('shop has no backup');
  await refusal({ storage_iplists: `${network}.99` }).toThrow('must be a registered storage machine');
  await refusal({ comps: '256' }).toMatchObject({ kind: 'not_enough_computer_machines' });
  await refusal(
    { backup_cluster_name: 'shop', machinelist: [{ hostaddr: `${network}.99` }] },
    'restore_new_cluster',
  ).toThrow('paras.machinelist');
  await expect(
    tour.client.preview({ job_type: 'clone_cluster', paras: clone({ mysql_version: '5.7' }) }),
  ).rejects.toThrow('5.7');
  expect((await tour.client.jobs({ job_type: 'clone_cluster' })).jobs).toEqual([]);
});

test('the first clone makes a backup, and has the sizes and the variables', async () => {
  await tour.change('set_cluster_variable', { machine_type: 'computer', variable: 'work_mem', value: '8M' });
  await tour.change('set_cluster_variable', {
    machine_type: 'storage',
    variable: 'long_query_time',
    value: '2',
  });
  await tour.change('set_cluster_variable', {
    machine_type: 'storage',
    shard_id: 'shard_2',
    variable: 'net_retry_count',
    value: '12',
  });
  await tour.change('update_backup_encrypt', { enable_backup_encrypt: '1' });
  const home = tour.installation.home.directory;
  const job = await tour.submit('clone_cluster', clone({}));
  await refusal({}).toThrow(`job ${String(job)} is making`);
  expect((await tour.succeeded(job)).notes.join()).toContain('shop gets its first backup');
  const [, copy, shop] = (await succeeds(home, 'export')).split(/^ {2}(?:copy|shop):\n/m);
  expect(copy).toMatch(/innodb_size: 64M.*long_query_time.*net_retry_count.*work_mem.*encrypt: true/s);
  expect(copy).toBe(shop?.replace('      storage: nas\n', ''));
  expect(await takeClone()).toEqual({ mode: 'no_rep', nodes: [1, 1], ids: [1] });
  await refusal({ restore_time: '2020-01-01 00:00:00' }).toThrow('before the first backup');
  await refusal(
    { backup_cluster_name: 'shop', timestamp: '2099-01-01 00:00:00' },
    'restore_new_cluster',
  ).toThrow('paras.timestamp');
});

test('a clone has the shards and the rows of its time', async () => {
  beforeRow = await timeAfterCommits();
  await tour.sql('INSERT INTO t VALUES (2)');
  await tour.change('delete_shard', { shard_id: 'shard_2' });
  afterShard = await timeAfterCommits();
  await tour.done('clone_cluster', clone({ restore_time: beforeRow }));
  expect(await takeClone()).toEqual({ mode: 'no_rep', nodes: [1, 1], ids: [1] });
  await tour.done('clone_cluster', clone({ restore_time: afterShard }));
  expect(await takeClone()).toEqual({ mode: 'no_rep', nodes: [1], ids: [1, 2] });
});

test('a clone keeps its data if its name is taken, and is not for a token of its source to cancel', async () => {
  const set = (variable: string, value: string) =>
    tour.change('set_cluster_variable', { machine_type: 'storage', shard_id: 'shard_1', variable, value });
  await set('collation_server', 'utf8mb4_bin');
  await set('character_set_server', 'latin1');
  await set('innodb_buffer_pool_size', String(96 * 2 ** 20));
  const home = tour.installation.home.directory;
  const { stdout, stderr } = await kluster(home, ['export']);
  expect(stdout).toContain('collation_server: latin1_swedish_ci');
  expect(stderr).toContain('innodb_buffer_pool_size of the nodes of shard 1 is left out');
  const id = await tour.submit('clone_cluster', clone({}));
  await expect(
    tour.client.preview({ job_type: 'apply_fleet', paras: { fleet: 'clusters: { copy: {} }' } }),
  ).rejects.toThrow(`job ${String(id)} is making`);
  const { token } = await tour.client.createToken({ name: 'shop', role: 'operator', clusters: [tour.id] });
  await expect(
    new ManagerClient({ url: `http://${network}.1:${String(managerPort)}`, token }).cancel(id),
  ).rejects.toMatchObject({ kind: 'forbidden' });
  await tour.client.revokeToken('shop');
  const isBegun = ({ path, state }: { path: string; state: string }) =>
    path === 'clone_cluster/create' && state === 'running';
  await tour.installation.when(id, 'at create', ({ steps }) => steps.some(isBegun), patienceMs);
  await tour.ask('rename_cluster', { cluster_id: tour.id, nick_name: 'copy' });
  const { notes } = await tour.succeeded(id);
  await tour.ask('rename_cluster', { cluster_id: tour.id, nick_name: 'shop' });
  expect(notes.join()).toMatch(
    /innodb_buffer_pool_size of shard_1 is not copied.*so the clone is called cluster_/,
  );
  expect((await takeClone((await names()).find((name) => name !== 'shop'))).ids).toEqual([1, 2]);
});

test.each(['create', 'restore'])('a clone that is cancelled at the step %s leaves nothing', async (key) => {
  const id = await tour.submit('clone_cluster', clone({}));
  const isThere = ({ path, work }: { path: string; work: unknown }) =>
    path === `clone_cluster/${key}` && work !== null;
  await tour.installation.when(id, `at ${key}`, ({ steps }) => steps.some(isThere), patienceMs);
  await tour.client.cancel(id);
  expect(await tour.installation.ended(id, patienceMs)).toMatchObject({ error: { kind: 'job_cancelled' } });
  expect(await names()).toEqual(['shop']);
  await tour.expectHealthy();
});

test('a clone survives its manager, and has all commits although the clock of the manager is behind', async () => {
  await tour.installation.setClock('manager', -20_000);
  await tour.sql('INSERT INTO t VALUES (3)');
  const id = await tour.submit('clone_cluster', clone({ ha_mode: 'rbr' }));
  for (const key of ['create', 'restore']) {
    const isThere = ({ path, state }: { path: string; state: string }) =>
      path === `clone_cluster/${key}` && state === 'running';
    await answered(patienceMs, () =>
      tour.installation.when(id, `at ${key}`, ({ steps }) => steps.some(isThere), patienceMs),
    );
    await tour.installation.killManager();
    await tour.installation.startManager();
  }
  await tour.succeeded(id);
  await tour.installation.setClock('manager', 20_000);
  expect(await takeClone()).toEqual({ mode: 'rbr', nodes: [3], ids: [1, 2, 3] });
});

test('the timestamp of backup_cluster has no later commit, and a deleted cluster is cloned from its backups', async () => {
  const { attachment } = await tour.done('backup_cluster', { backup_cluster_name: 'shop' });
  await tour.sql('INSERT INTO t VALUES (4)');
  const old = { backup_cluster_name: 'shop', nick_name: 'copy', timestamp: attachment?.['timestamp'] };
  await tour.done('restore_new_cluster', old);
  const { cluster_id: id, comps } = await tour.cluster('copy');
  const account = await catalogAccount(tour.installation.home, clusterScope(clusterId(id)), 'application');
  expect(await sqlAt({ ...loginAt(one(comps[0])), ...account }, 'SELECT max(id)::text AS id FROM t')).toEqual(
    [{ id: '3' }],
  );
  await tour.done('delete_cluster', { cluster_id: 'copy' });
  await tour.change('delete_cluster');
  expect(
    JSON.stringify((await tour.client.preview({ job_type: 'restore_new_cluster', paras: old })).prepared),
  ).toContain('"ha_mode":"rbr"');
  await refusal({}).toThrow(/restore_time is missing.*ha_mode is missing/);
  await tour.done(
    'clone_cluster',
    clone({ cluster_id: 'shop', restore_time: afterShard, ha_mode: 'no_rep' }),
  );
  expect(await takeClone()).toEqual({ mode: 'no_rep', nodes: [1], ids: [1, 2] });
  await tour.expectHealthy();
});
