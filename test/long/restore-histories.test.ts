import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { JobJson } from '../../src/base/core/api/rest-types.ts';
import { textOf } from '../../src/base/engines/sql.ts';
import { CatalogProbe, eventually } from '../support/catalog/catalog-probe.ts';
import { succeeds } from '../support/command-line.ts';
import { expectHealthy } from '../support/healthy.ts';
import { TestInstallation } from '../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../support/scratch.ts';
import { timeAfterCommits } from '../support/time-after-commits.ts';
import { richDefinition, richIn, richRows } from '../support/sql/rich-table.ts';

vi.setConfig({ testTimeout: 900_000 });

const waitMs = 180_000;
let installation: TestInstallation;
let probe: CatalogProbe;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network: '127.0.87', machines: 1 });
  probe = await CatalogProbe.open(installation.home);
  const path = join(await ownDirectory(), 'backups');
  await installation.done('create_backup_storage', { name: 'local', stype: 'LOCAL', path });
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

async function createCluster(shards: number, more: Record<string, string> = {}): Promise<string> {
  const small = { ha_mode: 'no_rep', nodes: '1', comps: '1', dbcfg: '1', max_connections: '50' };
  const job = await installation.done('create_cluster', { ...small, shards: String(shards), ...more });
  return String(Number(job.attachment?.['cluster_id']));
}

/** The column `v` of the last statement. */
async function query(cluster: string, ...statements: readonly string[]): Promise<readonly string[]> {
  const [comp] = (await probe.cluster(Number(cluster))).comps;
  if (comp === undefined) throw new Error('the cluster has no compute node');
  return probe.onCompute(comp, async (session) => {
    let rows: readonly string[] = [];
    for (const statement of statements)
      rows = (await session.query(statement)).map((row) => textOf(row, 'v'));
    return rows;
  });
}

const shardsOf = async (cluster: string): Promise<readonly string[]> =>
  (await probe.cluster(Number(cluster))).shards.map(({ id }) => String(id));

const content =
  "SELECT 't' || id AS v FROM t UNION ALL SELECT 'u' || id FROM u UNION ALL SELECT 'm' || id FROM m ORDER BY 1";
let lastId = 0;

async function filledCluster(shards: number, more: Record<string, string> = {}): Promise<string> {
  const cluster = await createCluster(shards, more);
  const [first = ''] = await shardsOf(cluster);
  await query(
    cluster,
    ...['t', 'u'].map((name) => `CREATE TABLE ${name} (id int PRIMARY KEY) WITH (shard = ${first})`),
    'CREATE TABLE m (id int PRIMARY KEY) WITH (shard = all)',
  );
  await write(cluster);
  return cluster;
}

interface Moment {
  readonly cluster: string;
  readonly time: string;
  readonly rows: readonly string[];
}

/** Adds a row to each table. */
async function write(cluster: string): Promise<Moment> {
  lastId += 1;
  const inserts = ['t', 'u', 'm'].map((name) => `INSERT INTO ${name} VALUES (${String(lastId)})`);
  const rows = await query(cluster, ...inserts, content);
  return { cluster, rows, time: await timeAfterCommits() };
}

async function expectRestored({ cluster, time, rows }: Moment, shards: number): Promise<void> {
  const target = await createCluster(shards);
  await installation.done('cluster_restore', {
    src_cluster_id: cluster,
    dst_cluster_id: target,
    restore_time: time,
  });
  expect(await query(target, content)).toEqual(rows);
  expect((await write(target)).rows).toHaveLength(rows.length + 3);
  await installation.done('delete_cluster', { cluster_id: target });
}

const backUp = (cluster: string): Promise<JobJson> =>
  installation.done('manual_backup_cluster', { cluster_id: cluster, urgent: '1' });

async function nodeOf(shard: string, state: string) {
  const [row] = await probe.rows(
    'SELECT hostaddr, port FROM shard_nodes WHERE shard_id = ? AND member_state = ?',
    [shard, state],
  );
  return { hostaddr: String(row?.['hostaddr']), port: String(row?.['port']) };
}

async function untilCutover(job: number): Promise<void> {
  await eventually(async () => {
    expect((await installation.client.job(job)).notes.join()).toContain('when set_cutover says so');
  }, waitMs);
}

async function waitingSplit(cluster: string): Promise<number> {
  const [first = ''] = await shardsOf(cluster);
  const paras = { cluster_id: cluster, shard_id: first, table_list: 'postgres.public.t', cutover: 'manual' };
  const split = await installation.submit('split_shard', paras);
  await untilCutover(split);
  return split;
}

