import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { pause } from '../../../src/base/core/timing.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { begunSnapshot } from '../../../src/base/engines/postgres/definitions.ts';
import { numberOf, type SqlSession } from '../../../src/base/engines/sql.ts';
import { definitionLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { isCompacted } from '../../../src/control/catalog/logs/compaction.ts';
import { storagePath } from '../../support/scratch.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';

/** The compaction of the DDL log. The cases build on each other. */

vi.setConfig({ testTimeout: 600_000 });

let ground: PairGround;
let cluster: number;
let restored: number;
let timeBefore: string;

const logOf = async (id: number): Promise<string> =>
  definitionLogTable((await ground.probe.cluster(id)).name);

async function count(id: number, condition: string): Promise<number> {
  const [row = {}] = await ground.probe.rows(
    `SELECT COUNT(*) AS n FROM ${await logOf(id)} WHERE ${condition}`,
  );
  return numberOf(row, 'n');
}

const churned = 400;
const churnIn = (id: number): Promise<number> => count(id, "sql_src LIKE '%churn%'");

/** One transaction, so that no snapshot has a part of it. */
const churn = (id: number) =>
  asOwner(id, 0, 'CREATE VIEW churn AS SELECT 1; DROP VIEW churn;'.repeat(churned / 2));

const snapshotsAtEnd = async (id: number): Promise<number> =>
  count(
    id,
    `id = (SELECT MAX(id) FROM ${await logOf(id)}) AND id IN (SELECT entry_id FROM kluster_all_ddl_snapshots WHERE cluster_id = ${String(id)})`,
  );

const retain = (seconds: number): Promise<void> =>
  ground.installation.restartManagerWith({ retention: { definitionDays: seconds / 86_400 } });

/** Its proof then fails. */
const spoilSnapshots = () =>
  ground.probe.change(
    "UPDATE kluster_all_ddl_snapshots SET items = COMPRESS(REPLACE(UNCOMPRESS(items), 'CREATE UNIQUE INDEX', 'CREATE INDEX'))",
    [],
  );

const compOf = async (id: number, index: number) =>
  (await ground.probe.cluster(id)).comps[index] ?? expect.fail('there is no such compute node');

const asSuperuser = async <Result>(index: number, work: (session: SqlSession) => Promise<Result>) =>
  ground.probe.onCompute(await compOf(cluster, index), work, 'compute_superuser');

async function asOwner(id: number, comp: number, text: string, database = 'postgres') {
  const address = { ...(await ground.address(id, comp)), user: 'owner', password: 'kept', database };
  return withPostgres(address, AbortSignal.timeout(patience.timeout), async (session) => {
    await session.query('SET search_path = public');
    return session.query(text);
  });
}

const everything = `SELECT name, mood::text, (SELECT sum(n)::int FROM spread) AS spread, (TABLE moved) AS moved, (TABLE mirrored) AS mirrored,
  (TABLE total) AS total, encode(lo_get(4711), 'escape') AS object FROM items WHERE id = 1`;

async function expectWorking(id: number, comp = 0): Promise<void> {
  expect(await asOwner(id, comp, everything)).toEqual([
    { name: 'Ann', mood: 'glad 😀', spread: 5050, moved: 7, mirrored: 8, total: 1, object: 'kept' },
  ]);
  expect(await asOwner(id, comp, 'TABLE notes', 'other')).toEqual([{ n: 9 }]);
  await expect(asOwner(id, comp, "INSERT INTO items (name) VALUES ('ANN')")).rejects.toThrow(
    'items_lower_idx',
  );
  await asOwner(id, comp, 'INSERT INTO items (name) VALUES (gen_random_uuid())');
}

async function restore(time: string): Promise<number> {
  const target = await ground.createCluster({ computer_user: 'copy' });
  await ground.done('cluster_restore', {
    src_cluster_id: cluster,
    dst_cluster_id: target,
    restore_time: time,
  });
  return target;
}

const machine = '127.0.153.11';
const hasTrial = (file = ''): boolean =>
  existsSync(join(ground.installation.home.directory, 'data', machine, 'cluster1-comp1', 'trial', file));

beforeAll(async () => {
  ground = await PairGround.start('127.0.153');
  cluster = await ground.createCluster();
  const [first = 0, second = 0] = (await ground.probe.cluster(cluster)).shards.map(({ id }) => id);
  await asSuperuser(0, (session) =>
    session.query("CREATE ROLE owner LOGIN CREATEDB PASSWORD 'kept'; GRANT ALL ON SCHEMA public TO owner"),
  );
  for (const text of [
    "CREATE TYPE mood AS ENUM ('sad', 'glad 😀')",
    'CREATE TABLE items (id serial PRIMARY KEY, gone int, name text, mood mood)',
    'ALTER TABLE items DROP gone; CREATE UNIQUE INDEX ON items (lower(name))',
    "INSERT INTO items (name, mood) VALUES ('Ann', 'glad 😀')",
    'CREATE TABLE spread (n int PRIMARY KEY, item int REFERENCES items) WITH (distribute_by = n, partitions = 4)',
    `CREATE TABLE moved (n int PRIMARY KEY) WITH (shard = ${String(first)})`,
    'CREATE TABLE mirrored (n int PRIMARY KEY) WITH (shard = all)',
    'INSERT INTO spread SELECT generate_series(1, 100); INSERT INTO moved VALUES (7); INSERT INTO mirrored VALUES (8)',
    'CREATE MATERIALIZED VIEW total AS SELECT count(*)::int FROM items',
    "SELECT lo_from_bytea(4711, 'kept')",
    'CREATE DATABASE other',
  ])
    await asOwner(cluster, 0, text);
  await asOwner(cluster, 0, 'CREATE TABLE notes AS SELECT 9 AS n', 'other');
  await ground.done('expand_cluster', {
    cluster_id: cluster,
    src_shard_id: first,
    dst_shard_id: second,
    reverse_window: 0,
    drop_old_table: 1,
    table_list: ['postgres.public.moved'],
  });
  await churn(cluster);
  await ground.done('create_backup_storage', { name: 'disk', stype: 'LOCAL', path: await storagePath() });
  await ground.done('manual_backup_cluster', { cluster_id: cluster, urgent: 1 });
  timeBefore = await timeAfterCommits();
}, 600_000);
afterAll(() => ground?.close());

it('deletes nothing for a snapshot that fails its proof', async () => {
  await spoilSnapshots();
  await retain(6);
  const reports = async () =>
    (await readFile(ground.installation.home.managerLog, 'utf8')).match(/.*DDL log.*compacted.*/)?.[0];
  await expect.poll(reports, patience).toBeDefined();
  expect(await reports()).toMatch(/does not give the same.*items_lower_idx/);
  expect([await churnIn(cluster), await count(cluster, isCompacted)]).toEqual([churned, 0]);
});

it('removes the trial of a killed agent', async () => {
  const { installation } = ground;
  // A new manager tries the unfit snapshot again.
  await retain(6);
  await expect.poll(() => hasTrial('postmaster.pid'), { ...patience, interval: 10 }).toBe(true);
  await installation.killAgent(machine);
  await installation.killManager();
  await installation.startAgent(machine);
  await expect.poll(() => hasTrial(), patience).toBe(false);
  await installation.startManager();
});

it('replaces the old entries by the next snapshot, and leaves nothing of its trial', async () => {
  await asOwner(cluster, 0, "COMMENT ON TABLE items IS 'next'");
  await expect.poll(() => count(cluster, `NOT ${isCompacted}`), patience).toBe(0);
  expect(await count(cluster, 'TRUE')).toBeLessThan(churned / 2);
  expect(hasTrial()).toBe(false);
  await asOwner(cluster, 0, 'ALTER TABLE items ADD later int');
  await expectWorking(cluster);
});

it('gives a new compute node the whole log if its snapshot fails', async () => {
  await expect.poll(() => snapshotsAtEnd(cluster), patience).toBe(1);
  await spoilSnapshots();
  await ground.done('add_comps', { cluster_id: cluster, comps: 1 });
  expect(await asSuperuser(1, begunSnapshot)).toBe(-1);
  await expectWorking(cluster, 1);
});

it('restores the compacted log with other shard numbers, and compacts it again', async () => {
  // The restored snapshot is the spoiled one.
  restored = await restore(await timeAfterCommits());
  expect(await ground.probe.onCompute(await compOf(restored, 0), begunSnapshot, 'compute_superuser')).toBe(
    -1,
  );
  await expectWorking(restored);
  await churn(restored);
  await expect.poll(() => count(restored, `NOT ${isCompacted}`), patience).toBe(0);
});

it('gives a new standby the compacted log; both sides compact theirs, and still find their places', async () => {
  const standby = await ground.createCluster();
  await ground.pair(restored, standby);
  await churn(restored);
  await expect.poll(() => churnIn(standby), patience).toBe(churned);
  await expect
    .poll(async () => [await churnIn(restored), await churnIn(standby)], { timeout: 240_000, interval: 1000 })
    .toEqual([0, 0]);
  await ground.done('manualsw_rcr', { cluster_id: standby, allow_sw_delay: 60 });
  await expectWorking(standby);
  await asOwner(standby, 0, 'CREATE VIEW switched AS SELECT 1 AS n');
  await expect.poll(() => asOwner(restored, 0, 'TABLE switched'), patience).toEqual([{ n: 1 }]);
});

it('is not held up by DDL that never pauses', async () => {
  await churn(cluster);
  const over = new AbortController();
  const steady = withPostgres(
    await ground.address(cluster),
    AbortSignal.timeout(300_000),
    async (session) => {
      while (!over.signal.aborted)
        await session.query('CREATE OR REPLACE VIEW public.steady AS SELECT; SELECT pg_sleep(0.05)', {
          timeoutMs: 60_000,
        });
    },
  );
  await expect.poll(() => churnIn(cluster), patience).toBe(0);
  over.abort();
  await steady;
});

it('waits for a stopped compute node; one that is behind nevertheless stops, and is made anew', async () => {
  const { id, hostaddr, port } = await compOf(cluster, 1);
  const control = (verb: string) => ground.done('control_instance', { hostaddr, port, control: verb });
  await control('stop');
  await churn(cluster);
  await expect.poll(() => snapshotsAtEnd(cluster), patience).toBe(1);
  // Several rounds of the compaction.
  await pause(15_000);
  expect(await churnIn(cluster)).toBe(churned);
  // As if its disk had been put back to an earlier state.
  await ground.probe.change('UPDATE kluster_all_ddl_progress SET op_id = op_id + ? WHERE comp_id = ?', [
    2 * churned,
    id,
  ]);
  await expect.poll(() => churnIn(cluster), patience).toBe(0);
  await control('start');
  const failure = () => asSuperuser(1, (session) => session.query('SELECT error FROM kluster.ddl_failure()'));
  await expect.poll(async () => JSON.stringify(await failure()), patience).toContain('compacted beyond');
  const rebuilds = async () =>
    (await ground.installation.client.jobs()).jobs
      .filter((job) => job.job_type === 'rebuild_comp')
      .map(({ status }) => status);
  await expect.poll(rebuilds, patience).toEqual(['done']);
  await expectWorking(cluster, 1);
});

it('restores a time before the compaction', async () => {
  await expectWorking(await restore(timeBefore));
});
