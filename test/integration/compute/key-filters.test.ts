import type { Client } from 'pg';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { shardWork } from '../../support/shard-work.ts';
import { delicateJoins, filteredJoins, keyFilterTables } from '../../support/sql/joins/key-filter-cases.ts';

/** Joins and subqueries between shards on columns without an index. */

let node: ComputeNode;
let sharded: Client;
/** Has temporary tables with the same names and rows. */
let local: Client;

beforeAll(async () => {
  node = await startComputeNode(15_960, ['autovacuum=off']);
  [sharded, local] = [await node.session(), await node.session()];
  await Promise.all([sharded.query(keyFilterTables(true)), local.query(keyFilterTables(false))]);
});

async function rowsOf(session: Client, text: string): Promise<string[]> {
  const { rows } = await session.query({ text, rowMode: 'array' });
  return rows.map((row) => JSON.stringify(row)).toSorted();
}

async function begin(settings = '', level = 'READ COMMITTED'): Promise<void> {
  for (const session of [sharded, local]) await session.query(`BEGIN ISOLATION LEVEL ${level}; ${settings}`);
  onTestFinished(async () => {
    for (const session of [sharded, local]) await session.query('ROLLBACK');
  });
}

async function planOf(text: string, options = 'ANALYZE, TIMING OFF'): Promise<string> {
  const { rows } = await sharded.query({ text: `EXPLAIN (${options}, COSTS OFF) ${text}`, rowMode: 'array' });
  return rows.join('\n');
}

/** The rows that the shards have sent. */
function receivedIn(plan: string): number {
  const scans = plan.matchAll(/Foreign Scan.*actual rows=([\d.]+) loops=(\d+)/g);
  return [...scans].reduce((sum, [, rows, loops]) => sum + Number(rows) * Number(loops), 0);
}

/** Compares the rows, and returns the plan. */
async function check(text: string, mostReceived = Infinity): Promise<string> {
  const plan = await planOf(text);
  expect.soft(await rowsOf(sharded, text), plan).toEqual(await rowsOf(local, text));
  expect.soft(receivedIn(plan), plan).toBeLessThanOrEqual(mostReceived);
  return plan;
}

describe.each([
  ['hash', 'SET LOCAL enable_mergejoin = off; SET LOCAL enable_nestloop = off'],
  ['merge', 'SET LOCAL enable_hashjoin = off; SET LOCAL enable_nestloop = off'],
])('a %s join', (_method, settings) => {
  test.each(['large', 'spread'])('gets only the rows of %s that can match', async (table) => {
    await begin(settings);
    for (const text of filteredJoins) await check(text.replaceAll('@', table), 100);
  });

  test.each(['large', 'spread'])('loses no row of %s that it needs', async (table) => {
    await begin(settings);
    for (const text of delicateJoins.map((join) => join.replaceAll('@', table)))
      expect.soft(await rowsOf(sharded, text), text).toEqual(await rowsOf(local, text));
  });
});

const joinBy = (table: string, condition: string): string =>
  `SELECT f.id, l.id FROM ${table} f JOIN large l ON ${condition}`;

test('few keys of each type are sent as a list', async () => {
  await begin('SET LOCAL enable_nestloop = off');
  for (const column of 'n wide note code padded name bytes token price day moment'.split(' '))
    expect(await check(joinBy('few', `l.${column} = f.${column}`), 80)).toContain(`${column} (list of `);
});

test.each(['4MB', '64kB'])('many keys are sent as a bitmap with a work_mem of %s', async (memory) => {
  await begin(
    `SET LOCAL enable_nestloop = off; SET LOCAL enable_mergejoin = off; SET LOCAL work_mem = '${memory}'`,
  );
  for (const column of 'n wide note code padded name bytes token'.split(' '))
    expect(await check(joinBy('third', `l.${column} = f.${column}`), 2900)).toContain(
      `${column} (bitmap of `,
    );
});

