import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { pause } from '../../../src/base/core/timing.ts';
import { numberOf } from '../../../src/base/engines/sql.ts';
import { definitionLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { storagePath } from '../../support/scratch.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';

/** Jobs that read the DDL log, after its compaction. The cases build on each other. */

vi.setConfig({ testTimeout: 400_000 });

let ground: PairGround;
let primary: number;
let standby: number;
let move: number;

async function count(id: number, condition: string): Promise<number> {
  const log = definitionLogTable((await ground.probe.cluster(id)).name);
  const [row = {}] = await ground.probe.rows(`SELECT COUNT(*) AS n FROM ${log} WHERE ${condition}`);
  return numberOf(row, 'n');
}

const churn = (id: number) => ground.sql(id, 'CREATE VIEW churn AS SELECT 1; DROP VIEW churn;'.repeat(130));
const churnIn = (id: number): Promise<number> => count(id, "sql_src LIKE '%churn%'");
const expectSame = (query: string): Promise<void> => ground.expectSame(primary, standby, query);
const everything =
  'SELECT (SELECT sum(n) FROM moved) AS moved, (SELECT sum(n) FROM spread) AS spread, (TABLE drawn)';

async function promote(more: { readonly until?: string } = {}): Promise<void> {
  const confirm = (await ground.probe.cluster(standby)).name;
  await ground.done('promote_rcr', { cluster_id: standby, confirm, ...more });
  [primary, standby] = [standby, primary];
}

beforeAll(async () => {
  ground = await PairGround.start('127.0.237');
  ({ primary, standby } = await ground.createClusters());
  const [first = 0, second = 0] = (await ground.probe.cluster(primary)).shards.map(({ id }) => id);
  await ground.done('set_poolers', { cluster_id: primary, install_pooler: 1 });
  await ground.sql(
    primary,
    `CREATE TABLE moved (n serial PRIMARY KEY) WITH (shard = ${String(first)})`,
    'CREATE TABLE spread (n int PRIMARY KEY) WITH (distribute_by = n, partitions = 2)',
    'INSERT INTO moved DEFAULT VALUES; INSERT INTO spread VALUES (1), (2), (3)',
    'CREATE MATERIALIZED VIEW drawn AS SELECT random()',
  );
  const moved = await ground.run('expand_cluster', {
    cluster_id: primary,
    src_shard_id: first,
    dst_shard_id: second,
    drop_old_table: 1,
    table_list: ['postgres.public.moved'],
  });
  expect(moved.error).toBeNull();
  move = moved.job_id;
  await churn(primary);
  await ground.installation.restartManagerWith({ retention: { definitionDays: 6 / 86_400 } });
}, 400_000);
afterAll(() => ground?.close());

it('compacts the log of a cluster with a pooler and a way back, and then moves back', async () => {
  await expect.poll(() => churnIn(primary), patience).toBe(0);
  await ground.sql(primary, 'INSERT INTO moved DEFAULT VALUES');
  await ground.done('move_back', { cluster_id: primary, move_id: move, reverse_window: 0 });
  expect(await ground.sql(primary, 'SELECT count(*)::int AS n FROM moved')).toEqual([{ n: 2 }]);
});

it('returns a former primary without lost DDL, after both sides have compacted', async () => {
  await ground.pair(primary, standby);
  await churn(primary);
  await expect.poll(() => churnIn(standby), patience).toBe(260);
  await expect
    .poll(async () => [await churnIn(primary), await churnIn(standby)], { timeout: 240_000, interval: 1000 })
    .toEqual([0, 0]);
  await promote();
  await ground.sql(primary, 'CREATE VIEW promoted AS SELECT 1 AS n', 'INSERT INTO moved DEFAULT VALUES');
  const returned = await ground.done('return_rcr', { cluster_id: standby });
  expect(returned['lost_ddl'] ?? null).toBeNull();
  await expectSame(`${everything}, (TABLE promoted)`);
});

it('reports only the lost DDL, and copies the compacted log', async () => {
  await ground.done('modify_rcr', { cluster_id: standby, work_mode: 'stop_rcr' });
  const until = new Date().toISOString();
  await pause(1500);
  await ground.sql(primary, 'CREATE VIEW lost AS SELECT');
  await promote({ until });
  const returned = await ground.done('return_rcr', { cluster_id: standby });
  expect(returned['lost_ddl']).toMatchObject({ statements: [{ sql: 'CREATE VIEW lost AS SELECT' }] });
  await expectSame(`${everything}, to_regclass('lost')`);
});

it('restores a table whose definition is in the compacted part', async () => {
  await ground.done('create_backup_storage', { name: 'disk', stype: 'LOCAL', path: await storagePath() });
  await ground.done('manual_backup_cluster', { cluster_id: primary, urgent: 1 });
  await ground.done('logical_restore', {
    src_cluster_id: primary,
    dst_cluster_id: primary,
    db_table: 'postgres.public.moved',
    new_db_table: 'postgres.public.again',
    restore_time: await timeAfterCommits(),
  });
  expect(await ground.sql(primary, 'SELECT count(*)::int AS n FROM again')).toEqual([{ n: 3 }]);
});
