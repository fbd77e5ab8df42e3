import { cp, mkdir, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { CatalogProbe } from '../../support/catalog/catalog-probe.ts';
import { succeeds } from '../../support/command-line.ts';
import { ProcessInstallation } from '../../support/installation-process.ts';
import { scratchDirectory, storagePath } from '../../support/scratch.ts';

const first = '127.0.218.11';
const second = '127.0.218.12';

let installation: ProcessInstallation;
let probe: CatalogProbe;
/** Starts the agent of the second machine. */
let enter: readonly string[] = [];

beforeAll(async () => {
  installation = await ProcessInstallation.start(await scratchDirectory(), {
    network: '127.0.218',
    machines: 2,
    enter: (hostaddr) => (hostaddr === second ? enter : []),
  });
  probe = await CatalogProbe.open(installation.home);
}, 180_000);
afterAll(async () => {
  await probe?.close();
  await installation?.close();
}, 180_000);

async function done(jobType: string, paras: JsonObject): Promise<JobJson> {
  const job = await installation.run(jobType, paras);
  expect(job).toMatchObject({ status: 'done', error: null });
  return job;
}

const failure = async (jobType: string, paras: JsonObject): Promise<string> =>
  (await installation.run(jobType, paras)).error?.message ?? 'the job has succeeded';

async function createStorage(name: string): Promise<{ name: string; stype: string; path: string }> {
  const storage = { name, stype: 'LOCAL', path: await storagePath() };
  await done('create_backup_storage', storage);
  return storage;
}

async function createCluster(
  storage: string,
  computer: string,
  tables = ['days', 'once'],
): Promise<{ cluster_id: string }> {
  const job = await done('create_cluster', {
    ha_mode: 'no_rep',
    shards: '1',
    nodes: '1',
    comps: '1',
    dbcfg: '1',
    max_connections: '50',
    storage_iplists: [storage],
    computer_iplists: [computer],
  });
  const cluster = { cluster_id: String(Number(job.attachment?.['cluster_id'])) };
  await createTables(cluster, tables);
  return cluster;
}

async function createTables(cluster: { cluster_id: string }, tables: readonly string[]): Promise<void> {
  const [comp = expect.fail('there is no compute node')] = (await probe.cluster(Number(cluster.cluster_id)))
    .comps;
  for (const table of tables)
    await probe.onCompute(comp, (session) =>
      session.query(`CREATE TABLE public.${table} AS SELECT 42 AS id`),
    );
}

async function restartSecond(command: readonly string[]): Promise<void> {
  await installation.killAgent(second);
  enter = command;
  await installation.startAgent(second);
}

/** From now on the second machine has a directory of its own at this path. */
async function separate(path: string): Promise<void> {
  const script = 'mount --bind "$1" "$2" && shift 2 && exec "$@"';
  const own = dirname(await storagePath());
  await restartSecond(['unshare', '--mount', 'sh', '-c', script, 'sh', own, dirname(path)]);
}

const days = 'postgres.public.days';
const once = 'postgres.public.once';

describe('a directory that is not shared', { timeout: 480_000 }, () => {
  const differs = /: 127\.0\.218\.12 and the manager on 127\.0\.218\.1 do not see the same .*Mount/;

  test('is refused as a new storage and as a new address', async () => {
    const storage = await createStorage('moved');
    const path = await storagePath();
    await separate(path);
    expect.soft(await failure('create_backup_storage', { ...storage, name: 'own', path })).toMatch(differs);
    expect.soft(await failure('update_backup_storage', { ...storage, path })).toMatch(differs);
    expect(await readdir(path)).toEqual([]);
  });

  test('fails only the backups and copies that the other machine would store', async () => {
    const { name: storage, path } = await createStorage('local');
    const near = await createCluster(first, second);
    const far = await createCluster(second, first);
    await separate(path);
    expect
      .soft(await failure('manual_backup_cluster', { ...far, storage }))
      .toContain('does not find the images');
    expect.soft(await probe.rows('SELECT 1 FROM kluster_backups')).toEqual([]);
    await done('manual_backup_cluster', { ...near, storage });
    expect
      .soft(await failure('logical_backup', { ...near, db_table: days }))
      .toContain(`copy that ${second} has`);
    expect((await readdir(path)).filter((name) => name.startsWith('probe'))).toEqual([]);

    await installation.killAgent(second);
    await done('manual_backup_cluster', near);
    await restartSecond([]);
    await done('manual_backup_cluster', { ...far, storage });
    await done('verify_backup', far);
  });

  test('refuses a restore whose logs the other machine has stored on its own disk', async () => {
    const { name: storage, path } = await createStorage('left');
    const source = await createCluster(second, first);
    const target = await createCluster(first, first, []);
    await done('manual_backup_cluster', { ...source, storage });
    await separate(path);
    const [comp = expect.fail('there is no compute node')] = (await probe.cluster(Number(source.cluster_id)))
      .comps;
    await probe.onCompute(comp, (session) => session.query('INSERT INTO public.days VALUES (43)'));
    const paras = { src_cluster_id: source.cluster_id, dst_cluster_id: target.cluster_id };
    expect(await failure('cluster_restore', { ...paras, restore_time: new Date().toISOString() })).toMatch(
      /later transactions are not.*share the storage/,
    );
  });
});

describe('a storage that has only copies of tables', { timeout: 300_000 }, () => {
  let cluster: { cluster_id: string };
  beforeAll(async () => {
    cluster = await createCluster(first, first);
    await createStorage('present');
  }, 180_000);

  const fetched = (table: string): Promise<string> =>
    succeeds(
      installation.home.directory,
      'fetch-table',
      '--cluster',
      cluster.cluster_id,
      '--db-table',
      table,
    );
  const records = () =>
    probe.rows(
      `SELECT backup_time AS daily, JSON_VALUE(backup_info, '$.storage') AS storage
         FROM cluster_logicalbackup_record WHERE cluster_id = ? ORDER BY db_table`,
      [cluster.cluster_id],
    );
  const hour = String((new Date().getUTCHours() + 12) % 24).padStart(2, '0');
  const daily = `${hour}:00:00-${hour}:59:00`;
  const backup = [{ db_table: days, backup_time: daily }, { db_table: once }];

  async function leftStorage(name: string): ReturnType<typeof createStorage> {
    const storage = await createStorage(name);
    await probe.change('DELETE FROM cluster_logicalbackup_record WHERE cluster_id = ?', [cluster.cluster_id]);
    await done('manual_backup_cluster', { ...cluster, storage: name });
    await done('logical_backup', { ...cluster, backup });
    await done('manual_backup_cluster', { ...cluster, storage: 'present' });
    // As after their expiry, which takes days.
    await probe.change('DELETE FROM kluster_backups WHERE storage = ?', [name]);
    return storage;
  }

  test('is deleted only with consent, and daily copies go on in the storage of the backups', async () => {
    const { name } = await leftStorage('former');
    await expect(installation.run('delete_backup_storage', { name })).rejects.toThrow(
      /former has copies of tables: .*days.*once.*forget_table_copies/,
    );
    expect(await fetched(once)).toContain('42');

    await done('delete_backup_storage', { name, forget_table_copies: '1' });
    expect(await records()).toMatchObject([{ daily }]);
    await done('logical_backup', { ...cluster, db_table: days, backup_time: daily });
    expect(await records()).toEqual([{ daily, storage: 'present' }]);
    expect(await fetched(days)).toContain('42');
  });

  test('gets a new address only if the newest copies are there, or with consent', async () => {
    const storage = await leftStorage('carried');
    const moved = { ...storage, path: await storagePath() };
    await mkdir(moved.path, { mode: 0o700 });
    expect(await failure('update_backup_storage', moved)).toMatch(/lacks copies of tables: .*days.*once/);

    await cp(storage.path, moved.path, { recursive: true, filter: (path) => !path.includes('/metadata') });
    await done('logical_backup', { ...cluster, db_table: days, backup_time: daily });
    expect(await failure('update_backup_storage', moved)).toMatch(
      /lacks copies of tables: [^,]*days of \w+\./,
    );

    // The record of a failed attempt does not tell which copy is the newest.
    await probe.change(
      "UPDATE cluster_logicalbackup_record SET backup_state = 'failed' WHERE backup_time <> ''",
    );
    await done('update_backup_storage', moved);
    expect(await fetched(once)).toContain('42');

    const empty = { ...storage, path: join(dirname(moved.path), 'empty') };
    expect(await failure('update_backup_storage', empty)).toMatch(/lacks copies of tables: .*once.*days/);
    await done('update_backup_storage', { ...empty, forget_table_copies: '1' });
    expect(await records()).toMatchObject([{ daily }]);
    await done('delete_backup_storage', { name: storage.name });
  });
});