test('values that are equal only for the join are found', async () => {
  await sharded.query(
    `SET kluster.local_ddl = on;
     CREATE COLLATION any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false); RESET kluster.local_ddl`,
  );
  for (const condition of [
    'l.code = f.code COLLATE any_case',
    'l.note::bpchar = f.note::bpchar',
    `l.padded = (f.padded || '  ')::bpchar`,
    "l.code::bpchar = (f.code || ' ')::bpchar",
    'l.n::oid = f.n::oid',
    'l.n = f.price',
    'l.price = f.price * 1.000',
    `l.price = CASE WHEN f.id = 7 THEN 'NaN' WHEN f.id = 107 THEN 1e80 ELSE f.price END`,
    'l.day = f.day::timestamp',
    `l.day = CASE WHEN f.id = 7 THEN 'infinity' ELSE f.day END`,
    'l.ratio = f.ratio',
  ])
    await check(joinBy('few', condition));
});

test('a partition gets only its own keys, and no statement if it has none', async () => {
  const plan = await check('SELECT l.id FROM few f JOIN spread l ON l.n = f.n WHERE f.id < 3000', 60);
  const lists = [...plan.matchAll(/Key Filter: n \(list of (\d+)\)/g)].map(([, keys]) => Number(keys));
  expect(lists.reduce((sum, keys) => sum + keys)).toBe(29);
  expect(plan).toMatch(/n \(no keys\)\n.*\n *Round Trips: 0/);
});

test('partitions are filtered by another column than their key', async () => {
  await begin('SET LOCAL enable_nestloop = off');
  await check('SELECT l.id FROM third f JOIN spread l ON l.note = f.note', 2900);
});

test('partitions whose answers exceed work_mem send their statements themselves', async () => {
  await begin("SET LOCAL work_mem = '64kB'");
  await check(
    'SELECT k, (SELECT max(md5(note)) FROM spread WHERE id > k * 300) FROM generate_series(0, 12) AS k',
  );
});

test('a join that a shard runs is filtered too', async () => {
  const plan = await check(
    'SELECT f.id, b.id FROM few f JOIN (SELECT b.id, b.n FROM large a JOIN large b ON b.id = a.id WHERE a.tiny = 1 OFFSET 0) b ON b.n = f.n',
    80,
  );
  expect(plan).toContain('INNER JOIN');
});

test('EXPLAIN shows the filter, which is dropped where it does not pay or is turned off', async () => {
  const join = joinBy('few', 'l.n = f.n');
  expect(await planOf(join, 'ANALYZE OFF')).toContain('Key Filter: n\n');
  expect(await planOf(joinBy('few', 'l.tiny = f.tiny'))).toContain('tiny (not sent)');
  await begin('SET LOCAL kluster.key_filters = off');
  expect(receivedIn(await planOf(join))).toBe(4040);
});

test('a volatile function sees all rows', async () => {
  await sharded.query(`CREATE TEMPORARY SEQUENCE counter;
    SELECT l.c FROM few f JOIN (SELECT n, nextval('counter') AS c FROM large) l ON l.n = f.n`);
  expect(await rowsOf(sharded, "SELECT currval('counter')::int")).toEqual(['[4000]']);
});

test.each(['READ COMMITTED', 'REPEATABLE READ'])('a change in %s locks only its rows', async (level) => {
  const other = await node.session();
  const change = 'UPDATE large l SET n = l.n + 100 FROM few f WHERE l.n = f.n';
  await begin('', level);
  await local.query(change);
  expect(receivedIn(await planOf(change))).toBeLessThan(100);
  await check('SELECT sum(n) FROM large');
  expect(await rowsOf(other, 'SELECT id FROM large FOR UPDATE SKIP LOCKED')).toHaveLength(3961);
});

test('SERIALIZABLE notices a row that gets one of the keys', async () => {
  const other = await node.session();
  await begin('', 'SERIALIZABLE');
  await check(joinBy('few', 'l.n = f.n'), 80);
  await other.query('UPDATE large SET n = 107 WHERE id = 1');
  await expect(sharded.query('UPDATE third SET tiny = 9 WHERE id = 3; COMMIT')).rejects.toMatchObject({
    code: '40001',
  });
  await other.query('UPDATE large SET n = -1999 WHERE id = 1');
});

