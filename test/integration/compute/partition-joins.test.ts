import type { Client } from 'pg';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startComputeNode } from '../../support/compute-node.ts';
import { PartitionJoinGenerator } from '../../support/partitions/join-generator.ts';
import { layoutStatements } from '../../support/partitions/layouts.ts';

/** The shards run joins of partitions, with their groups, order and limit. */

let sharded: Client;
/** Has temporary tables with the same names and rows. */
let local: Client;

const shop = (isSharded: boolean): string => {
  const table = (name: string, columns: string, key: string): string =>
    isSharded
      ? `CREATE TABLE ${name} (${columns}) PARTITION BY HASH (${key});
         CREATE TABLE ${name}_0 PARTITION OF ${name} FOR VALUES WITH (MODULUS 2, REMAINDER 0) WITH (shard = 1);
         CREATE TABLE ${name}_1 PARTITION OF ${name} FOR VALUES WITH (MODULUS 2, REMAINDER 1) WITH (shard = 2);`
      : `CREATE TEMPORARY TABLE ${name} (${columns});`;
  return `${table('orders', 'tenant int, id int, day date NOT NULL, PRIMARY KEY (tenant, id)', 'tenant')}
    ${table('lines', 'tenant int, id int, line int, item int, price numeric(8,2), PRIMARY KEY (tenant, id, line)', 'tenant')}
    ${table('words', 'word text PRIMARY KEY, n int', 'word')}
    CREATE ${isSharded ? '' : 'TEMPORARY'} TABLE items (id int PRIMARY KEY, name text, tags jsonb) ${isSharded ? 'WITH (shard = all)' : ''};
    CREATE INDEX ON orders (day);
    INSERT INTO items SELECT n, 'item ' || n, jsonb_build_array(n) FROM generate_series(0, 9) n;
    INSERT INTO orders SELECT n % 20, n, date '2020-01-01' + n FROM generate_series(1, 1000) n;
    INSERT INTO lines SELECT n % 20, n, line, (n / 20 + line) % 10, n % 97 + line FROM generate_series(1, 990) n, generate_series(1, 3) line;
    INSERT INTO words SELECT repeat('w', n % 2 * 900) || n, n FROM generate_series(1, 20) n;
    ANALYZE items, orders, lines, words`;
};

beforeAll(async () => {
  const node = await startComputeNode(15_933, ['autovacuum=off']);
  [sharded, local] = [await node.session(), await node.session()];
  for (const session of [sharded, local])
    for (const text of [...layoutStatements(session === sharded), shop(session === sharded)])
      await session.query(text);
});

const rowsOf = async (session: Client, text: string): Promise<unknown[][]> =>
  (await session.query({ text, rowMode: 'array' })).rows;

async function onBoth(text: string, undo: string): Promise<void> {
  for (const session of [sharded, local]) await session.query(text);
  onTestFinished(async () => {
    for (const session of [sharded, local]) await session.query(undo);
  });
}

interface Traffic {
  readonly plan: string;
  readonly statements: number;
  readonly rows: number;
  readonly rowsRead: number;
}

/** The statements of a query and their rows, by its plan. */
async function traffic(text: string): Promise<Traffic> {
  const plan = (await rowsOf(sharded, `EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF) ${text}`)).join('\n');
  const sum = (pattern: RegExp): number =>
    [...plan.matchAll(pattern)].reduce((total, [, count]) => total + Number(count), 0);
  return {
    plan,
    statements: sum(/Round Trips: (\d+)/g),
    rowsRead: sum(/Shard Rows Read: (\d+)/g),
    rows: sum(/Foreign Scan.* rows=(\d+)/g),
  };
}

async function check(text: string, statements: number, mostRows: number): Promise<void> {
  const found = await traffic(text);
  expect(await rowsOf(sharded, text), found.plan).toEqual(await rowsOf(local, text));
  expect(found.statements, found.plan).toBe(statements);
  expect(found.rows, found.plan).toBeLessThanOrEqual(mostRows);
}

const joined = 'orders o JOIN lines l USING (tenant, id)';

