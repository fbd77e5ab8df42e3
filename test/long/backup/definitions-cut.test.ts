import { cp, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { TestInstallation } from '../../support/installation.ts';
import { changeLogs, type Mishap } from '../../support/moments/changed-logs.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';

/** Restores of a deleted cluster whose servers had different clocks, or whose last logs are lost. */

vi.setConfig({ testTimeout: 900_000 });

/** In µs. */
const skew = 2_000_000;
/** In ms; longer than the skew. */
const quietMs = 2500;
/** In ms. DDL of the first ten seconds after an image may be in this image. */
const afterImageMs = 11_000;
const patient = { timeout: 300_000, interval: 250 };
const blocker = '`postgres_$$_public`.`renamed`';

/** Statements whose work on the shards differs. */
const migrations = [
  'CREATE TABLE parent (id int PRIMARY KEY, name text, n int) WITH (distribute_by = id)',
  'CREATE TABLE child (id int PRIMARY KEY, kept int REFERENCES kept, words tsvector, old int)',
  "INSERT INTO parent VALUES (1, 'a', 1), (2, 'b', 2)",
  'CREATE UNIQUE INDEX by_name ON parent (id, lower(name))',
  'CREATE INDEX by_words ON child USING gin (words)',
  'DROP INDEX by_words, by_name',
  'ALTER TABLE parent ALTER n TYPE bigint, ADD COLUMN r float8 DEFAULT random()',
  'ALTER TABLE child DROP COLUMN old',
  'BEGIN; UPDATE parent SET n = 3; ALTER TABLE parent ADD COLUMN z int; DELETE FROM parent WHERE id = 2; COMMIT',
  'BEGIN; CREATE TABLE gone (id int); CREATE INDEX ON gone (id); ROLLBACK',
  'BEGIN; CREATE TABLE gone (id int); SAVEPOINT s; ALTER TABLE parent ADD y int; ROLLBACK TO s; COMMIT',
  'BEGIN; DROP TABLE gone; CREATE TABLE gone (id text); COMMIT',
  'TRUNCATE child',
  'CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM parent',
  'REFRESH MATERIALIZED VIEW total',
  'CREATE DATABASE copied TEMPLATE pattern',
  'DROP DATABASE pattern',
  'SET kluster.small_table_rows = 0; ALTER TABLE parent ALTER z TYPE text USING z + 1',
  'CREATE TABLE mirrored (id int PRIMARY KEY) WITH (shard = all)',
  'CREATE TABLE spread (id int PRIMARY KEY); INSERT INTO spread VALUES (1)',
  'ALTER TABLE spread SET (distribute_by = id, partitions = 2)',
  'DROP TABLE gone',
];

let installation: TestInstallation;
let probe: CatalogProbe;
let vault = '';
let source = 0;
let target: number | undefined;
const folders = { first: '', second: '', metadata: '' };
const times = {
  beforeDrop: '',
  beforeAlter: '',
  afterAlter: '',
  beforeLastRow: '',
  afterMove: '',
  inTransaction: '',
  beforeCreate: '',
  afterCreate: '',
  afterRow: '',
  afterBackup: '',
  afterLastRow: '',
  end: '',
};

async function createCluster(): Promise<number> {
  const paras = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1', dbcfg: '1', max_connections: '50' };
  return Number((await installation.done('create_cluster', paras)).attachment?.['cluster_id']);
}

async function onCompute<T>(cluster: number | undefined, work: (session: SqlSession) => Promise<T>) {
  const [comp = expect.fail('the cluster has no compute node')] = (await probe.cluster(cluster ?? 0)).comps;
  return probe.onCompute(comp, work);
}

const query = (cluster: number | undefined, statement: string): Promise<unknown> =>
  onCompute(cluster, (session) => session.query(statement));

async function onFirstShard(cluster: number | undefined, statement: string): Promise<void> {
  const [shard = expect.fail('the cluster has no shard')] = (await probe.cluster(cluster ?? 0)).shards;
  await probe.onStorage(shard.primary, (session) => session.query(statement));
}

async function submitRestore(time: string): Promise<number> {
  target ??= await createCluster();
  const paras = { src_cluster_id: String(source), dst_cluster_id: String(target), restore_time: time };
  return installation.submit('cluster_restore', paras);
}

const restore = async (time: string): Promise<JobJson> =>
  installation.ended(await submitRestore(time), patient.timeout);

/** @returns the time that the refusal suggests */
async function expectRefused(time: string): Promise<string> {
  const { status, error, steps } = await restore(time);
  expect({ status, kind: error?.kind }, error?.message).toEqual({
    status: 'failed',
    kind: 'restore_time_unreachable',
  });
  expect(steps.find(({ path }) => path.endsWith('/take_out'))?.state).toBe('skipped');
  return /choose ([-\d]+ [:.\d]*\d)/.exec(error?.message ?? '')?.[1] ?? expect.fail(error?.message);
}

const micros = (time: string): number => Date.parse(time) * 1000;
const suffer = (server: keyof typeof folders, mishap: Mishap): Promise<void> =>
  changeLogs(vault, folders[server], mishap);
const backUp = (): Promise<JobJson> =>
  installation.done('manual_backup_cluster', { cluster_id: String(source), urgent: '1' });

async function moveTable(from: number, to: number): Promise<void> {
  const move = await installation.submit('expand_cluster', {
    cluster_id: String(source),
    src_shard_id: String(from),
    dst_shard_id: String(to),
    table_list: 'postgres.public.moved',
    cutover: 'manual',
  });
  const notes = async (): Promise<string> => (await installation.client.job(move)).notes.join();
  await eventually(async () => expect(await notes()).toContain('when set_cutover says so'), patient.timeout);
  await sleep(quietMs);
  times.beforeLastRow = await timeAfterCommits();
  await query(source, 'INSERT INTO moved VALUES (2)');
  const paras = { cluster_id: String(source), move_id: String(move), cutover: 'automatic' };
  await installation.emit({ version: '1.0', job_type: 'set_cutover', paras });
  expect(await installation.ended(move)).toMatchObject({ status: 'done' });
  times.afterMove = await timeAfterCommits();
}

async function createPattern(): Promise<void> {
  await query(source, 'CREATE DATABASE pattern');
  const [{ hostaddr, port } = expect.fail('no compute node')] = (await probe.cluster(source)).comps;
  const limits = { connectTimeoutMs: patient.timeout, statementTimeoutMs: patient.timeout };
  const address = { hostaddr, port, ...(await probe.account(source, 'application')), ...limits };
  await withPostgres({ ...address, database: 'pattern' }, AbortSignal.timeout(patient.timeout), (session) =>
    session.query('CREATE TABLE t (id int PRIMARY KEY)'),
  );
}

async function makeHistory(first: number, second: number): Promise<void> {
  const create = (table: string): Promise<unknown> =>
    query(source, `CREATE TABLE ${table} (id int PRIMARY KEY) WITH (shard = ${String(first)})`);
  for (const table of ['kept', 'doomed', 'moved', 'renamed']) await create(table);
  await query(source, 'INSERT INTO doomed VALUES (1); INSERT INTO moved VALUES (1)');
  await backUp();
  await sleep(afterImageMs);
  await createPattern();
  for (const statement of migrations) await query(source, statement);
  await sleep(quietMs);
  times.beforeDrop = await timeAfterCommits();
  await query(source, 'DROP TABLE doomed');
  await sleep(quietMs);
  times.beforeAlter = await timeAfterCommits();
  await query(source, 'ALTER TABLE kept ADD COLUMN added int');
  times.afterAlter = await timeAfterCommits();
  await moveTable(first, second);
  await onCompute(source, async (session) => {
    await session.query('BEGIN; ALTER TABLE renamed RENAME TO other_name');
    // While this table exists, the renaming cannot be undone.
    await onFirstShard(source, `CREATE TABLE ${blocker} (id int PRIMARY KEY)`);
    times.inTransaction = await timeAfterCommits();
    await onFirstShard(source, `DROP TABLE ${blocker}`);
    await session.query('ROLLBACK');
  });
  times.beforeCreate = await timeAfterCommits();
  await create('late');
  times.afterCreate = await timeAfterCommits();
  await query(source, 'INSERT INTO late VALUES (1)');
  times.afterRow = await timeAfterCommits();
  await backUp();
  times.afterBackup = await timeAfterCommits();
  await query(source, 'INSERT INTO late VALUES (2)');
  times.afterLastRow = await timeAfterCommits();
  await query(source, 'DROP TABLE mirrored');
  times.end = await timeAfterCommits();
}

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.186',
    machines: 1,
  });
  probe = await CatalogProbe.open(installation.home);
  vault = join(await ownDirectory(), 'backups');
  await installation.done('create_backup_storage', { name: 'place', stype: 'LOCAL', path: vault });
  [source, target] = await Promise.all([createCluster(), createCluster()]);
  const [first = expect.fail('no shard'), second = expect.fail('one shard')] = (await probe.cluster(source))
    .shards;
  await makeHistory(first.id, second.id);
  const storedUntil = async (): Promise<number> => {
    const { shards } = await installation.client.cluster(String(source));
    return Math.min(...shards.map(({ archive }) => Date.parse(archive?.stored_until ?? '')));
  };
  await eventually(async () => expect(await storedUntil()).toBeGreaterThan(Date.parse(times.end)));
  await installation.done('delete_cluster', { cluster_id: String(source) });
  const paths = await readdir(vault, { recursive: true });
  const folderOf = (name: string): string =>
    paths.find((path) => path.endsWith(`/${name}/logs`))?.slice(0, -'/logs'.length) ?? expect.fail(name);
  Object.assign(folders, {
    first: folderOf(first.name),
    second: folderOf(second.name),
    metadata: folderOf('metadata'),
  });
  // Without a cluster, the archive of the metadata ends too.
  const files = async (): Promise<string> => (await readdir(vault, { recursive: true })).join();
  const isQuiet = async (): Promise<boolean> => (await files()) === (await sleep(5000).then(files));
  await eventually(async () => expect(await isQuiet()).toBe(true), patient.timeout);
  await cp(vault, `${vault}.whole`, { recursive: true });
}, 900_000);
afterEach(async () => {
  for (const folder of Object.values(folders)) {
    await rm(join(vault, folder, 'logs'), { recursive: true });
    await cp(join(`${vault}.whole`, folder, 'logs'), join(vault, folder, 'logs'), { recursive: true });
  }
  const restored = await probe.rows(
    'SELECT 1 FROM kluster_all_ddl_progress WHERE cluster_id = ? AND op_id > 1',
    [target ?? 0],
  );
  if (restored.length === 0) return;
  await installation.done('delete_cluster', { cluster_id: String(target) });
  target = undefined;
}, 300_000);
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