test('a cursor gets only the rows that could match when it was opened', async () => {
  const other = await node.session();
  const sent = async (): Promise<number> => {
    const text = `SELECT (kluster.query_on_shard(2, 'SHOW SESSION STATUS LIKE ''Bytes_sent'''))[2] AS bytes`;
    return Number((await sharded.query<{ bytes: string }>(text)).rows[0]?.bytes);
  };
  const before = await sent();
  await begin(`DECLARE c NO SCROLL CURSOR FOR ${joinBy('few', 'l.n = f.n')}`);
  await other.query('UPDATE large SET n = 107 WHERE id = 1');
  expect.soft(await rowsOf(sharded, 'FETCH ALL c')).toEqual(await rowsOf(local, 'FETCH ALL c'));
  expect.soft((await sent()) - before).toBeLessThan(5000);
  await other.query('UPDATE large SET n = -1999 WHERE id = 1');
});

test.each(['large', 'spread'])(
  'a scan of %s that reads its first rows in portions is filtered',
  async (table) => {
    await begin('SET LOCAL enable_nestloop = off');
    for (const [keys, limit] of [
      ['f.n', 9],
      ['f.n + 9000', 2],
    ] as const)
      expect(
        await check(
          `SELECT count(*) FROM (SELECT FROM few f JOIN ${table} l ON l.n = ${keys} LIMIT ${String(limit)}) AS s`,
          80,
        ),
      ).toContain('Key Filter');
    await check(`SELECT l.id FROM few f JOIN ${table} l ON l.n = f.n ORDER BY l.id LIMIT 30`, 80);
  },
);

test('a cursor goes back, and misses later changes', async () => {
  const join = `${joinBy('few', 'l.n = f.n')} ORDER BY 1`;
  await begin(`DECLARE c SCROLL CURSOR FOR ${join}; DECLARE d NO SCROLL CURSOR FOR ${join}`);
  for (const step of [
    'FETCH 9 c',
    'DELETE FROM large WHERE id < 999',
    'FETCH FIRST c',
    'FETCH ALL c',
    'FETCH ALL d',
  ])
    expect(await rowsOf(sharded, step)).toEqual(await rowsOf(local, step));
});

test('a nested loop keeps inner rows that do not depend on the outer ones', async () => {
  await begin('SET LOCAL enable_material = off; SET LOCAL kluster.consistent_reads = off');
  const text = 'SELECT k, f.id FROM generate_series(1, 200) AS k LEFT JOIN few f ON f.id < k';
  expect(await check(text)).toContain('Round Trips: 2\n');
});

test.each(['READ COMMITTED', 'SERIALIZABLE'])(
  'only a key that is needed makes a subquery fail in %s',
  async (level) => {
    const quotients = (skipped: number): string =>
      `SELECT k, CASE WHEN k <> ${String(skipped)} THEN (SELECT sum(99 / n) FROM spread WHERE id = k) END
       FROM generate_series(1995, 2005) AS k`;
    await begin('UPDATE few SET tiny = 9 WHERE id = 7', level);
    expect(await check(quotients(2000))).toContain('DIV');
    await check('SELECT sum(tiny) FROM few');
    await expect(sharded.query(quotients(2001))).rejects.toMatchObject({ code: '22012' });
  },
);

describe.each([
  ['large', 1],
  ['spread', 4],
])('a subquery on %s', (table, partitions) => {
  const average = `(SELECT avg(id) FROM ${table} WHERE note = f.note)`;

  test.each([
    `SELECT id, (SELECT count(*) || '/' || coalesce(max(id), -1) FROM ${table} WHERE n = f.id) FROM few f`,
    `SELECT id, (SELECT sum(id) FROM ${table} WHERE n = f.n AND note = f.note AND id > 900) FROM few f`,
    `SELECT id, ARRAY(SELECT count(*) FROM ${table} WHERE n = f.id GROUP BY note)::text FROM few f`,
    `SELECT id, (SELECT count(*) FROM ${table} WHERE id = f.id / 9000 + 1) FROM (SELECT id FROM few OFFSET 0) f`,
    `SELECT f.id FROM few f JOIN generate_series(1, 4000) AS k ON k = f.id AND k <= ${average}`,
    `SELECT f.id FROM few f JOIN generate_series(1, 4000) AS k ON k = f.id AND k = ${average}`,
  ])('reads the table once: %s', async (text) => {
    await check(text);
    await begin('SET LOCAL kluster.consistent_reads = off');
    const work = await shardWork(sharded, () => sharded.query(text));
    expect(work.statements, await planOf(text)).toBeLessThanOrEqual(1 + partitions);
    expect(work.rowsRead).toBeLessThan(4500);
  });
});
