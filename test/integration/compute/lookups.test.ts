import type { Client } from 'pg';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { shardWork, steadyWork } from '../../support/shard-work.ts';
import { LookupGenerator } from '../../support/sql/generators/lookup-generator.ts';
import { lookupKinds, lookupTables } from '../../support/sql/joins/lookup-cases.ts';

/** Joins and subqueries look their rows up, many keys in one request, or the shard runs them. */

let node: ComputeNode;
let sharded: Client;
/** Has temporary tables with the same names and rows. */
let local: Client;

beforeAll(async () => {
  node = await startComputeNode(15_940, ['autovacuum=off']);
  [sharded, local] = [await node.session(), await node.session()];
  await sharded.query(lookupTables(true));
  await local.query(lookupTables(false));
  // Snapshots on several shards need statements of their own.
  await sharded.query('SET kluster.consistent_reads = off');
});

const rowsOf = async (session: Client, text: string): Promise<unknown[][]> =>
  (await session.query({ text, rowMode: 'array' })).rows;

/** Runs the statement on both kinds of tables, and compares the rows and the work of the shards. */
async function check(text: string, statements: number, rowsRead: number): Promise<void> {
  const plan = (await rowsOf(sharded, `EXPLAIN ${text}`)).join('\n');
  const expected = await rowsOf(local, text);
  const run = async (): Promise<void> => {
    expect(await rowsOf(sharded, text), plan).toEqual(expected);
  };
  const work = await (text.startsWith('SELECT')
    ? steadyWork({ statements, rowsRead }, sharded, run)
    : shardWork(sharded, run));
  expect.soft(work.statements, plan).toBeLessThanOrEqual(statements);
  expect.soft(work.rowsRead, plan).toBeLessThanOrEqual(rowsRead);
}

async function onBoth(text: string, undo: string): Promise<void> {
  for (const session of [sharded, local]) await session.query(text);
  onTestFinished(async () => {
    for (const session of [sharded, local]) await session.query(undo);
  });
}

test.each(
  ['near', 'far', 'parted'].flatMap((table) =>
    lookupKinds
      .filter(([, text]) => text.includes('@') || table === 'near')
      .map(([kind, text, statements, rows]) => ({ table, kind, text, statements, rows })),
  ),
)('$kind needs few statements and rows of $table', async ({ table, text, statements, rows }) => {
  const parts = table === 'parted' ? 2 : 1;
  await check(text.replaceAll('@', table), statements * parts, rows * parts);
});

test('a recursive query needs a request for each level', async () => {
  await check(
    `WITH RECURSIVE t AS (SELECT id FROM person WHERE id = 30 UNION ALL SELECT p.id FROM person p JOIN t ON p.boss = t.id)
     SELECT id FROM t ORDER BY 1`,
    5,
    200,
  );
});

test.each([
  'SELECT id FROM person p WHERE id < 50 AND EXISTS (SELECT FROM near WHERE person = p.id AND at > 4000) ORDER BY 1',
  'SELECT id FROM person p WHERE NOT EXISTS (SELECT FROM near WHERE person = p.boss AND at > 4900) ORDER BY id DESC LIMIT 20',
  'SELECT count(*) FROM person p WHERE id < 50 AND NOT EXISTS (SELECT FROM near WHERE person = p.boss)',
  'SELECT e.id, p.code FROM near e JOIN person p ON p.id = e.person ORDER BY e.id DESC LIMIT 20 OFFSET 5',
  'SELECT p.id, e.id FROM person p LEFT JOIN near e ON e.id = p.boss ORDER BY p.id LIMIT 20',
])('the shard runs %s', async (text) => {
  await check(text, 1, 400);
});

test('the shard runs EXISTS on the inner side of a left join', async () => {
  await onBoth(
    'SET enable_nestloop = off; SET enable_hashjoin = off; SET enable_mergejoin = off',
    'RESET enable_nestloop; RESET enable_hashjoin; RESET enable_mergejoin',
  );
  await check(
    `SELECT p.id, e.id FROM person p LEFT JOIN (SELECT * FROM near n WHERE EXISTS (SELECT FROM near WHERE person = n.at)) e
       ON e.id = p.id * 20::bigint WHERE p.id < 20 ORDER BY 1`,
    1,
    100,
  );
});

