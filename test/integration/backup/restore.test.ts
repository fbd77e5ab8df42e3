import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { textOf } from '../../../src/base/engines/sql.ts';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { succeeds } from '../../support/command-line.ts';
import { askDoctor, expectHealthy } from '../../support/healthy.ts';
import { TestInstallation } from '../../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';

const network = '127.0.54';
const backupMs = 300_000;

// Long, because a restore starts several servers in sequence.
vi.setConfig({ testTimeout: 900_000 });

let installation: TestInstallation;
let probe: CatalogProbe;
let vault = '';
let source = 0;

async function createCluster(shards: number): Promise<number> {
  const job = await installation.done('create_cluster', {
    ha_mode: 'no_rep',
    shards: String(shards),
    nodes: '1',
    comps: '1',
    dbcfg: '1',
    max_connections: '50',
  });
  return Number(job.attachment?.['cluster_id']);
}

/** The first column of each row, read by the application. */
async function query(cluster: number, ...statements: readonly string[]): Promise<readonly string[]> {
  const [comp] = (await probe.cluster(cluster)).comps;
  if (comp === undefined) throw new Error('the cluster has no compute node');
  return probe.onCompute(comp, async (session) => {
    let rows: readonly string[] = [];
    for (const statement of statements)
      rows = (await session.query(statement)).map((row) => textOf(row, 'v'));
    return rows;
  });
}

/**
 * Moves a table to the other shard.
 * @returns a time at which its copy existed but was not in use
 */
async function importedAt(table: string): Promise<string> {
  const [shard = ''] = await query(
    source,
    `SELECT relshardid::text AS v FROM kluster.pg_class WHERE relname = '${table}'`,
  );
  const other = (await probe.cluster(source)).shards.find(({ id }) => String(id) !== shard);
  const { steps } = await installation.done('expand_cluster', {
    cluster_id: String(source),
    src_shard_id: shard,
    dst_shard_id: String(other?.id),
    table_list: `postgres.public.${table}`,
    // Later DDL would end a way back, and leave its old table.
    drop_old_table: '1',
    reverse_window: '0',
  });
  return steps.find(({ path }) => path.endsWith('/import'))?.ended_at ?? '';
}

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 1 });
  probe = await CatalogProbe.open(installation.home);
  vault = join(await ownDirectory(), 'backups');
  source = await createCluster(2);
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

test('a backup needs a place', async () => {
  const reply = await installation.emit({
    version: '1.0',
    job_type: 'manual_backup_cluster',
    paras: { cluster_id: String(source) },
  });
  expect(reply).toMatchObject({ error_code: '70202' });
  await installation.done('create_backup_storage', { name: 'local', stype: 'LOCAL', path: vault });
});

test('a cluster is backed up while it is used', async () => {
  await query(
    source,
    'CREATE TABLE first (id serial PRIMARY KEY, v text) WITH (shard = all)',
    `CREATE FUNCTION is_ordinary(item text) RETURNS boolean LANGUAGE plpgsql AS $body$
     BEGIN
       BEGIN RESET SESSION AUTHORIZATION; EXCEPTION WHEN insufficient_privilege THEN NULL; END;
       RETURN NOT (SELECT rolsuper FROM pg_roles WHERE rolname = current_user);
     END $body$`,
    'CREATE DOMAIN item AS text CHECK (public.is_ordinary(value))',
    'CREATE TABLE orders (id serial PRIMARY KEY, v item)',
    'CREATE TABLE others (id serial PRIMARY KEY, v text)',
    'CREATE TABLE taken (id int PRIMARY KEY, v text)',
    "INSERT INTO first (v) VALUES ('everywhere')",
    "INSERT INTO orders (v) SELECT 'order ' || n FROM generate_series(1, 100) n",
    "INSERT INTO others (v) VALUES ('one')",
  );
  const paras = { cluster_id: String(source), days: '30' };
  const kept = await installation.emit({ version: '1.0', job_type: 'update_backup_retention', paras });
  expect(kept).toMatchObject({ status: 'done', attachment: { days: '30', backups: '2' } });
  const backup = await installation.done('manual_backup_cluster', {
    cluster_id: String(source),
    urgent: '1',
  });
  expect(backup.prepared).toMatchObject({ retention: { days: 30, images: 2 } });
  const operation = `backup-${String(backup.job_id)}-metadata.json`;
  const record = await readFile(join(installation.home.metadataDirectory, 'operations', operation), 'utf8');
  expect(JSON.parse(record)).toMatchObject({ request: { canWait: false } });
  const shown = 'SELECT job_type, status FROM cluster_general_job_log WHERE related_id = ? ORDER BY id';
  expect(await probe.rows(shown, [String(backup.job_id)])).toEqual([
    { job_type: 'shard_coldbackup', status: 'done' },
    { job_type: 'shard_coldbackup', status: 'done' },
    { job_type: 'compute_coldbackup', status: 'done' },
  ]);
  const rows = await probe.rows(
    'SELECT shard_id, backup_type, status FROM cluster_coldbackups WHERE cluster_id = ? ORDER BY id',
    [source],
  );
  expect(rows).toMatchObject([
    { backup_type: 'storage', status: 'done' },
    { backup_type: 'storage', status: 'done' },
    { backup_type: 'compute', status: 'done' },
  ]);
});