test('a shard whose clock was behind does not lose the table that is dropped after the time', async () => {
  await suffer('first', { skew: -skew });
  const suggested = await expectRefused(times.beforeDrop);
  expect(await restore(suggested)).toMatchObject({ status: 'done' });
  expect(await query(target, 'SELECT id FROM doomed')).toEqual([{ id: 1 }]);
});

test('a time is refused at which the clock of a shard gives a table another shape', async () => {
  await suffer('first', { skew });
  await expectRefused(times.afterAlter);
  await suffer('first', { skew: -2 * skew });
  await expectRefused(times.beforeAlter);
});

test('a time is refused whose table is not in the stored logs of its shard', async () => {
  await suffer('first', { storedUntil: micros(times.beforeCreate) });
  await expectRefused(times.afterCreate);
});

test('a time is refused whose DROP TABLE is not in the stored logs of the metadata', async () => {
  await suffer('metadata', { storedUntil: micros(times.afterLastRow) });
  await expectRefused(times.end);
});

test('a time after a switch is refused if the clock of the new shard leaves out the last rows', async () => {
  await suffer('second', { skew: micros(times.afterMove) - micros(times.beforeLastRow) });
  await expectRefused(times.afterMove);
});

test('a time after a switch is refused if the last rows are not in the logs of the new shard', async () => {
  await suffer('second', { storedUntil: micros(times.beforeLastRow) });
  const suggested = await expectRefused(times.afterMove);
  expect(await restore(suggested)).toMatchObject({ status: 'done' });
  expect(await query(target, 'SELECT id FROM moved ORDER BY id')).toEqual([{ id: 1 }, { id: 2 }]);
});