test.each([
  ['code', `'it''s ' || k`],
  ['token', 'md5(k::text)::uuid'],
  ['born', `date '2000-01-01' + k`],
  ['price', 'k / 2.0'],
  ['price', 'k'],
  ['id', 'k::bigint * 100000000 * (k % 2) + k'],
  ['id', 'k::smallint'],
])('rows are looked up by %s = %s', async (column, value) => {
  await check(
    `SELECT k, (SELECT id FROM person WHERE ${column} = ${value}) FROM generate_series(-2, 60) AS k`,
    1,
    130,
  );
});

describe('the first rows of many groups', () => {
  beforeAll(async () => {
    for (const session of [sharded, local])
      await session.query(`CREATE ${session === local ? 'TEMP' : ''} TABLE sale
          (id int PRIMARY KEY, shop int, region text, total numeric, day date, path text);
        CREATE INDEX ON sale (shop, day); CREATE INDEX ON sale (lower(region), total DESC); CREATE INDEX ON sale (shop, path);
        INSERT INTO sale SELECT g, g % 20, 'R' || g % 20, nullif(g, 45) / 4.0,
          CASE WHEN g > 30 THEN date '2000-01-01' + g END, CASE WHEN g % 20 = 3 THEN repeat('x', 2000) ELSE '' END || md5(g::text)
          FROM generate_series(1, 5000) AS g`);
    await sharded.query('ANALYZE sale');
  });

  test.each([
    ["SELECT max(total) FROM sale WHERE lower(region) = 'r' || k", 1, 400],
    ["SELECT id FROM sale WHERE lower(region) = 'r' || k ORDER BY total DESC LIMIT 2 OFFSET 1", 1, 500],
    ['SELECT day FROM sale WHERE shop = k ORDER BY day DESC LIMIT 3', 1, 200],
    ['SELECT day FROM sale WHERE shop = k ORDER BY day NULLS FIRST LIMIT 1', 1, 200],
    // One group needs further portions.
    ['SELECT id FROM sale WHERE shop = k ORDER BY path LIMIT 2', 4, 900],
  ])('come in one request: %s', async (inner, statements, rows) => {
    await check(`SELECT k, ARRAY(${inner})::text FROM generate_series(0, 24) AS k`, statements, rows);
  });
});

test('rows are looked up by two columns', async () => {
  await check(
    `SELECT k, n FROM generate_series(1, 60) AS k LEFT JOIN pair ON a = k / 2 AND b = 'b' || nullif(k % 5, 1) ORDER BY 1`,
    1,
    130,
  );
});

test('rows are looked up in a GIN index', async () => {
  const rows = `SELECT g, ARRAY[0, g] FROM generate_series(1, 2000) AS g`;
  for (const [session, kind] of [
    [sharded, ''],
    [local, 'TEMPORARY'],
  ] as const)
    await session.query(`CREATE ${kind} TABLE tagged (id int PRIMARY KEY, tags int[]);
      CREATE INDEX ON tagged USING gin (tags); INSERT INTO tagged ${rows}; ANALYZE tagged`);
  const lookup = (tags: string): string =>
    `SELECT (SELECT id FROM tagged WHERE tags @> ARRAY[${tags}]) FROM generate_series(1, 10) AS k`;
  await check(lookup('k'), 1, 200);
  await check(lookup('0, k'), 20, 200);
});

test('rows are looked up by long keys, and in their order', async () => {
  const name = `repeat('x', g % 3 * 1500) || g * 7 % 601`;
  for (const [session, kind] of [
    [sharded, ''],
    [local, 'TEMPORARY'],
  ] as const)
    await session.query(`CREATE ${kind} TABLE named (name text COLLATE "C" PRIMARY KEY, id int, part int);
      CREATE INDEX ON named (part); INSERT INTO named SELECT ${name}, g, g % 100 FROM generate_series(1, 600) AS g; ANALYZE named`);
  await check(`SELECT (SELECT id FROM named WHERE name = ${name}) FROM generate_series(1, 150) AS g`, 1, 200);
  const first =
    'SELECT ARRAY(SELECT id FROM named WHERE part = k ORDER BY name LIMIT 4) FROM generate_series(1, 9) AS k';
  expect(await rowsOf(sharded, first)).toEqual(await rowsOf(local, first));
});

test('rows that are locked one by one are looked up together', async () => {
  await onBoth('BEGIN', 'ROLLBACK');
  await check(
    `SELECT k, at FROM generate_series(1, 60) AS k JOIN far ON id = k AND note ~ '0$' ORDER BY at LIMIT 2 FOR UPDATE`,
    4,
    80,
  );
});