test.each<[string, number, number]>([
  [`SELECT count(*), sum(price), avg(price), max(day) FROM ${joined}`, 2, 2],
  [`SELECT name, sum(price) FROM ${joined} JOIN items i ON i.id = item GROUP BY 1 ORDER BY 1`, 2, 20],
  [`SELECT i.*, count(*) FROM lines JOIN items i ON i.id = item GROUP BY i.id ORDER BY 1`, 2, 20],
  [`SELECT tenant, id, day, sum(price) FROM ${joined} GROUP BY 1, 2, 3 ORDER BY 4 DESC, 2 LIMIT 5`, 2, 10],
  [`SELECT tenant, id FROM lines GROUP BY 1, 2 HAVING sum(price) > 290 AND count(*) = 3 ORDER BY 2`, 2, 20],
  [`SELECT id, line, random() < 2 FROM ${joined} ORDER BY price DESC, day LIMIT 4 OFFSET 3`, 2, 14],
  [`SELECT count(*) FROM (SELECT FROM ${joined} LIMIT 4) few`, 2, 8],
  [`SELECT item, count(DISTINCT tenant), count(*) FROM ${joined} GROUP BY 1 ORDER BY 1`, 2, 20],
  [`SELECT count(DISTINCT tenant), sum(DISTINCT tenant), avg(DISTINCT tenant) FROM lines`, 2, 2],
  ['SELECT DISTINCT name FROM lines JOIN items i ON i.id = item ORDER BY 1', 2, 20],
  [`SELECT count(*), count(line) FROM orders o LEFT JOIN lines l USING (tenant, id)`, 2, 2],
  [
    `SELECT id FROM orders o WHERE NOT EXISTS (SELECT FROM lines WHERE (tenant, id) = (o.tenant, o.id)) ORDER BY 1`,
    2,
    10,
  ],
  [`SELECT count(*) FROM orders WHERE (tenant, id) IN (SELECT tenant, id FROM lines WHERE item = 3)`, 2, 2],
  [
    `WITH sums AS MATERIALIZED (SELECT tenant, sum(price) FROM ${joined} GROUP BY 1) SELECT max(sum) FROM sums`,
    2,
    20,
  ],
  [`SELECT item, count(DISTINCT id) FROM ${joined} WHERE tenant = 7 GROUP BY 1 ORDER BY 1 LIMIT 3`, 1, 3],
  [`SELECT count(*), count(DISTINCT item) FROM ${joined} WHERE tenant = (SELECT 7)`, 1, 1],
  [
    `SELECT item, sum(price) FROM lines WHERE tenant = extract(year FROM now())::int * 0 GROUP BY 1 ORDER BY 1`,
    1,
    10,
  ],
  ['SELECT count(*) FROM orders o JOIN plain p ON p.id = o.id WHERE tenant IN (1, 2)', 1, 1],
  ['SELECT count(*), sum(a.d) FROM h1 a JOIN h2 b USING (k) JOIN h_coarse c USING (k)', 2, 4],
  ['SELECT count(*) FROM h_levels2 a LEFT JOIN h_coarse b USING (k)', 2, 4],
  ['SELECT count(*) FROM h_levels1 a JOIN h_levels2 b USING (k, n)', 2, 4],
  ['SELECT count(*) FROM h_first a JOIN plain b USING (n)', 1, 3],
  ['SELECT count(*) FROM l_other a LEFT JOIN l1 b USING (k)', 2, 3],
  ['SELECT count(*) FROM r1 a JOIN r_other b USING (k)', 2, 3],
  ['SELECT count(*) FROM r1 a JOIN r2 b USING (k) WHERE b.k >= 4 AND b.k < 20', 2, 2],
  ['SELECT count(*) FROM r1 a JOIN r2 b USING (k) WHERE b.k >= (SELECT 4) AND b.k < (SELECT 9)', 1, 1],
])('the shards run %s', check);

test('a limit without an order reaches the shards, also with several partitions on each', async () => {
  await sharded.query(`CREATE TABLE many (t int, id int, PRIMARY KEY (t, id)) WITH (distribute_by = t, partitions = 6);
    INSERT INTO many SELECT g % 50, g FROM generate_series(1, 3000) g; ANALYZE many`);
  const { plan, rowsRead } = await traffic('SELECT 1 FROM many a JOIN many b USING (t, id) LIMIT 1');
  expect(rowsRead, plan).toBeLessThan(30);
});

