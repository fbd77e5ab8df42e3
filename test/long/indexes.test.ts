import { join } from 'node:path';
import type { Client } from 'pg';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { textOf } from '../../src/base/engines/sql.ts';
import { CatalogProbe, eventually } from '../support/catalog/catalog-probe.ts';
import { RewritingCluster } from '../support/clusters/rewriting-cluster.ts';
import { kluster } from '../support/command-line.ts';
import { askDoctor, expectHealthy, isIdle } from '../support/healthy.ts';
import { ProcessInstallation } from '../support/installation-process.ts';
import { expectRightEntries } from '../support/lifetime/indexes.ts';
import { runJob } from '../support/lifetime/jobs.ts';
import { connect } from '../support/lifetime/twins.ts';
import { ownDirectory, scratchDirectory } from '../support/scratch.ts';
import { shardWork } from '../support/shard-work.ts';
import { timeAfterCommits } from '../support/time-after-commits.ts';

/** Indexes whose entries compute nodes compute, from an update through moves to a restore. Each test continues the last one. */

vi.setConfig({ testTimeout: 600_000 });

let installation: ProcessInstallation;
let probe: CatalogProbe;
let cluster: RewritingCluster;
let session: Client;

const job = (jobType: string, paras: Readonly<Record<string, string | number | readonly string[]>> = {}) =>
  runJob(installation, { jobType, paras: { cluster_id: cluster.id, ...paras } });

beforeAll(async () => {
  installation = await ProcessInstallation.start(await scratchDirectory(), {
    network: '127.0.94',
    machines: 2,
  });
  probe = await CatalogProbe.open(installation.home);
  const storage = { name: 'indexes', stype: 'LOCAL', path: join(await ownDirectory(), 'backups') };
  await runJob(installation, { jobType: 'create_backup_storage', paras: storage });
  const paras = { ha_mode: 'rbr', shards: '2', nodes: '3', comps: '2', dbcfg: '1', max_connections: '60' };
  const { attachment } = await runJob(installation, { jobType: 'create_cluster', paras });
  cluster = new RewritingCluster(probe, Number(attachment?.['cluster_id']));
  const [comp = expect.fail('no compute node')] = (await probe.cluster(cluster.id)).comps;
  const account = await probe.account(cluster.id, 'compute_superuser');
  session = await connect({ host: comp.hostaddr, port: comp.port, ...account, database: 'postgres' });
}, 600_000);
afterAll(async () => {
  await session?.end();
  await cluster?.endSessions();
  await probe?.close();
  await installation?.end();
});

const indexes = (table: string): string => `CREATE INDEX ON ${table} (md5(code));
  CREATE INDEX ON ${table} USING gin ((ARRAY[code, 'all'])); CREATE INDEX ON ${table} (code DESC, id)`;

/** The most rows that the shards read for a lookup through one of `indexes`. */
async function rowsOfLookup(table: string): Promise<number> {
  const shards = (await probe.cluster(cluster.id)).shards.map(({ id }) => id);
  const counts: number[] = [];
  for (const condition of ["md5(code) = md5('4000')", "ARRAY[code, 'all'] @> '{4000}'"]) {
    const lookUp = async (): Promise<void> =>
      expect((await session.query(`SELECT id FROM ${table} WHERE ${condition}`)).rows).toEqual([
        { id: 4000 },
      ]);
    await lookUp();
    counts.push((await shardWork(session, lookUp, shards)).rowsRead);
  }
  return Math.max(...counts);
}

async function expectWorking(table: string): Promise<void> {
  expect(await rowsOfLookup(table)).toBeLessThan(100);
  await expectRightEntries(session);
}

async function shardOf(table: string): Promise<number> {
  const { rows } = await session.query<{ shard: string }>(
    `SELECT option_value AS shard FROM pg_foreign_table, pg_options_to_table(ftoptions)
      WHERE ftrelid = $1::regclass AND option_name = 'shard'`,
    [table],
  );
  return Number(rows[0]?.shard);
}

async function onShard(table: string, statement: string): Promise<void> {
  const id = await shardOf(table);
  const { primary } =
    (await probe.cluster(cluster.id)).shards.find((one) => one.id === id) ?? expect.fail('no shard');
  await probe.onStorage(primary, (mysql) =>
    mysql.query(statement.replace('@', () => `\`postgres_$$_public\`.${table}`)),
  );
}