test('EXPLAIN names the indexes of a join on a shard', async () => {
  const plan = await rowsOf(
    sharded,
    'EXPLAIN SELECT FROM person p WHERE id < 9 AND EXISTS (SELECT FROM near WHERE person = p.id)',
  );
  expect(plan.join()).toContain('Index: person_pkey, near_person_at_idx');
});

test('a join with a limit and no order stops early', async () => {
  const work = await shardWork(sharded, () =>
    sharded.query('SELECT code FROM person p JOIN near e ON e.person = p.id LIMIT 5'),
  );
  expect(work.rowsRead).toBeLessThan(50);
});

test('a partition is asked only for its keys', async () => {
  await check('SELECT sum((SELECT at FROM parted WHERE id = k)) FROM generate_series(1, 300) AS k', 2, 300);
});

test('a generic plan looks its rows up', async () => {
  await onBoth(
    `SET plan_cache_mode = force_generic_plan; PREPARE latest (int, int) AS SELECT k, e.id FROM generate_series(1, $1) AS k,
      LATERAL (SELECT id FROM far WHERE person = k AND id > $1 ORDER BY at DESC LIMIT $2) e`,
    'RESET plan_cache_mode; DEALLOCATE latest',
  );
  await check('EXECUTE latest (40, 2)', 1, 200);
  await check('EXECUTE latest (3, 4)', 1, 30);
});

test('answers that are larger than work_mem are asked for in parts', async () => {
  await onBoth("SET work_mem = '64kB'", 'RESET work_mem');
  for (const condition of ['person = k', 'id > k * 5 AND k < 4']) {
    const text = `SELECT k, (SELECT md5(string_agg(note, '' ORDER BY id)) FROM far WHERE ${condition}) FROM generate_series(1, 900) AS k`;
    expect(await rowsOf(sharded, text)).toEqual(await rowsOf(local, text));
  }
});

test.each([
  'SELECT k, CASE WHEN k <> 0 THEN (SELECT note FROM far WHERE id = 100 / k) END FROM generate_series(-5, 5) AS k',
  `SELECT CASE WHEN k ~ '^\\d+$' THEN (SELECT note FROM far WHERE id = k::int) END FROM unnest('{1,x,3}'::text[]) AS k`,
  'SELECT (SELECT note FROM far WHERE id = k) FROM generate_series(1, 9) AS k WHERE 10 / (k - 4) <> 99 LIMIT 3',
  'SELECT (SELECT note FROM far WHERE id = k), 10 / (k - 4) FROM generate_series(1, 9) AS k LIMIT 3',
  `SELECT q, e.person FROM (SELECT k, 10 / (k - 2) AS q FROM generate_series(1, 9) AS k OFFSET 0) AS s,
     LATERAL (SELECT person FROM far WHERE person = k OFFSET 0) e LIMIT 3`,
])('rows that are never reached raise no error: %s', async (text) => {
  expect(await rowsOf(sharded, text)).toEqual(await rowsOf(local, text));
});

test('a row that is reached raises its error', async () => {
  await expect(
    sharded.query('SELECT (SELECT note FROM far WHERE id = 100 / k) FROM generate_series(-5, 5) AS k'),
  ).rejects.toMatchObject({ code: '22012' });
});

test('volatile functions are not called ahead', async () => {
  await sharded.query('CREATE TEMPORARY SEQUENCE counter');
  await sharded.query(`SELECT e.id FROM (SELECT nextval('counter') AS k FROM generate_series(1, 50)) AS s,
    LATERAL (SELECT id FROM far WHERE person = k OFFSET 0) e LIMIT 7`);
  expect(await rowsOf(sharded, "SELECT currval('counter')::int")).toEqual([[2]]);
});

test.each(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])(
  'changes from a list look their rows up in %s, and do not see themselves',
  async (level) => {
    await onBoth(`BEGIN ISOLATION LEVEL ${level}`, 'ROLLBACK');
    const change = `UPDATE far SET at = (SELECT at FROM far WHERE id = k - 1) + (SELECT count(*) FROM far WHERE person = k)
      FROM generate_series(2, 90) AS k WHERE far.id = k`;
    await local.query(change);
    const plan = (await rowsOf(sharded, `EXPLAIN ANALYZE ${change}`)).join('\n');
    expect(plan.match(/(?<=Remote SQL: SELECT.*\n *Round Trips: )\d+/g), plan).toEqual(['1', '1', '1']);
    const changed = 'SELECT id, at FROM far WHERE id < 100 ORDER BY 1';
    expect(await rowsOf(sharded, changed)).toEqual(await rowsOf(local, changed));
  },
);