test('partitions of different sizes have their shares in the sample of their table', async () => {
  await sharded.query(`CREATE TABLE skewed (t int, id int PRIMARY KEY) WITH (distribute_by = t, partitions = 6);
    INSERT INTO skewed SELECT CASE WHEN g % 2 = 0 THEN 0 ELSE g END, g FROM generate_series(1, 8000) g; ANALYZE skewed`);
  await sharded.query(`SET default_statistics_target = 5; ANALYZE skewed; RESET default_statistics_target`);
  const [[rows, share] = []] = await rowsOf(
    sharded,
    `SELECT reltuples, most_common_freqs[1] FROM pg_class, pg_stats WHERE relname = 'skewed' AND tablename = relname AND attname = 't'`,
  );
  expect(Number(rows) / 8000).toBeCloseTo(1, 0);
  expect(Math.abs(Number(share) - 0.5)).toBeLessThan(0.15);
});

test('a few keys are looked up in their partitions, and not joined on all', async () => {
  await check('SELECT count(*) FROM mirrored m JOIN h1 USING (k) WHERE m.id = 3', 2, 9);
});

test('a large join begins with the table that removes most rows, and checks EXISTS last', async () => {
  const text = `SELECT count(*) FROM lines l JOIN items i ON i.id = item JOIN orders o ON (o.tenant, o.id) = (l.tenant, l.id)
    WHERE name IN ('item 3', 'item 4', 'item 5') AND EXISTS (SELECT FROM lines WHERE (tenant, id) = (l.tenant, l.id) AND price > l.price)`;
  await check(text, 2, 2);
  const { plan, rowsRead } = await traffic(text);
  expect(plan).toContain('JOIN_ORDER');
  expect(rowsRead, plan).toBeLessThan(8000);
});

test('the generic plan for a tenant sends one statement', async () => {
  await onBoth(
    `SET plan_cache_mode = force_generic_plan;
     PREPARE first_items (int) AS SELECT name, sum(price) FROM ${joined} JOIN items i ON i.id = item
       WHERE tenant = $1 GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 3`,
    'RESET plan_cache_mode; DEALLOCATE first_items',
  );
  for (const tenant of ['1', '3', '7']) await check(`EXECUTE first_items (${tenant})`, 1, 3);
});

test.each([
  'SELECT a.word, b.n FROM words a JOIN words b USING (word) ORDER BY 1 DESC LIMIT 5',
  'SELECT a.id FROM orders a JOIN orders b USING (tenant, id) WHERE a::text = b::text ORDER BY 1',
  'SELECT a.id FROM items a JOIN items b USING (id) WHERE a::text = b::text AND a.tableoid = b.tableoid ORDER BY 1',
  'SELECT a.word, count(*) FROM words a JOIN words b USING (word) GROUP BY 1 ORDER BY 1 LIMIT 15',
  'SELECT a::text, b.id FROM h1 a JOIN h2 b USING (k) ORDER BY 1, 2',
  'SELECT a.id, b.one FROM h1 a LEFT JOIN (SELECT k, 1 AS one FROM h2) b USING (k) ORDER BY 1, 2',
  'SELECT a.id, b.id FROM h1 a FULL JOIN h2 b USING (k) ORDER BY 1, 2',
  'SELECT a.id, b.id FROM h1 a JOIN h2 b USING (k) ORDER BY 1, 2 LIMIT 9 FOR UPDATE',
  'SELECT n, x.* FROM generate_series(0, 9) n, LATERAL (SELECT a.id, b.id FROM h1 a JOIN h2 b USING (k) WHERE k = n.n ORDER BY 1, 2 LIMIT 2) x ORDER BY 1, 2, 3',
  'SELECT id, (SELECT count(DISTINCT k) FROM h1 JOIN h2 USING (k) WHERE h1.n = m.n) FROM mirrored m ORDER BY 1',
  'SELECT id FROM mirrored m WHERE EXISTS (SELECT FROM h1 WHERE n = m.n GROUP BY k HAVING count(*) > m.k / 9) ORDER BY 1',
  'SELECT k, count(*), rank() OVER (ORDER BY count(*)) FROM h1 JOIN h2 USING (k) GROUP BY 1 ORDER BY 1 LIMIT 5',
  'SELECT a.n, count(*) FROM h1 a JOIN h2 USING (k) GROUP BY ROLLUP (1) ORDER BY 1, 2',
  'SELECT count(DISTINCT k) FROM h1 UNION ALL SELECT count(DISTINCT k) FROM l1 HAVING count(DISTINCT k) > 9 ORDER BY 1',
  'SELECT id, day FROM orders ORDER BY day DESC LIMIT 5 OFFSET 2',
  'SELECT id, k FROM h_levels1 ORDER BY k, id',
  'SELECT n, sum(d), max(k) FROM plain WHERE n = 4 GROUP BY 1 ORDER BY 2',
  'SELECT a.n, sum(b.d) FROM h1 a JOIN h_apart b USING (k) WHERE a.n = 4 GROUP BY 1 ORDER BY 2',
])('gives the rows of PostgreSQL for %s', async (text) => {
  expect(await rowsOf(sharded, text)).toEqual(await rowsOf(local, text));
});