async function cutOver(cluster: string, job: number): Promise<void> {
  const paras = { cluster_id: cluster, move_id: String(job), cutover: 'automatic' };
  await installation.emit({ version: '1.0', job_type: 'set_cutover', paras });
  expect(await installation.ended(job)).toMatchObject({ status: 'done', error: null });
}

test('moves, a move back and a deleted shard', async () => {
  const cluster = await filledCluster(2);
  const [first = '', second = ''] = await shardsOf(cluster);
  const move = (table: string, from: string, to: string) =>
    installation.done('expand_cluster', {
      cluster_id: cluster,
      src_shard_id: from,
      dst_shard_id: to,
      table_list: `postgres.public.${table}`,
    });
  const moved = await move('t', first, second);
  await backUp(cluster);
  const back = await installation.done('move_back', { cluster_id: cluster, move_id: String(moved.job_id) });
  const movedBack = await write(cluster);

  const paras = { cluster_id: cluster, shard_id: second };
  const { error } = await installation.run('delete_shard', paras);
  expect(error?.message).toMatch(
    `a way back for postgres.public.t (move_back of job ${String(back.job_id)}) until 2`,
  );
  expect(error?.hint).toContain('drop_old_tables 1');
  await installation.done('delete_shard', { ...paras, drop_old_tables: '1' });
  const deleted = await write(cluster);

  await expectRestored(movedBack, 2);
  await expectRestored(deleted, 1);
  await installation.done('verify_backup', { cluster_id: cluster });
  await expectHealthy(installation.client);
  await installation.done('delete_cluster', { cluster_id: cluster });
});

test('a restore waits for the last commits of a shard that is restarting', async () => {
  const [cluster, target] = [await filledCluster(1), await createCluster(1)];
  await backUp(cluster);
  const { shards } = await installation.client.cluster(cluster);
  const pid = shards[0]?.nodes[0]?.pid ?? expect.fail('the shard does not run');
  const { time, rows } = await write(cluster);
  process.kill(pid, 'SIGKILL');
  const paras = { src_cluster_id: cluster, dst_cluster_id: target, restore_time: time };
  expect((await installation.done('cluster_restore', paras)).notes).toEqual([]);
  expect(await query(target, content)).toEqual(rows);
  for (const id of [cluster, target]) await installation.done('delete_cluster', { cluster_id: id });
});

test('a cancelled split, a split and an added shard after the last backup', async () => {
  const cluster = await filledCluster(1);
  const [first = ''] = await shardsOf(cluster);
  await backUp(cluster);
  const split = { cluster_id: cluster, shard_id: first, table_list: 'postgres.public.t', cutover: 'manual' };
  const cancelled = await installation.submit('split_shard', split);
  await untilCutover(cancelled);
  const waiting = await write(cluster);
  await installation.client.cancel(cancelled);
  await installation.ended(cancelled);
  const discarded = await write(cluster);
  await installation.done('verify_backup', { cluster_id: cluster });
  await installation.done('split_shard', { ...split, cutover: 'automatic' });
  await installation.done('add_shards', { cluster_id: cluster, shards: '1', nodes: '1' });
  const added = await write(cluster);

  await expectRestored(waiting, 2);
  await expectRestored(discarded, 1);
  await expectRestored(added, 3);
  await installation.done('delete_cluster', { cluster_id: cluster });
});

test('repairs run while a move waits for its cutover, and logs of rebuilt nodes can be restored', async () => {
  const cluster = await filledCluster(2, { ha_mode: 'rbr', nodes: '3' });
  const [first = '', second = ''] = await shardsOf(cluster);

  await backUp(cluster);
  const move = await installation.submit('expand_cluster', {
    cluster_id: cluster,
    src_shard_id: first,
    dst_shard_id: second,
    table_list: 'postgres.public.t',
    cutover: 'manual',
  });
  await untilCutover(move);

  const home = installation.home.directory;
  const holder = `waiting for cluster:${cluster}, held by job ${String(move)}`;
  const accepted = await succeeds(
    home,
    'add-shards',
    '--cluster-id',
    cluster,
    '--shards',
    '1',
    '--nodes',
    '3',
  );
  expect(accepted).toContain(holder);
  const queued = Number(/job (\d+) accepted/.exec(accepted)?.[1]);
  const status = await installation.emit({ version: '1.0', job_type: 'get_status', job_id: String(queued) });
  expect(status).toMatchObject({ status: 'ongoing', error_info: holder });

  const shard = { cluster_id: cluster, shard_id: first };
  await installation.done('rebuild_node', {
    ...shard,
    rb_nodes: [{ ...(await nodeOf(first, 'replica')), need_backup: '0' }],
    allow_pull_from_master: '1',
  });
  await write(cluster);
  const { hostaddr, port } = await nodeOf(first, 'source');
  await installation.done('manual_switch', { ...shard, master_hostaddr: `${hostaddr}_${port}` });
  await write(cluster);
  await installation.done('control_instance', {
    ...(await nodeOf(first, 'replica')),
    machine_type: 'storage',
    control: 'restart',
  });
  await installation.done('add_nodes', { cluster_id: cluster, shard_id: second, nodes: '1' });
  await write(cluster);
  await installation.client.cancel(queued);
  await cutOver(cluster, move);
  await expectRestored(await write(cluster), 2);
  await installation.done('delete_cluster', { cluster_id: cluster });
});

