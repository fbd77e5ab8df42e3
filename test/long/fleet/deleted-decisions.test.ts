import { afterAll, beforeAll, expect, it } from 'vitest';
import { restoreTimeText } from '../../../src/base/core/backups/restore-time.ts';
import { pause } from '../../../src/base/core/timing.ts';
import { commitLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory, storagePath } from '../../support/scratch.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { changeConfig } from '../../support/managers/change-config.ts';

let installation: TestInstallation;
let probe: CatalogProbe;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.152',
    machines: 1,
  });
  probe = await CatalogProbe.open(installation.home);
}, 300_000);

afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

async function newCluster(comps: string) {
  const job = await installation.done('create_cluster', {
    ha_mode: 'no_rep',
    shards: '2',
    nodes: '1',
    comps,
    dbcfg: '1',
  });
  return probe.cluster(Number(job.attachment?.['cluster_id']));
}

it('a restore has the last commits of a compute node that was deleted since, and all later ones', async () => {
  const source = await newCluster('2');
  const [kept = expect.fail('no node'), deleted = expect.fail('no node')] = source.comps;
  const id = String(source.id);
  for (const [index, shard] of source.shards.entries())
    await probe.onCompute(deleted, (session) =>
      session.query(`CREATE TABLE t${String(index)} (id int PRIMARY KEY) WITH (shard = ${String(shard.id)})`),
    );
  await installation.done('create_backup_storage', {
    name: 'disk',
    stype: 'LOCAL',
    path: await storagePath(),
  });
  await installation.done('manual_backup_cluster', { cluster_id: id });
  await probe.onCompute(deleted, async (session) => {
    for (const text of ['BEGIN', 'INSERT INTO t0 VALUES (1)', 'INSERT INTO t1 VALUES (1)', 'COMMIT'])
      await session.query(text);
  });
  expect(await probe.rows(`SELECT id FROM ${commitLogTable(source.name)}`)).not.toEqual([]);
  await installation.done('delete_comp', { cluster_id: id, comp_id: String(deleted.id) });
  await probe.onCompute(kept, (session) => session.query('INSERT INTO t0 VALUES (2)'));
  await pause(1000);
  const time = restoreTimeText(Date.now() * 1000);
  const target = await newCluster('1');
  const job = await installation.done('cluster_restore', {
    src_cluster_id: id,
    dst_cluster_id: String(target.id),
    restore_time: time,
  });
  const rows = await probe.onCompute(target.comps[0] ?? expect.fail('no node'), (session) =>
    session.query('SELECT id FROM t0 UNION ALL SELECT id FROM t1 ORDER BY 1'),
  );
  expect(rows, JSON.stringify([job.notes, job.attachment])).toEqual([{ id: 1 }, { id: 1 }, { id: 2 }]);
}, 400_000);

it('a growing metadata server keeps the number of appliers that an operator has chosen', async () => {
  await probe.change('SET PERSIST replica_parallel_workers = 1');
  await probe.change(`INSERT INTO mysql.innodb_table_stats (database_name, table_name, n_rows, clustered_index_size, sum_of_other_index_sizes)
       VALUES (DATABASE(), 'large', 1, 400 * 64, 0)`);
  await eventually(async () => {
    expect(await probe.rows('SELECT @@innodb_redo_log_capacity >> 20 AS redo')).toEqual([{ redo: 128 }]);
  }, 120_000);
  await pause(3000);
  expect(await probe.rows('SELECT @@replica_parallel_workers AS appliers')).toEqual([{ appliers: 1 }]);
}, 180_000);

it('the positions of dropped sequences are deleted, and no others', async () => {
  const { id, comps } = await newCluster('2');
  const [first = expect.fail('no node'), second = expect.fail('no node')] = comps;
  const account = await probe.account(id, 'application');
  const { signal } = new AbortController();
  const run = (database: string, text: string) =>
    withPostgres({ ...first, ...account, database }, signal, (session) => session.query(text));
  const used = (name: string): string => `CREATE SEQUENCE ${name}; SELECT nextval('${name}')`;
  const left = async () =>
    (
      await probe.rows(
        `SELECT SUBSTRING_INDEX(id, '.', -1) AS name FROM kluster_all_shared_sequences WHERE cluster_id = ${String(id)} ORDER BY 1`,
      )
    ).map(({ name }) => name);
  for (const database of ['kept', 'gone']) {
    await run('postgres', `CREATE DATABASE ${database}`);
    await run(database, used(`in_${database}`));
  }
  await run('postgres', `${used('dropped')}; ${used('renamed')}; ALTER SEQUENCE renamed RENAME TO other`);
  await run('postgres', `BEGIN; ${used('undone')}; ROLLBACK`);
  await run('postgres', 'DROP SEQUENCE dropped');
  await run('postgres', 'DROP DATABASE gone');
  await run('postgres', `ALTER DATABASE kept SET role = ${account.user}`);
  await probe.onCompute(second, async (session) => {
    await session.query(`BEGIN; ${used('open')}`);
    expect(await left()).toHaveLength(6);
    await changeConfig(installation.home, { retention: { jobDays: 4 / 86_400 } });
    await installation.stopManager();
    await installation.startManager();
    await eventually(async () => expect(await left()).toEqual(['in_kept', 'open', 'renamed']));
    await session.query('COMMIT');
  });
  expect(await run('postgres', "SELECT nextval('open')::int AS a, nextval('other')::int AS b")).toEqual([
    { a: 2, b: 2 },
  ]);
}, 300_000);