test('an empty cluster with more shards gets the state of another one at a certain time', async () => {
  await query(
    source,
    "INSERT INTO orders (v) VALUES ('after the backup')",
    'CREATE TABLE young (id int PRIMARY KEY, v text)',
    'CREATE MATERIALIZED VIEW counted AS SELECT count(*) AS v FROM young',
    "INSERT INTO young VALUES (1, 'young')",
  );
  const [time, target] = await Promise.all([
    // The table was being moved: the logs do not contain the files of the copy.
    importedAt('others'),
    createCluster(3),
  ]);
  await query(source, 'DROP TABLE orders', "UPDATE young SET v = 'old'", 'REFRESH MATERIALIZED VIEW counted');
  const request = { src_cluster_id: String(source), dst_cluster_id: String(target), restore_time: time };
  const job = await installation.done('cluster_restore', request);
  expect(job.attachment).toMatchObject({
    memo_info: {
      error_info: '',
      restore_time: expect.stringMatching(time.slice(11, 19)) as string,
      earliest_restore_time: expect.stringMatching(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/) as string,
      latest_restore_time: expect.stringMatching(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/) as string,
    },
  });
  const shown = 'SELECT restore_type, status FROM restore_log WHERE general_log_id = ? ORDER BY id';
  expect(await probe.rows(shown, [job.job_id])).toEqual([
    { restore_type: 'shard', status: 'done' },
    { restore_type: 'compute', status: 'done' },
  ]);
  await eventually(async () => {
    expect(await query(target, 'SELECT v FROM first')).toEqual(['everywhere']);
  });
  expect(await query(target, 'SELECT count(*) AS v FROM orders')).toEqual(['101']);
  expect(await query(target, "SELECT to_tsvector('cats')::text AS v")).toEqual(["'cat':1"]);
  expect(await query(target, 'SELECT v FROM young')).toEqual(['young']);
  expect(await query(target, 'SELECT v FROM counted')).toEqual(['0']);
  expect(await query(target, 'SELECT v FROM others')).toEqual(['one']);
  expect(await query(target, "INSERT INTO others (v) VALUES ('two') RETURNING id > 1 AS v")).toEqual([
    'true',
  ]);
  await query(target, 'CREATE TABLE later (id int PRIMARY KEY, v text)');
  await query(target, "INSERT INTO first (v) VALUES ('new')");
  const [comp] = (await probe.cluster(target)).comps;
  if (comp === undefined) throw new Error('the cluster has no compute node');
  const counted = await probe.onCompute(
    comp,
    (session) =>
      session.rows(
        `SELECT row[1] AS rows FROM kluster.shards() AS shard,
                kluster.query_on_shard(shard.id, 'SELECT COUNT(*) FROM \`postgres_$$_public\`.first') AS row`,
      ),
    'compute_superuser',
  );
  expect(counted).toEqual([{ rows: '2' }, { rows: '2' }, { rows: '2' }]);
  await expectHealthy(installation.client);
});

/** What psql prints when it loads the newest copy of a table into a new database of the cluster. */
async function loadCopy(table: string, database: string): Promise<string> {
  const home = installation.home.directory;
  const cluster = ['--cluster', String(source)];
  const text = await succeeds(home, 'fetch-table', ...cluster, '--db-table', table);
  const file = join(await ownDirectory(), 'copy.sql');
  await writeFile(file, text);
  await succeeds(home, 'connect', ...cluster, '--', '-c', `CREATE DATABASE ${database}`);
  const options = ['-d', database, '-X', '-v', 'ON_ERROR_STOP=1', '-f', file];
  return succeeds(home, 'connect', ...cluster, '--', ...options);
}

