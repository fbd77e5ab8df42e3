import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { begunSnapshot } from '../../../src/base/engines/postgres/definitions.ts';
import { alteredSettings } from '../../../src/base/engines/postgres/settings.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { CatalogProbe } from '../../support/catalog/catalog-probe.ts';
import { TestInstallation } from '../../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';

const patiently = { timeout: 150_000, interval: 500 };
let installation: TestInstallation;
let probe: CatalogProbe;
let cluster: string;

async function createCluster(comps: number): Promise<string> {
  const small = { ha_mode: 'no_rep', nodes: '1', shards: '1', dbcfg: '1', max_connections: '50' };
  return String(
    Number(
      (await installation.done('create_cluster', { ...small, comps: String(comps) })).attachment?.[
        'cluster_id'
      ],
    ),
  );
}

async function on<Result>(
  index: number,
  work: (session: SqlSession) => Promise<Result>,
  id = cluster,
): Promise<Result> {
  return probe.onCompute(
    (await probe.cluster(Number(id))).comps[index] ?? expect.fail(),
    work,
    'compute_superuser',
  );
}

const run = (index: number, text: string, id = cluster) =>
  on(
    index,
    async (session) => {
      await session.query("SET application_name = 'psql'; SET search_path = public");
      return session.query(text);
    },
    id,
  );

const findings = async (): Promise<string> =>
  JSON.stringify(
    Reflect.get(
      Object((await installation.emit({ job_type: 'doctor', paras: {} }))['attachment']),
      'findings',
    ),
  );

async function expectRepaired(count: number): Promise<void> {
  const rebuilds = async () =>
    (await installation.client.jobs()).jobs
      .filter((job) => job.job_type === 'rebuild_comp')
      .map(({ status }) => status);
  await expect.poll(rebuilds, patiently).toEqual(Array.from({ length: count }, () => 'done'));
  await expect.poll(findings, patiently).toBe('[]');
}

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.248',
    machines: 1,
  });
  await installation.done('create_backup_storage', {
    name: 'local',
    stype: 'LOCAL',
    path: join(await ownDirectory(), 'backups'),
  });
  probe = await CatalogProbe.open(installation.home);
  cluster = await createCluster(2);
  await run(
    0,
    `CREATE TABLE t (id serial PRIMARY KEY, name text); CREATE UNIQUE INDEX ON t (lower(name)); INSERT INTO t (name) VALUES ('Ann');
     CREATE MATERIALIZED VIEW m AS TABLE t; CREATE VIEW v AS TABLE t; SELECT lo_from_bytea(4711, 'kept');
     CREATE TEXT SEARCH CONFIGURATION mine (COPY = english)`,
  );
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

async function expectSearchConfiguration(index: number): Promise<void> {
  expect((await on(index, alteredSettings)).get('default_text_search_config')).toBe('public.mine');
}

async function expectWorking(index: number, id = cluster): Promise<void> {
  expect(await run(index, 'SELECT name FROM m JOIN v USING (name)', id)).toEqual([{ name: 'Ann' }]);
  await expect(run(index, "INSERT INTO t (name) VALUES ('ANN')", id)).rejects.toThrow('t_lower_idx');
  await run(index, 'INSERT INTO t (name) VALUES (lo_create(0))', id);
  expect(await run(index, "SELECT encode(lo_get(4711), 'escape') AS text", id)).toEqual([{ text: 'kept' }]);
}

test('the doctor names an object that only one compute node has', async () => {
  await run(1, 'SET kluster.local_ddl = on; CREATE TABLE obstacle ()');
  expect(await findings()).toMatch(/definitions_differ.*comp2.*also has table public.obstacle/);
});

test('a node that cannot apply a statement is made anew from a snapshot, with an alarm and its settings', async () => {
  // The agent then stores secrets with another key than the one of its answers.
  await installation.done('rotate_secrets', {});
  await probe.close();
  probe = await CatalogProbe.open(installation.home);
  await run(1, "ALTER SYSTEM SET work_mem = '7MB'");
  await run(1, "ALTER SYSTEM SET primary_conninfo = 'password=Hn4Tq9'");
  for (const index of [0, 1]) await run(index, "ALTER SYSTEM SET default_text_search_config = 'public.mine'");
  await run(0, 'CREATE TABLE obstacle AS SELECT 1 AS a');
  await expectRepaired(1);
  expect(await run(1, "SELECT a, current_setting('work_mem') AS kept FROM obstacle")).toEqual([
    { a: 1, kept: '7MB' },
  ]);
  await expectSearchConfiguration(1);
  expect(await run(1, 'SHOW primary_conninfo')).toEqual([{ primary_conninfo: 'password=Hn4Tq9' }]);
  expect(await probe.rows("SELECT job_id FROM kluster_jobs WHERE prepared LIKE '%Hn4Tq9%'")).toEqual([]);
  const { jobs } = await installation.client.jobs();
  expect((await installation.ended(Number(jobs[0]?.job_id))).notes).toEqual([]);
  expect(await on(1, begunSnapshot)).toBeGreaterThan(0);
  await expectWorking(1);
  await expect
    .poll(async () => JSON.stringify(await installation.client.alarms()), patiently)
    .toContain('other definitions than its cluster');
});

test('of two nodes that differ, the one that was changed by hand is made anew', async () => {
  await run(0, 'SET kluster.local_ddl = on; CREATE OR REPLACE VIEW v AS SELECT * FROM t WHERE false');
  await expectRepaired(2);
  for (const index of [0, 1]) await expectWorking(index);
});

test('a restored cluster begins with the snapshot', async () => {
  await installation.done('manual_backup_cluster', { cluster_id: cluster });
  await run(0, 'ALTER TABLE t ADD later int');
  const [time, target] = [await timeAfterCommits(), await createCluster(1)];
  await installation.done('cluster_restore', {
    src_cluster_id: cluster,
    dst_cluster_id: target,
    restore_time: time,
  });
  expect(await on(0, begunSnapshot, target)).toBeGreaterThan(0);
  expect(await run(0, 'SELECT DISTINCT later FROM t', target)).toEqual([{ later: null }]);
  await expectWorking(0, target);
});

test('a new node takes the whole log if its snapshot gives other definitions', async () => {
  await probe.onMetadata((session) =>
    session.query(
      "UPDATE kluster_all_ddl_snapshots SET items = COMPRESS(REPLACE(UNCOMPRESS(items), 'CREATE UNIQUE INDEX', 'CREATE INDEX'))",
    ),
  );
  await installation.done('add_comps', { cluster_id: cluster, comps: '1' });
  expect(await on(2, begunSnapshot)).toBe(-1);
  await expectWorking(2);
  await expectSearchConfiguration(2);
  await expect.poll(findings, patiently).toBe('[]');
});
