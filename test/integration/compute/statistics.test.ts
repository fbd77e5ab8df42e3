import type { Client } from 'pg';
import { beforeAll, describe, expect, test } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';
import { shardWork } from '../../support/shard-work.ts';
import { analyzedRows, column, near, plannedRows, sampledKeys, value } from '../../support/sql/estimates.ts';
import { plansWith, statementsWith } from '../../support/sql/statement-counts.ts';

/** Statistics of tables on shards: the sample, and how they come by themselves to every compute node. */

let node: ComputeNode;
let other: SecondComputeNode;

const patiently = { timeout: 30_000, interval: 50 };

beforeAll(async () => {
  node = await startComputeNode(15_971, ['kluster.default_shard=1']);
  other = await startSecondComputeNode(node, 2, 15_972);
});

const publications = async (): Promise<number> =>
  (await rowsAt(node, 'metadata', 'SELECT 1 FROM kluster_all_statistics')).length;

describe('statistics come by themselves', () => {
  let one: Client;

  beforeAll(async () => {
    one = await node.session();
    // A compute node that starts looks for tables without statistics, and would meet the load halfway.
    // It scans this table then; the first scan has built the index.
    const notYet =
      "SELECT pg_sleep(0.05) WHERE pg_stat_get_numscans('kluster.statistics_versions'::regclass) < 2";
    for (const server of [node.address, other.address])
      await withPostgres(server, AbortSignal.timeout(patiently.timeout), async (session) => {
        for (let waits = true; waits;) waits = (await session.rows(notYet, [])).length > 0;
      });
    await one.query(`CREATE ROLE keeper; CREATE TYPE mood AS ENUM ('calm', 'wild');
      CREATE TABLE person (id int PRIMARY KEY, email text, mood mood, tags text[], words tsvector, town int, zip int);
      CREATE INDEX person_email ON person (lower(email));
      CREATE STATISTICS places ON town, zip, (town + zip) FROM person;
      CREATE TABLE shared (id int PRIMARY KEY) WITH (shard = 'all');
      CREATE TABLE sale (day int, n int) PARTITION BY RANGE (day);
      CREATE TABLE sale_1 PARTITION OF sale FOR VALUES FROM (0) TO (10) WITH (shard = 1);
      CREATE TABLE sale_2 PARTITION OF sale FOR VALUES FROM (10) TO (20) WITH (shard = 2)`);
  });

  test('after a load, from one sample, and all compute nodes have the same', async () => {
    const two = await other.session();
    await two.query("PREPARE wild AS SELECT id FROM person WHERE mood = 'wild'; EXECUTE wild");
    await one.query(`INSERT INTO person SELECT n, 'Secret' || n % 100, CASE WHEN n % 10 = 0 THEN mood 'wild' ELSE 'calm' END,
        ARRAY['t' || n % 4], to_tsvector('simple', 'w' || n % 5), n % 20, n % 20 FROM generate_series(1, 2000) AS n;
      INSERT INTO sale SELECT n % 20, n FROM generate_series(1, 1000) AS n;
      INSERT INTO shared SELECT generate_series(1, 30)`);
    // Neither compute node alone changes enough rows.
    await two.query('INSERT INTO shared SELECT generate_series(31, 60)');
    const sizes = `SELECT reltuples FROM pg_class WHERE relname IN ('person', 'sale', 'sale_1', 'shared') ORDER BY relname`;
    for (const session of [one, two])
      await expect.poll(() => column(session, sizes), patiently).toEqual([2000, 1000, 500, 60]);
    const all = `SELECT s::text FROM pg_stats s WHERE schemaname = 'public'
      UNION ALL SELECT s::text FROM pg_stats_ext s UNION ALL SELECT s::text FROM pg_stats_ext_exprs s ORDER BY 1`;
    await expect.poll(async () => column(two, all), patiently).toHaveLength(7 + 1 + 3 * 2 + 1 + 2);
    await expect.poll(async () => column(one, all), patiently).toEqual(await column(two, all));
    const estimates = {
      'EXECUTE wild': 200,
      "SELECT * FROM person WHERE tags @> '{t1}'": 500,
      "SELECT * FROM person WHERE words @@ 'w1'": 400,
      'SELECT * FROM person WHERE town = 3 AND zip = 3': 100,
    };
    for (const [query, rows] of Object.entries(estimates))
      expect([query, await plannedRows(two, query)]).toEqual([query, near(rows, 1.1)]);
    const samples = await rowsAt(
      node,
      1,
      `SELECT CAST(SUM(COUNT_STAR) AS CHAR) AS n FROM performance_schema.events_statements_summary_by_digest
        WHERE DIGEST_TEXT LIKE 'SELECT %email%mood%words%person%LIMIT%'`,
    );
    expect(samples).toEqual([{ n: '1' }]);
    const shown = `SELECT ARRAY[n_tup_ins, n_live_tup, autoanalyze_count, analyze_count]::int[]
      FROM pg_stat_user_tables WHERE relname = 'person'`;
    expect([await value(one, shown), await value(two, shown)]).toEqual([
      [2000, 2000, 1, 0],
      [0, 2000, 1, 0],
    ]);
    expect(
      await rowsAt(
        node,
        'metadata',
        "SELECT 1 FROM kluster_all_statistics WHERE LOCATE('Secret', content) > 0",
      ),
    ).toEqual([]);
  });

  test('for a new index on an expression, computed as the owner, and DDL does not wait for them', async () => {
    const two = await other.session();
    // Only the worker has a lock_timeout. It sleeps until the table has got another column.
    await one.query(`CREATE FUNCTION slow(n int) RETURNS name IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
        IF (SELECT count(*) FROM pg_attribute WHERE attrelid = 'public.shared'::regclass AND attnum > 0) = 1
          AND current_setting('lock_timeout') <> '0' THEN PERFORM pg_sleep(600); END IF;
        RETURN current_user;
      END $$;
      ALTER TABLE shared OWNER TO keeper`);
    await one.query('CREATE INDEX slow_index ON shared (slow(id))');
    const sleepers = `SELECT count(*)::int FROM pg_stat_activity
      WHERE backend_type = 'kluster statistics worker' AND wait_event = 'PgSleep'`;
    await expect.poll(() => value(one, sleepers), patiently).toBe(1);
    await two.query('ALTER TABLE shared ADD note text');
    const values = "SELECT most_common_vals::text FROM pg_stats WHERE tablename = 'slow_index'";
    await expect.poll(() => column(two, values), patiently).toEqual(['{keeper}']);
  });

  test('ANALYZE without a name has the tables on shards, and reaches the other compute node', async () => {
    const two = await other.session();
    await one.query('CREATE TABLE tiny (id int); INSERT INTO tiny VALUES (1)');
    for (const [index, statement] of ['ANALYZE', 'VACUUM ANALYZE', 'VACUUM ANALYZE pg_am, tiny'].entries()) {
      await one.query('INSERT INTO tiny VALUES (1)');
      await one.query(statement);
      expect(await analyzedRows(one, 'tiny')).toBe(index + 2);
    }
    await expect.poll(() => analyzedRows(two, 'tiny'), patiently).toBe(4);
  });

  test('plans follow the size of a table at once, without a question to the shard', async () => {
    await one.query('BEGIN; INSERT INTO tiny SELECT generate_series(1, 1000)');
    const planned: number[] = [];
    const work = await shardWork(one, async () => planned.push(await plannedRows(one, 'SELECT * FROM tiny')));
    await one.query('ROLLBACK');
    planned.push(await plannedRows(one, 'SELECT * FROM tiny'));
    await one.query('INSERT INTO tiny SELECT generate_series(1, 40)');
    planned.push(await plannedRows(await node.session(), 'SELECT * FROM tiny'));
    expect([planned, work.statements]).toEqual([[1004, 4, 44], 0]);
  });

  test('a name that becomes free loses its statistics', async () => {
    const before = await publications();
    await one.query('DROP TABLE tiny; ALTER TABLE person RENAME TO people');
    await expect.poll(publications, patiently).toBe(before - 1);
  });
});