test('psql loads copies of tables; a partitioned one is of one moment on all shards', async () => {
  await query(
    source,
    'CREATE TABLE "odd $$ na\'me" (id serial PRIMARY KEY, "a b" text DEFAULT \'x\') PARTITION BY HASH (id) WITH (shard = 2)',
    'CREATE TABLE odd_0 PARTITION OF "odd $$ na\'me" FOR VALUES WITH (MODULUS 2, REMAINDER 0) WITH (shard = 1)',
    'CREATE UNLOGGED TABLE odd_1 PARTITION OF "odd $$ na\'me" FOR VALUES WITH (MODULUS 2, REMAINDER 1) WITH (shard = 2)',
    'ALTER TABLE odd_1 REPLICA IDENTITY FULL',
    'CREATE POLICY "all" ON odd_0 USING (id > 0)',
    'ALTER TABLE odd_0 ENABLE ROW LEVEL SECURITY',
    `INSERT INTO "odd $$ na'me" ("a b") SELECT E'tab\\t, line\\n, \\\\ ' || n FROM generate_series(1, 5000) n`,
  );
  const odd = "postgres_$$_public.odd $$ na'me";
  const backup = [
    { db_table: 'postgres_$$_public.others', backup_time: '01:00:00-02:00:00' },
    { db_table: odd },
    { db_table: 'postgres_$$_public.missing', backup_time: '01:00:00-02:00:00' },
  ];
  const job = await installation.run('logical_backup', { cluster_id: String(source), backup });
  expect(job.attachment).toMatchObject({ fail_dts: [{ db_table: 'postgres_$$_public.missing' }] });
  const recorded = 'SELECT db_table, backup_time, backup_state FROM cluster_logicalbackup_record ORDER BY id';
  expect(await probe.rows(recorded)).toEqual([
    { ...backup[0], backup_state: 'done' },
    { db_table: odd, backup_time: '', backup_state: 'done' },
  ]);
  await loadCopy(odd, 'loaded');
  const digest = `SELECT md5(string_agg(entry::text, ',' ORDER BY id)) || (SELECT policyname || qual FROM pg_policies)
    || (SELECT concat(relpersistence, relreplident) FROM pg_class WHERE relname = 'odd_1') AS v
    FROM "odd $$ na'me" entry`;
  const home = installation.home.directory;
  const asked = ['connect', '--cluster', String(source), '--', '-At', '-d', 'loaded', '-c', digest];
  expect([(await succeeds(home, ...asked)).trim()]).toEqual(await query(source, digest));
});

test('a request without a time ends the daily copy of a table', async () => {
  const paras = { cluster_id: String(source), db_table: 'postgres_$$_public.others' };
  const recorded = 'SELECT backup_time FROM cluster_logicalbackup_record WHERE db_table = ?';
  await installation.done('logical_backup', { ...paras, backup_time: '03:00:00-04:00:00' });
  expect(await probe.rows(recorded, [paras.db_table])).toEqual([{ backup_time: '03:00:00-04:00:00' }]);
  const { steps } = await installation.done('logical_backup', { ...paras, backup_time: '' });
  expect(steps.some(({ path }) => path.includes('/store_'))).toBe(false);
  expect(await probe.rows(recorded, [paras.db_table])).toEqual([{ backup_time: '' }]);
});

test('the test of a backup finds damaged files, and the next backup repairs this', async () => {
  const paras = { cluster_id: String(source) };
  await query(
    source,
    'CREATE TABLE orders (id serial PRIMARY KEY, v item)',
    "INSERT INTO orders (v) SELECT 'order ' || n FROM generate_series(1, 100) n",
  );
  const files = await readdir(vault, { recursive: true, withFileTypes: true });
  for (const file of files.filter((one) => one.isFile() && one.parentPath.includes('/packs/'))) {
    const path = join(file.parentPath, file.name);
    const bytes = await readFile(path);
    bytes.writeUInt8(bytes.readUInt8(bytes.length >> 1) ^ 1, bytes.length >> 1);
    await writeFile(path, bytes);
  }
  const found = await installation.run('verify_backup', paras);
  expect(found.error).toMatchObject({ kind: 'backup_damaged' });
  const { findings } = await askDoctor(installation.client);
  expect(findings.map(({ what }) => what)).toContain('backup_not_restorable');
  // The manager may have started a backup itself, and a cluster has one at a time.
  await eventually(() => installation.done('manual_backup_cluster', paras), backupMs);
  await expectHealthy(installation.client);
});

/** A time at which a transaction has run DDL after changes of rows, and has put a table aside. It commits later. */
async function timeWithinMigration(): Promise<string> {
  const [comp] = (await probe.cluster(source)).comps;
  if (comp === undefined) throw new Error('the cluster has no compute node');
  return probe.onCompute(comp, async (session) => {
    await session.query(`BEGIN; UPDATE others SET v = 'migrated'; ALTER TABLE others ADD extra int;
      SET LOCAL kluster.small_table_rows = 0; TRUNCATE orders`);
    const time = await timeAfterCommits();
    await session.query('COMMIT');
    return time;
  });
}