describe('a join on the shards', () => {
  const total = `SELECT count(*), sum(price) FROM ${joined} JOIN items i ON i.id = item`;

  test.each(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])(
    'sees the changes of its transaction in %s',
    async (level) => {
      await onBoth(
        `BEGIN ISOLATION LEVEL ${level}; DELETE FROM items WHERE id = 4; UPDATE lines SET price = 0 WHERE id < 30`,
        'ROLLBACK',
      );
      await check(total, 2, 2);
    },
  );

  test('follows the policies and privileges of the partitioned tables', async () => {
    await sharded.query('CREATE ROLE clerk');
    await onBoth(
      `GRANT SELECT ON orders, lines TO clerk; ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
       CREATE POLICY own ON orders USING (tenant = current_setting('shop.tenant')::int);
       SET shop.tenant = 3; SET ROLE clerk`,
      'RESET ROLE; ALTER TABLE orders DISABLE ROW LEVEL SECURITY',
    );
    await check(`SELECT count(*), sum(price) FROM ${joined}`, 1, 1);
    await expect(sharded.query(total)).rejects.toMatchObject({ code: '42501' });
  });

  test('is planned again when a partition is on another shard', async () => {
    const place = (shard: number): string =>
      `CREATE TEMPORARY TABLE kept AS TABLE l2_1; DROP TABLE l2_1;
       CREATE TABLE l2_1 PARTITION OF l2 FOR VALUES IN (4, 5, 6, 7) WITH (shard = ${String(shard)});
       INSERT INTO l2 TABLE kept; DROP TABLE kept`;
    await onBoth('PREPARE pairs AS SELECT count(*) FROM l1 JOIN l2 USING (k)', 'DEALLOCATE pairs');
    await check('EXECUTE pairs', 2, 4);
    await sharded.query(place(1));
    expect(await rowsOf(sharded, 'EXECUTE pairs')).toEqual(await rowsOf(local, 'EXECUTE pairs'));
    expect((await traffic('EXECUTE pairs')).plan).not.toContain('INNER JOIN');
    await sharded.query(place(2));
  });
});

test('generated joins give the rows of PostgreSQL', async () => {
  const count = Number(process.env['KLUSTER_TEST_QUERIES'] ?? 300);
  const generator = new PartitionJoinGenerator(Number(process.env['KLUSTER_TEST_SEED'] ?? 1));
  const differences: string[] = [];
  let sent = 0;
  await onBoth('SET plan_cache_mode = force_generic_plan', 'RESET ALL');
  for (let number = 0; number < count; number += 1) {
    const text = generator.query();
    const call = `EXECUTE generated (${number % 9 === 0 ? 'NULL' : String(number % 23)})`;
    // With joins of its own turned off, the compute node sends every join that it can.
    const setting = number % 3 === 0 ? 'on' : 'off';
    await sharded.query(
      `SET enable_hashjoin = ${setting}; SET enable_mergejoin = ${setting}; SET enable_nestloop = ${setting}; SET jit = off`,
    );
    const [found, expected] = await Promise.all(
      [sharded, local].map(async (session) => {
        await session.query(`DEALLOCATE ALL; PREPARE generated (int) AS ${text}`);
        return rowsOf(session, call).then(JSON.stringify, String);
      }),
    );
    if (found !== expected) differences.push(`${call}: ${text}: ${String(found).slice(0, 100)}`);
    else if (/Remote SQL: .*(?:JOIN|EXISTS)/.test((await rowsOf(sharded, `EXPLAIN ${call}`)).join('\n')))
      sent += 1;
  }
  expect(differences).toEqual([]);
  expect(sent).toBeGreaterThan(count / 4);
});