test('indexes of an earlier version begin to work when the last compute node has restarted', async () => {
  const [, last = expect.fail('no second compute node')] = (await probe.cluster(cluster.id)).comps;
  const node = { hostaddr: last.hostaddr, port: last.port, machine_type: 'computer' };
  await cluster.create('item');
  await job('control_instance', { ...node, control: 'stop' });
  await probe.change("UPDATE kluster_all_ddl_progress SET extension_version = '1.3' WHERE comp_id = ?", [
    last.id,
  ]);
  await session.query(indexes('item'));
  expect(await rowsOfLookup('item')).toBeGreaterThan(4000);
  expect(
    (await askDoctor(installation.client)).notices
      ?.map(({ what }) => what)
      .filter((what) => what !== 'machine_stops_shard'),
  ).toEqual(['index_earlier', 'index_earlier', 'index_earlier']);
  await job('control_instance', { ...node, control: 'start' });
  await eventually(async () => {
    const { jobs } = await installation.client.jobs({ job_type: 'rebuild_indexes' });
    expect(jobs.map(({ status }) => status)).toEqual(['done']);
  }, 120_000);
  await expectWorking('item');
  const { clean, notices = [] } = await askDoctor(installation.client);
  expect([clean, notices.filter(({ what }) => what !== 'machine_stops_shard')]).toEqual([true, []]);
});

test('an index of another ICU is rebuilt when no compute node can use it', async () => {
  await session.query('CREATE INDEX in_german ON item (code COLLATE "de-x-icu")');
  const account = await probe.account(cluster.id, 'compute_superuser');
  const { comps } = await probe.cluster(cluster.id);
  for (const [at, { hostaddr, port }] of comps.entries()) {
    const own = await connect({ host: hostaddr, port, ...account, database: 'postgres' });
    await own.query(`UPDATE pg_attribute SET attfdwoptions = ARRAY[replace(attfdwoptions[1], ';', '.1;')]
      WHERE attrelid = 'in_german'::regclass`);
    await own.end();
    if (at === 0)
      expect((await askDoctor(installation.client)).findings).toMatchObject([
        { what: 'definitions_differ' },
        { what: 'index_outdated' },
      ]);
    else await job('control_instance', { hostaddr, port, control: 'restart' });
  }
  await expectHealthy(installation.client, 120_000, isIdle);
  expect((await installation.client.jobs({ job_type: 'rebuild_indexes' })).jobs).toHaveLength(2);
  await expectWorking('item');
});

test('the doctor repairs what a program has changed on the shard', async () => {
  await onShard('item', "UPDATE @ SET code = 'direct' WHERE id = 1");
  const found = await kluster(installation.home.directory, ['doctor']);
  expect([found.exitCode, found.stdout]).toEqual([1, expect.stringContaining('1 row with a wrong entry')]);
  const repaired = await kluster(installation.home.directory, ['doctor', '--repair']);
  expect([repaired.exitCode, repaired.stdout]).toEqual([0, expect.stringContaining('No differences')]);
  await session.query("UPDATE item SET code = '1' WHERE md5(code) = md5('direct')");
});

test('they work after a move of files, a move of rows, and a move back', async () => {
  // Only a table of some size is moved as files. A column that was added in place makes the move rebuild it first.
  await session.query("ALTER TABLE item ADD ballast text; UPDATE item SET ballast = repeat('x', 2000)");
  await session.query('CREATE TABLE small (id int PRIMARY KEY, code text)');
  await session.query(`${indexes('small')}; INSERT INTO small SELECT id, code FROM item WHERE id > 3000`);
  await session.query(`ALTER TABLE small ADD words int[]; CREATE INDEX ON small USING gin (words);
    UPDATE small SET words = ARRAY(SELECT generate_series(id * 1000, id * 1000 + 999)) WHERE id < 3009`);
  await job('manual_backup_cluster');
  const move = async (table: string, dropsOld = '0') => {
    const from = await shardOf(table);
    const to = (await probe.cluster(cluster.id)).shards.find(({ id }) => id !== from)?.id ?? 0;
    return job('expand_cluster', {
      src_shard_id: from,
      dst_shard_id: to,
      table_list: [`postgres.public.${table}`],
      drop_old_table: dropsOld,
    });
  };
  await session.query('DROP INDEX item_array_idx');
  await cluster.whileWriting('item', async () => {
    expect(JSON.stringify((await move('item', '1')).attachment)).toContain('physical');
    await expectRightEntries(session);
    await session.query("CREATE INDEX ON item USING gin ((ARRAY[code, 'all']))");
    const moved = await move('item');
    expect(JSON.stringify(moved.attachment)).toContain('cannot import the files of GIN indexes');
    await expectRightEntries(session);
    await job('move_back', { move_id: moved.job_id });
  });
  await session.query("INSERT INTO item VALUES (4000, '4000') ON CONFLICT DO NOTHING");
  await expectWorking('item');
  await move('small');
  await expectWorking('small');
});