test('backups, switchovers and rebuilds run while a move copies files, and every time can be restored', async () => {
  const cluster = await filledCluster(2, { ha_mode: 'rbr', nodes: '3' });
  const [first = '', second = ''] = await shardsOf(cluster);

  await query(
    cluster,
    `CREATE TABLE large (id int PRIMARY KEY, v text) WITH (shard = ${first})`,
    "INSERT INTO large SELECT i, repeat('x', 2000) FROM generate_series(1, 35000) i",
    'ALTER TABLE large ADD more int',
  );
  await backUp(cluster);
  const move = await installation.submit('expand_cluster', {
    cluster_id: cluster,
    src_shard_id: first,
    dst_shard_id: second,
    table_list: 'postgres.public.t,postgres.public.large',
    pv_limit: '1',
  });
  const expectCopying = async (): Promise<void> => {
    const { steps } = await installation.client.job(move);
    expect(steps.find(({ state }) => state === 'running')?.title).toBe('copy the files of the tables');
  };

  await eventually(expectCopying, waitMs);
  await write(cluster);
  // A new series, in which the move must store its image.
  await installation.done('update_backup_encrypt', {
    cluster_id: cluster,
    enable_backup_encrypt: '1',
    backup_encrypt_key: 'a key of enough characters',
  });
  await write(cluster);
  // An image of the replica that sends the files would fail, and be repeated.
  expect((await backUp(cluster)).steps.filter(({ attempt }) => attempt > 1)).toEqual([]);
  const copying = await write(cluster);
  const repairs = [
    await installation.done('rebuild_node', {
      cluster_id: cluster,
      shard_id: second,
      rb_nodes: [{ ...(await nodeOf(second, 'replica')), need_backup: '0' }],
      allow_pull_from_master: '1',
    }),
  ];
  await write(cluster);
  for (const shard of [second, first]) {
    const { hostaddr, port } = await nodeOf(shard, 'source');
    repairs.push(
      await installation.done('manual_switch', {
        cluster_id: cluster,
        shard_id: shard,
        master_hostaddr: `${hostaddr}_${port}`,
      }),
    );
  }
  const repaired = await write(cluster);
  const { status, error, steps, notes } = await installation.ended(move);

  expect({ status, error }).toEqual({ status: 'done', error: null });
  expect(notes.join()).toMatch(/large is rebuilt first.*begins again after a repair/);
  const endOf = (step: string): string => steps.find(({ path }) => path.endsWith(step))?.ended_at ?? '';
  expect(repairs.filter(({ ended_at: at }) => at === null || at > endOf('/copy'))).toEqual([]);
  const moved = await write(cluster);
  await expectHealthy(installation.client);
  await installation.done('verify_backup', { cluster_id: cluster });

  // The logs lead from the backup without the files through their import.
  const imported = { ...repaired, time: endOf('/import') };
  for (const moment of [copying, imported, moved]) await expectRestored(moment, 2);
  await installation.done('delete_cluster', { cluster_id: cluster });
});

test.each(['first', 'later'])(
  'a %s backup runs during a split, and restores the times before and after its cutover',
  async (which) => {
    const cluster = await filledCluster(1);
    if (which === 'later') await backUp(cluster);
    const split = await waitingSplit(cluster);
    await backUp(cluster);
    const before = await write(cluster);
    await cutOver(cluster, split);
    await expectRestored(await write(cluster), 2);
    await expectRestored(before, 1);
    await installation.done('delete_cluster', { cluster_id: cluster });
  },
);

test('a backup during a split survives the undo of the split', async () => {
  const cluster = await filledCluster(1);
  const split = await waitingSplit(cluster);
  const backup = await installation.submit('manual_backup_cluster', { cluster_id: cluster, urgent: '1' });
  await eventually(async () => {
    expect((await installation.client.job(backup)).steps).toHaveLength(4);
  }, waitMs);
  await installation.client.cancel(split);
  expect((await installation.ended(split)).error?.message).toMatch(/cancelled on request$/);
  expect(await installation.ended(backup)).toMatchObject({ status: 'done', error: null });
  await expectRestored(await write(cluster), 1);
  await expectHealthy(installation.client);
  await installation.done('delete_cluster', { cluster_id: cluster });
});