test('with equal clocks, a time just before a DROP TABLE and the deletion of the cluster is restored', async () => {
  expect(await restore(times.beforeDrop)).toMatchObject({ error: null, status: 'done', notes: [] });
  expect(await query(target, 'SELECT id FROM doomed')).toEqual([{ id: 1 }]);
});

test('the job waits until the DDL of an open transaction is undone', async () => {
  const job = await submitRestore(times.inTransaction);
  const state = async (): Promise<string> => {
    const { status, notes } = await installation.client.job(job);
    return `${status} ${notes.join()}`;
  };
  await expect.poll(state, patient).toMatch(/^done|^failed|other_name/);
  expect(await state()).toMatch(/other_name/);
  expect((await installation.client.job(job)).status).not.toBe('done');
  await onFirstShard(target, `DROP TABLE ${blocker}`);
  expect(await installation.ended(job, patient.timeout)).toMatchObject({ status: 'done' });
  expect(await query(target, 'SELECT id FROM renamed')).toEqual([]);
  expect(await query(target, 'SELECT id FROM moved ORDER BY id')).toEqual([{ id: 1 }, { id: 2 }]);
});

test('the next backup of the same series shows that logs had stalled', async () => {
  await suffer('first', { storedUntil: micros(times.afterCreate) });
  const { status, notes } = await restore(times.afterRow);
  expect(status).toBe('done');
  expect(notes).toEqual([expect.stringMatching(`${folders.first} .* the next backup has 1 that`)]);
});

test('logs whose end nothing confirms give a note', async () => {
  await suffer('first', { storedUntil: micros(times.afterBackup) });
  const { status, notes } = await restore(times.afterLastRow);
  expect(status).toBe('done');
  expect(notes.join()).toMatch(new RegExp(`${folders.first} after .* may be missing`));
});