test('single tables return, also beside the existing ones', async () => {
  await query(
    source,
    'CREATE ROLE auditor',
    "SELECT lo_from_bytea(4711, 'paid')::text AS v",
    'CREATE TABLE spread (id int) PARTITION BY LIST (id) WITH (shard = 2)',
    'CREATE TABLE spread_1 PARTITION OF spread DEFAULT WITH (distribute_by = id, partitions = 2)',
    ...['secured', 'audited'].flatMap((table) => [
      `CREATE UNLOGGED TABLE ${table} (id int PRIMARY KEY, v text, receipt oid DEFAULT 4711)`,
      `INSERT INTO ${table} VALUES (1, 'hidden'), (2, 'visible')`,
      `CREATE POLICY one ON ${table} TO ${table === 'audited' ? 'auditor' : 'PUBLIC'} USING (id > 1)`,
      `ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY`,
      `ALTER TABLE ${table} FORCE ROW LEVEL SECURITY`,
    ]),
  );
  // After the damaged backup: if the newer one used anything of it, this would fail.
  const moment = await timeWithinMigration();
  await query(
    source,
    'DROP TABLE orders, secured, audited, spread',
    'DROP ROLE auditor',
    'SELECT lo_unlink(4711) AS v',
  );
  // The sequence of the existing table must not go back to its old value.
  await query(source, "INSERT INTO others (v) SELECT 'new' FROM generate_series(1, 50)");
  const entry = (table: string) => ({ db_table: `postgres_$$_public.${table}`, restore_time: moment });
  const unknown = { src_cluster_id: String(source), dst_cluster_id: String(source), ...entry('order') };
  await expect(installation.client.preview({ job_type: 'logical_restore', paras: unknown })).rejects.toThrow(
    'must name a table that cluster',
  );
  const copied = { ...entry('others'), new_db_table: 'postgres_$$_public.copies' };
  const job = await installation.run('logical_restore', {
    src_cluster_id: String(source),
    dst_cluster_id: String(source),
    restore: [entry('orders'), copied, entry('secured'), entry('spread'), entry('audited'), entry('taken')],
  });
  expect(job.attachment).toMatchObject({
    fail_dts: [
      {
        db_table: entry('audited').db_table,
        errmsg: expect.stringContaining('role "auditor" does not exist') as string,
      },
      { db_table: entry('taken').db_table, errmsg: expect.stringContaining('is there already') as string },
    ],
  });
  expect(await query(source, 'SELECT count(*) AS v FROM orders')).toEqual(['100']);
  expect(await query(source, "SELECT reloptions[1] AS v FROM pg_class WHERE relname = 'spread'")).toEqual([
    'shard=2',
  ]);
  await expect(query(source, 'DROP TABLE spread_1_p0')).rejects.toThrow('partition of distributed table');
  expect(await query(source, 'SELECT v FROM copies')).toEqual(['one']);
  expect(await query(source, 'SELECT v FROM secured')).toEqual(['visible']);
  expect(
    await query(
      source,
      "SELECT concat(relpersistence, relreplident) AS v FROM pg_class WHERE relname = 'secured'",
    ),
  ).toEqual(['ud']);
  expect(await query(source, "SELECT encode(lo_get(receipt), 'escape') AS v FROM secured")).toEqual(['paid']);
  expect(await query(source, "SELECT to_regclass('audited') IS NULL AS v")).toEqual(['true']);
  await query(source, "INSERT INTO others (v) VALUES ('newest')", "INSERT INTO copies (v) VALUES ('own id')");
  expect(
    await query(
      source,
      `SELECT pg_get_serial_sequence('copies', 'id') || ' ' || count(*) AS v FROM pg_index WHERE indrelid = 'copies'::regclass AND indisprimary`,
    ),
  ).toEqual(['public.copies_id_seq 1']);
  const [comp] = (await probe.cluster(source)).comps;
  if (comp === undefined) throw new Error('the cluster has no compute node');
  const check = 'ALTER TABLE public.copies ADD CHECK (public.is_ordinary(v))';
  await probe.onCompute(comp, (session) => session.query(check), 'compute_superuser');
});

test('the doctor reports that logs cannot be stored, until this works again', async () => {
  const aside = `${vault}.aside`;
  await rename(vault, aside);
  await writeFile(vault, 'no directory');
  await query(source, "INSERT INTO others (v) VALUES ('not stored yet')");
  await eventually(async () => {
    const { findings } = await askDoctor(installation.client);
    const places = findings.filter(({ what }) => what === 'logs_not_stored').map(({ where }) => where);
    expect(places.some((where) => where.startsWith(`cluster ${String(source)} shard_`))).toBe(true);
  });
  await rm(vault);
  await rename(aside, vault);
  await expectHealthy(installation.client);
});