describe('a sample', () => {
  const target = 5;

  test.for(Object.entries(sampledKeys))('by a key of %s reads few rows', async ([, { columns, values }]) => {
    const session = await node.session();
    const rows = 8000;
    await session.query(`BEGIN; SET LOCAL default_statistics_target = ${String(target)};
      CREATE TABLE sampled (n int, bundle int, ${columns})`);
    const read: number[] = [];
    for (const [first, last] of [
      [1, rows / 2],
      [rows / 2 + 1, rows],
    ]) {
      await session.query(
        `INSERT INTO sampled SELECT n, n / 8, ${values} FROM generate_series(${String(first)}, ${String(last)}) AS n`,
      );
      read.push((await shardWork(session, () => session.query('ANALYZE sampled'))).rowsRead);
    }
    expect({
      read,
      all: await plannedRows(session, 'SELECT * FROM sampled'),
      half: await plannedRows(session, `SELECT * FROM sampled WHERE n <= ${String(rows / 2)}`),
      bundles: await plannedRows(session, 'SELECT DISTINCT bundle FROM sampled'),
    }).toEqual({
      read: read.map(() => expect.toSatisfy((count: number) => count < 2 * 300 * target)),
      all: near(rows, 1.3),
      half: near(rows / 2, 1.6),
      bundles: near(rows / 8, 3),
    });
    await session.query('ROLLBACK');
  });
});

/** long/statements has the other cases. */
describe('statistics of statements', () => {
  test('a statement is one row for all compute nodes, with the rows that the shards have read and a plan', async () => {
    const [one, two] = [await node.session(), await other.session()];
    await one.query(`CREATE TABLE visit (id int PRIMARY KEY, page int);
      INSERT INTO visit SELECT n, n FROM generate_series(1, 3000) AS n`);
    await one.query('SELECT id AS scanned FROM visit WHERE page = 7');
    await one.query('SELECT id AS found FROM visit WHERE id = 7');
    await two.query('select id as scanned from visit /* traced */ where page = $1', [8]);
    await expect(two.query("SELECT id AS found FROM visit WHERE id = 'secret'")).rejects.toThrow('secret');
    await statementsWith(two, 'visit');
    expect(await statementsWith(one, 'AS found')).toMatchObject([
      {
        calls: 2,
        errors: 1,
        rows: 1,
        reads_too_much: false,
        last_error: expect.stringMatching(/^22P02.*secret/),
      },
    ]);
    expect(await statementsWith(one, 'scanned')).toMatchObject([
      {
        calls: 2,
        rows: 2,
        shard_rows_read: near(6000, 1.05),
        reads_too_much: true,
        compute_nodes: ['comp1', 'comp2'],
      },
    ]);
    expect((await plansWith(two, 'scanned'))[0]?.plan).toContain('Remote SQL');
  });
});