test('a replica of the new shard that was stopped while files were copied gets the moved table', async () => {
  const cluster = await filledCluster(2, { ha_mode: 'rbr', nodes: '3' });
  const [first = '', second = ''] = await shardsOf(cluster);
  await query(
    cluster,
    `CREATE TABLE large (id int PRIMARY KEY, v text) WITH (shard = ${first})`,
    "INSERT INTO large SELECT i, repeat('x', 2000) FROM generate_series(1, 2500) i",
  );
  const replica = { ...(await nodeOf(second, 'replica')), machine_type: 'storage' };
  const move = await installation.submit('expand_cluster', {
    cluster_id: cluster,
    src_shard_id: first,
    dst_shard_id: second,
    table_list: 'postgres.public.large',
    pv_limit: '1',
  });
  await eventually(async () => {
    const { steps } = await installation.client.job(move);
    expect(steps.find(({ state }) => state === 'running')?.title).toBe('copy the files of the tables');
  }, waitMs);
  const paras = { cluster_id: cluster, move_id: String(move) };
  await installation.emit({ version: '1.0', job_type: 'pause_move', paras });
  await eventually(async () => {
    expect((await installation.client.job(move)).notes.join()).toContain('paused');
  }, 20_000);
  await installation.done('control_instance', { ...replica, control: 'stop' });
  await installation.emit({ version: '1.0', job_type: 'resume_move', paras });
  await eventually(async () => {
    expect((await installation.client.job(move)).notes.join()).toContain('is stopped');
  }, waitMs);
  await installation.done('control_instance', { ...replica, control: 'start' });
  expect(await installation.ended(move)).toMatchObject({ status: 'done', error: null });
  await expectHealthy(installation.client);
  expect(
    await probe.rows("SELECT job_id FROM kluster_jobs WHERE job_type = 'rebuild_node' AND job_id > ?", [
      move,
    ]),
  ).toEqual([]);
  await installation.done('delete_cluster', { cluster_id: cluster });
});

test('a group accepts a transaction above 150 MB, also from the restore of a table', async () => {
  const cluster = await createCluster(1, { ha_mode: 'mgr', nodes: '3', backup_encrypt_key: '123' });
  await query(
    cluster,
    'CREATE TABLE large (id int PRIMARY KEY, v text)',
    'INSERT INTO large SELECT n, repeat(md5(n::text), 320) FROM generate_series(1, 16000) n',
  );
  await backUp(cluster);
  await installation.done('logical_restore', {
    src_cluster_id: cluster,
    dst_cluster_id: cluster,
    db_table: 'postgres.public.large',
    new_db_table: 'postgres.public.again',
    restore_time: await timeAfterCommits(),
  });
  expect(await query(cluster, 'SELECT sum(length(v))::text AS v FROM again')).toEqual(['163840000']);
  await installation.done('delete_cluster', { cluster_id: cluster });
});

test('every type, index and constraint returns by logical_restore and from a copy, also with compressed logs', async () => {
  const cluster = await filledCluster(2);
  await query(cluster, ...richDefinition);
  await backUp(cluster);
  for (const { primary } of (await probe.cluster(Number(cluster))).shards)
    await probe.onStorage(primary, (session) =>
      session.query('SET GLOBAL binlog_transaction_compression = ON'),
    );
  await query(cluster, ...richRows);
  const { time } = await write(cluster);
  const expected = await query(cluster, richIn('was'));
  const table = { db_table: 'postgres.was.rich' };
  const restored = await installation.done('logical_restore', {
    src_cluster_id: cluster,
    dst_cluster_id: cluster,
    ...table,
    new_db_table: 'postgres.back.rich',
    restore_time: time,
  });
  expect(restored.notes).toEqual([]);
  expect(await query(cluster, richIn('back'))).toEqual(expected);

  await installation.done('logical_backup', { cluster_id: cluster, ...table });
  const home = installation.home.directory;
  const file = join(await ownDirectory(), 'copy.sql');
  await writeFile(
    file,
    await succeeds(home, 'fetch-table', '--cluster', cluster, '--db-table', table.db_table),
  );
  await query(cluster, 'DROP TABLE was.rich');
  await succeeds(home, 'connect', '--cluster', cluster, '--', '-X', '-v', 'ON_ERROR_STOP=1', '-f', file);
  await succeeds(home, 'connect', '--cluster', cluster, '--', '-c', 'GRANT SELECT ON was.rich TO PUBLIC');
  expect(await query(cluster, richIn('was'))).toEqual(expected);
  await installation.done('delete_cluster', { cluster_id: cluster });
});