test('rows behind a limit are not locked', async () => {
  const other = await node.session();
  await onBoth('BEGIN', 'ROLLBACK');
  await sharded.query(
    `SELECT k FROM generate_series(1, 50) AS k, LATERAL (SELECT FROM far WHERE person = k FOR UPDATE) e LIMIT 7`,
  );
  const free =
    'SELECT count(*)::int FROM (SELECT FROM far WHERE id BETWEEN 1 AND 50 FOR UPDATE SKIP LOCKED) AS s';
  expect(await rowsOf(other, free)).toEqual([[49]]);
});

test('SERIALIZABLE notices a change of a row that was looked up', async () => {
  const other = await node.session();
  await onBoth('BEGIN ISOLATION LEVEL SERIALIZABLE', 'ROLLBACK');
  await sharded.query('SELECT (SELECT note FROM far WHERE id = k) FROM generate_series(1, 9) AS k');
  await other.query("UPDATE far SET note = 'changed' WHERE id = 8");
  await expect(sharded.query('UPDATE pair SET n = 0 WHERE a = 1; COMMIT')).rejects.toMatchObject({
    code: '40001',
  });
  await other.query("UPDATE far SET note = 'n8' WHERE id = 8");
});

test('a cursor with lookups goes back, and misses later changes', async () => {
  await onBoth(
    `BEGIN; DECLARE c SCROLL CURSOR FOR SELECT k, (SELECT note FROM far WHERE id = k) FROM generate_series(1, 90) AS k;
      DECLARE d NO SCROLL CURSOR FOR SELECT k, note FROM generate_series(1, 90) AS k LEFT JOIN far ON id = k`,
    'ROLLBACK',
  );
  const steps = [
    'FETCH 12 c',
    'FETCH BACKWARD 5 c',
    'FETCH 3 d',
    "UPDATE far SET note = '' WHERE id < 99",
    'FETCH ALL c',
    'FETCH ALL d',
  ];
  for (const step of steps) expect(await rowsOf(sharded, step)).toEqual(await rowsOf(local, step));
});

test('generated joins and subqueries return the same rows', { timeout: 3_600_000 }, async () => {
  const generator = new LookupGenerator(Number(process.env['KLUSTER_TEST_SEED'] ?? 1));
  const differences: string[] = [];
  for (
    let left = Number(process.env['KLUSTER_TEST_QUERIES'] ?? 150);
    left > 0 && differences.length < 5;
    left -= 1
  ) {
    const [begin, text] = [generator.begin(), generator.query()];
    await sharded.query(begin);
    const [found, wanted] = await Promise.all([rowsOf(sharded, text).catch(String), rowsOf(local, text)]);
    await sharded.query('COMMIT');
    if (JSON.stringify(found) !== JSON.stringify(wanted))
      differences.push(`${begin}; ${text} gives ${String(found).slice(0, 200)}`);
  }
  expect(differences).toEqual([]);
});

async function shownWork(text: string): Promise<string[]> {
  const plan = (await rowsOf(sharded, `EXPLAIN ANALYZE ${text}`)).join('\n');
  return [...plan.matchAll(/Round Trips: (\d+)\s+Shard Rows Read: (\d+)/g)].map((found) =>
    found.slice(1).join(' '),
  );
}

test('EXPLAIN ANALYZE shows the round trips and the rows that the shards have read', async () => {
  await onBoth('BEGIN', 'ROLLBACK');
  expect(
    await shownWork('SELECT (SELECT note FROM near WHERE id = p.id) FROM person p WHERE id IN (1, 2, 3)'),
  ).toEqual(['1 3', '1 3']);
  expect(await shownWork('UPDATE far SET at = 1 WHERE id IN (1, 2)')).toEqual(['2 4']);
  expect(await shownWork('INSERT INTO far VALUES (-1, 1, 1), (-2, 1, 1)')).toEqual(['1 0']);
  const read = (await shownWork("SELECT FROM parted WHERE note = ''")).map((work) =>
    Number(work.split(' ')[1]),
  );
  expect(read.map((rows) => Math.round(rows / 500))).toEqual([5, 5]);
  expect((await rowsOf(sharded, 'EXPLAIN SELECT FROM far')).join()).not.toContain('Round Trips');
});

test('EXPLAIN ANALYZE counts the rows of a scan that is not read to its end', async () => {
  expect(await shownWork('SELECT FROM far WHERE random() < 2 LIMIT 1')).toEqual([
    expect.stringMatching(/^1 [1-9]/),
  ]);
});