/** Of all shards. */
async function loggedStatements(): Promise<string[]> {
  const texts: string[] = [];
  for (const { primary } of (await probe.cluster(cluster.id)).shards)
    await probe.onStorage(primary, async (mysql) => {
      for (const log of await mysql.query('SHOW BINARY LOGS'))
        for (const event of await mysql.query(`SHOW BINLOG EVENTS IN '${textOf(log, 'Log_name')}'`))
          texts.push(textOf(event, 'Info'));
    });
  return texts;
}

const longBuilds = [
  'CREATE INDEX ON % (n)',
  'CREATE INDEX CONCURRENTLY ON % (code DESC, n)',
  'ALTER TABLE % ADD UNIQUE (n, id)',
  'CREATE INDEX ON % (md5(code))',
  'CREATE UNIQUE INDEX CONCURRENTLY ON % (code)',
  'CREATE UNIQUE INDEX ON % (code, id)',
  'ALTER TABLE % ADD a int, ADD b int',
  'ALTER TABLE % ADD FOREIGN KEY (a) REFERENCES small',
  'ALTER TABLE % ADD CONSTRAINT later FOREIGN KEY (b) REFERENCES small NOT VALID',
  'REINDEX (STAMPS) TABLE CONCURRENTLY %',
  'ALTER TABLE % VALIDATE CONSTRAINT later',
];

test.for([
  { table: 'tall', parts: 1 },
  { table: 'broad', parts: 2 },
])(
  'long builds send the replicas no statement that reads all rows of $parts parts',
  async ({ table, parts }) => {
    await cluster.create(table);
    const builder = await cluster.session();
    await session.query('GRANT REFERENCES ON small TO PUBLIC');
    if (parts > 1) await builder.query(`ALTER TABLE ${table} SET (distribute_by = id, partitions = 2)`);
    await builder.query('SET kluster.long_build_rows = 100');
    await session.query('ALTER DATABASE postgres SET kluster.long_build_rows = 100');
    await cluster.whileWriting(table, async () => {
      for (const statement of longBuilds) await builder.query(statement.replaceAll('%', table));
      await job('rebuild_indexes');
    });
    await session.query('ALTER DATABASE postgres RESET kluster.long_build_rows');
    const logged = await loggedStatements();
    const matching = (pattern: string): string[] =>
      logged.filter((text) => new RegExp(pattern, 'u').test(text));
    expect(matching(`ALTER TABLE \\S+${table}.*ADD (UNIQUE )?(KEY|INDEX)`)).toEqual([]);
    expect(matching(`CREATE TABLE .*kluster_copy.*${table}\\w*_n_idx`)).toHaveLength(8 * parts);
    expect(await cluster.leftovers()).toEqual([]);
    await expectRightEntries(session);
    await builder.query(`DROP TABLE ${table}`);
  },
);

test('a build goes on when the primary is lost while its rows are filled', async () => {
  await cluster.create('filled');
  await (
    await cluster.session()
  ).query(`CREATE FUNCTION gated(id int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS
    'BEGIN RETURN id + public.gate(id - 1000); END'`);
  const held = await cluster.hold('CREATE INDEX ON filled (gated(id))');
  const id = await shardOf('filled');
  const { shards } = await installation.client.cluster(String(cluster.id));
  const { nodes } = shards.find((one) => one.shard_id === id) ?? expect.fail('no shard');
  process.kill(nodes.find(({ role }) => role === 'source')?.pid ?? expect.fail('no primary'), 'SIGKILL');
  await held.open();
  expect(await held.outcome).toBeNull();
  await expectHealthy(installation.client, 120_000, isIdle);
  await expectRightEntries(session);
});

test('they work on a new shard, in a backup, and in a table that is restored under another name', async () => {
  await session.query('CREATE TABLE everywhere (id int PRIMARY KEY, code text) WITH (shard = all)');
  await session.query(`${indexes('everywhere')}; INSERT INTO everywhere SELECT id, code FROM small`);
  await session.query('CREATE INDEX ON everywhere (code)');
  await job('add_shards', { shards: '1', nodes: '3' });
  await expectWorking('everywhere');
  await job('manual_backup_cluster');
  await job('verify_backup');
  const names = { db_table: 'postgres.public.small', new_db_table: 'postgres.public.former' };
  const paras = {
    src_cluster_id: cluster.id,
    dst_cluster_id: cluster.id,
    ...names,
    restore_time: await timeAfterCommits(),
  };
  await runJob(installation, { jobType: 'logical_restore', paras });
  await expectWorking('former');
  expect((await session.query("SELECT id FROM former WHERE words @> '{3007007}'")).rows).toEqual([
    { id: 3007 },
  ]);
  await expectHealthy(installation.client, 60_000, isIdle);
});
