import { beforeAll, expect, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../support/compute-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../support/second-compute-node.ts';
import { shardWork } from '../support/shard-work.ts';
import { analyzedRows, near, plannedRows, sampledKeys, value } from '../support/sql/estimates.ts';

/** Statistics of large tables, and of compute nodes that come later. */

let node: ComputeNode;

const patiently = { timeout: 30_000, interval: 50 };
const rows = 100_000;

beforeAll(async () => {
  node = await startComputeNode(15_975, ['kluster.default_shard=1', 'autovacuum=off']);
});

/** The second column follows the first, so many random places lie between two days, and meet neighbours. */
const clumped = 'a day and a decimal';

const keys = {
  ...sampledKeys,
  'hexadecimal text': { columns: 'k varchar(32) PRIMARY KEY', values: 'md5(n::text)' },
  'an order and its line': { columns: 'k int, line int, PRIMARY KEY (k, line)', values: 'n / 8, n % 8' },
  [clumped]: {
    columns: 'k date, amount numeric(12,3), PRIMARY KEY (k, amount)',
    values: "date '2020-01-01' + n / 300, n / 7.0",
  },
};

test.for(Object.entries(keys))('a sample by a key of %s', async ([name, { columns, values }]) => {
  const session = await node.session();
  await session.query(`CREATE TABLE sampled (n int, bundle int, ${columns})`);
  await session.query(
    `INSERT INTO sampled SELECT n, n / 8, ${values} FROM generate_series(1, ${String(rows)}) AS n`,
  );
  const work = await shardWork(session, () => session.query('ANALYZE sampled'));
  const found = {
    all: await plannedRows(session, 'SELECT * FROM sampled'),
    tenth: await plannedRows(session, `SELECT * FROM sampled WHERE n <= ${String(rows / 10)}`),
    bundles: await plannedRows(session, 'SELECT DISTINCT bundle FROM sampled'),
    one: await plannedRows(session, 'SELECT * FROM sampled WHERE n = 7'),
  };
  await session.query('DROP TABLE sampled');
  expect(found).toEqual({
    all: near(rows, 1.2),
    tenth: near(rows / 10, 1.5),
    bundles: near(rows / 8, name === clumped ? 5 : 2),
    one: 1,
  });
  expect(work.rowsRead).toBeLessThan(60_000);
});

test("an error in InnoDB's number of rows is corrected", async () => {
  const session = await node.session();
  const table = '`postgres_$$_public`.misjudged';
  await session.query('CREATE TABLE misjudged (id int PRIMARY KEY)');
  await rowsAt(node, 1, `ALTER TABLE ${table} STATS_AUTO_RECALC = 0`);
  await session.query('INSERT INTO misjudged SELECT generate_series(1, $1::int)', [rows]);
  const found = [];
  for (const claimed of [75_000, 82_000, 130_000]) {
    await rowsAt(
      node,
      1,
      `UPDATE mysql.innodb_table_stats SET n_rows = ${String(claimed)} WHERE table_name = 'misjudged'`,
    );
    await rowsAt(node, 1, `FLUSH LOCAL TABLES ${table}`);
    expect(await rowsAt(node, 1, `EXPLAIN FORMAT=TRADITIONAL SELECT 1 FROM ${table}`)).toMatchObject([
      { rows: expect.toSatisfy((estimate) => Number(estimate) === claimed) as unknown },
    ]);
    await session.query('ANALYZE misjudged');
    found.push(await analyzedRows(session, 'misjudged'));
  }
  await session.query('DROP TABLE misjudged');
  expect(found).toEqual([near(rows, 1.15), near(rows, 1.05), near(rows, 1.15)]);
});

test('a sample of long rows is limited by maintenance_work_mem', async () => {
  const session = await node.session();
  await session.query(`CREATE TABLE wide (id int PRIMARY KEY, body text);
    INSERT INTO wide SELECT n, repeat('x', 50000) FROM generate_series(1, 150) AS n; SET maintenance_work_mem = '1MB'`);
  const notices: string[] = [];
  session.on('notice', ({ message }) => notices.push(message ?? ''));
  await session.query('ANALYZE VERBOSE wide');
  expect(Number(/(\d+) rows in the sample/.exec(notices.join())?.[1])).toEqual(near(30, 1.5));
  expect(await analyzedRows(session, 'wide')).toEqual(near(150, 1.5));
  await session.query('DROP TABLE wide');
});

async function dropDatabaseDuringSample(busy: SecondComputeNode): Promise<void> {
  const session = await node.session();
  await session.query('CREATE DATABASE slow');
  const there = await busy.session({ database: 'slow' });
  await there.query(`CREATE FUNCTION slow(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS
      $$ BEGIN PERFORM pg_sleep(600) WHERE current_setting('lock_timeout') <> '0'; RETURN n; END $$;
    CREATE TABLE t (id int PRIMARY KEY); CREATE INDEX ON t (slow(id))`);
  await there.query('INSERT INTO t SELECT generate_series(1, 100)');
  await there.end();
  const watcher = await busy.session();
  const sleepers = "SELECT count(*)::int FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
  await expect.poll(() => value(watcher, sleepers), patiently).toBe(1);
  await watcher.query('DROP DATABASE slow');
  expect(await value(watcher, sleepers)).toBe(0);
}

test('a new compute node loads statistics, makes missing ones, catches up after a crash, and gives way', async () => {
  await (await node.session()).query('CREATE DATABASE shop');
  const one = await node.session('shop');
  await one.query(`CREATE TABLE known (id int PRIMARY KEY); INSERT INTO known SELECT generate_series(1, 500);
    CREATE TABLE unknown (id int PRIMARY KEY); INSERT INTO unknown SELECT generate_series(1, 700)`);
  // As after a restore, if InnoDB had not saved its estimate since the load.
  await one.query('CREATE TABLE stale (id int PRIMARY KEY)');
  await rowsAt(node, 1, 'ALTER TABLE `shop_$$_public`.stale STATS_AUTO_RECALC = 0');
  await one.query('INSERT INTO stale SELECT generate_series(1, 600)');
  await rowsAt(node, 1, 'FLUSH LOCAL TABLES `shop_$$_public`.stale');
  expect(
    await rowsAt(node, 1, 'EXPLAIN FORMAT=TRADITIONAL SELECT 1 FROM `shop_$$_public`.stale'),
  ).toMatchObject([{ rows: expect.toSatisfy((estimate) => Number(estimate) <= 1) as unknown }]);
  await one.query('ANALYZE known');
  const stored = () =>
    rowsAt(node, 'metadata', "SELECT 1 FROM kluster_all_statistics WHERE db_name = 'shop'");
  await expect.poll(stored, patiently).toHaveLength(1);
  const other = await startSecondComputeNode(node, 2, 15_976);
  await expect.poll(() => analyzedRows(one, 'unknown'), patiently).toBe(700);
  await expect.poll(() => analyzedRows(one, 'stale'), patiently).toBe(600);
  const sizeThere = async (): Promise<unknown> => {
    const two = await other.session({ database: 'shop' });
    const counts =
      "SELECT ARRAY[reltuples, pg_stat_get_autoanalyze_count(oid)] FROM pg_class WHERE relname = 'known'";
    const found = await value(two, counts);
    await two.end();
    return found;
  };
  await expect.poll(sizeThere, patiently).toEqual([500, 0]);

  await one.query('INSERT INTO known VALUES (0); ANALYZE known');
  await other.postgres.crash();
  await expect.poll(sizeThere, patiently).toEqual([501, 0]);

  await one.end();
  await (await node.session()).query('DROP DATABASE shop');
  expect(await stored()).toEqual([]);
  await dropDatabaseDuringSample(other);
});
