import { createHash } from 'node:crypto';
import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { startComputeNode } from '../../support/compute-node.ts';
import { faultsOfIndex, prepareIndexComparison, storedContents } from '../../support/index-comparison.ts';
import { indexCases } from '../../support/index-values.ts';
import { shardWork } from '../../support/shard-work.ts';

/** What the invisible columns of indexes contain. `long/index-types` tries all types. */

let session: Client;

beforeAll(async () => {
  session = await (await startComputeNode(15_911, ['autovacuum=off'])).session();
  await prepareIndexComparison(session);
});

async function contents(table: string, kind: string): Promise<unknown[]> {
  const { rows } = await session.query<{ content: unknown }>(
    `${await storedContents(session, table, kind)} ORDER BY 1`,
  );
  return rows.map(({ content }) => content);
}

async function ids(table: string, condition: string): Promise<number[]> {
  const { rows } = await session.query<{ id: number }>(
    `SELECT id FROM ${table} WHERE ${condition} ORDER BY id + 0`,
  );
  return rows.map(({ id }) => id);
}

const usual = new Set(['numeric', 'ICU', 'long text', 'GiST of ranges', 'GIN of jsonb', 'GIN of tsvector']);

test.for(Object.entries(indexCases).filter(([name]) => usual.has(name)))(
  'an index finds the rows of PostgreSQL: %s',
  async ([, tried]) => {
    expect(await faultsOfIndex(session, tried)).toEqual([]);
  },
);

// Shards have these bytes, so they must never change.
const knownParts = [
  ['int', '256', '820100'],
  ['bigint', '-2', '7EFE'],
  ['float8', '-0', '8000000000000000'],
  ['numeric', '-12.50', '027EFDF2CCFF'],
  ['text', 'ä', 'C3A400'],
  ['citext', 'Ab', '616200'],
  ['bytea', '\\x0002', '01010200'],
  ['timestamptz', '2000-01-02 00:00:00.000005Z', '81018105'],
  ['interval', '1 mon -1 day', '811D80'],
  ['inet', '10.0.0.1/8', '040A000000080A000001'],
  ['mood', 'sad', 'BFF0000000000000'],
  ['jsonb', '{"a":[true]}', '07810102610006810305'],
  ['int[]', '{1,NULL}', '02810103010181028101'],
  ['pair', '(0,,)', '020304'],
  ['int4range', '[1,)', '0281010003'],
] as const;

test('the contents are those that shards have stored, in all settings', async () => {
  const columns = knownParts.map(([type], place) => `c${String(place)} ${type}`);
  await session.query(`CREATE TABLE known (id int PRIMARY KEY, ${columns.join()}) WITH (shard = 1);
    CREATE INDEX ON known (${knownParts.map((_, place) => `c${String(place)}`).join()}, id DESC) WHERE id < 2;
    CREATE INDEX ON known USING gist (c0, int4range(c0, c0 + 40));
    CREATE INDEX ON known USING gin (c11, c12)`);
  await session.query(`CREATE TABLE known_key (id int PRIMARY KEY, n numeric, m mood, word text DEFAULT 'abc') WITH (shard = 1);
    CREATE INDEX ON known_key USING gin (word gin_trgm_ops, to_tsvector('simple', word));
    CREATE UNIQUE INDEX ON known_key (same(n) DESC, m)`);
  await session.query('SET bytea_output = escape; SET IntervalStyle = iso_8601');
  await session.query(
    `INSERT INTO known VALUES (1, ${knownParts.map((_, place) => `$${String(place + 1)}`).join()})`,
    knownParts.map(([, value]) => value),
  );
  await session.query(
    "INSERT INTO known (id) VALUES (2); INSERT INTO known_key VALUES (1, 0.0, 'sad'), (2, 0, NULL)",
  );
  expect(await contents('known', 'sort')).toEqual([
    `${knownParts.map(([, , bytes]) => `02${bytes}`).join('')}027EFE`,
    '',
  ]);
  expect(await contents('known', 'span')).toEqual(['028201000203820120', '030205']);
  expect(await contents('known', 'terms')).toEqual(['[108305236, 286038492, 294862697, 504156276]', '[1]']);
  expect(new Set(await contents('known_key', 'terms'))).toEqual(
    new Set(['[47985809, 96917943, 175470273, 230017399, 248467785, 286860872, 314255180, 375566207]']),
  );
  const { rows } = await session.query<{ digest: string }>(
    "SELECT upper(encode(sha256('\\x02030273616400'), 'hex')) AS digest",
  );
  expect(await contents('known_key', 'digest')).toEqual([rows[0]?.digest, null]);
});

test('several parts serve lists, ranges, comparisons of rows and overlaps', async () => {
  const source = `SELECT n AS id, nullif(n % 20, 0)::numeric AS a, nullif(n % 47, 0)::numeric AS b, n % 3 AS c,
    int4range(n, n + 30) AS during FROM generate_series(1, 2000) AS n`;
  await session.query(`CREATE TEMPORARY TABLE all_parts AS ${source}`);
  await session.query(`CREATE TABLE parts (id int PRIMARY KEY, a numeric, b numeric, c int, during int4range) WITH (shard = 1);
    CREATE INDEX ON parts (a, b, c DESC); CREATE INDEX ON parts USING gist (c, during)`);
  await session.query('INSERT INTO parts TABLE all_parts');
  await session.query('ANALYZE parts');
  for (const condition of [
    'a IN (3, 4) AND b IN (5, 6, 7) AND c > 0',
    'a IS NULL AND b < 4',
    'a = 3 AND b IS NULL',
    '(a, b) > (19, 40)',
    '(a, b) <= (1, 3)',
    '(a, b, c) >= (19, 44, 1)',
    'a = 7 AND (a, b) < (7, 5)',
    'a = 7 AND (b, c) > (40, 0)',
    "c = 1 AND during && '[1000,1010)'",
  ]) {
    const expected = await ids('all_parts', condition);
    expect(await ids('parts', condition), condition).toEqual(expected);
    const { rowsRead } = await shardWork(session, () => ids('parts', condition), [1]);
    expect(rowsRead, condition).toBeLessThan(150);
  }
});

test('rows with many keys in several indexes can be changed, and are found by each key', async () => {
  await session.query(`CREATE TABLE wide (id int PRIMARY KEY, a int[], b int[], note text) WITH (shard = 1);
    CREATE INDEX ON wide USING gin (a)`);
  await session.query('INSERT INTO wide SELECT n, ARRAY[-n], ARRAY[-n] FROM generate_series(2, 500) AS n');
  await session.query('INSERT INTO wide VALUES (1)');
  await session.query('ANALYZE wide');
  const keys = 'ARRAY(SELECT generate_series(1, $1::int)) || $2::int';
  for (const statement of ['', 'CREATE INDEX ON wide USING gin (b)']) {
    await session.query(statement);
    // Equal numbers of keys with one difference are what InnoDB overlooks in long arrays.
    for (const [round, count] of [
      150, 150, 237, 237, 237, 300, 300, 300, 300, 900, 900, 5000, 5000, 1,
    ].entries()) {
      const last = 10_000 + round;
      await session.query(
        `UPDATE wide SET a = ${keys}, b = ${keys}, note = repeat($2::int::text, 500) WHERE id = 1`,
        [count, last],
      );
      expect(await ids('wide', `a @> '{${String(last)}}' AND b && '{${String(count)}}'`)).toEqual([1]);
    }
  }
});

test('the signature of a long document is the one that shards have stored', async () => {
  await session.query(`CREATE TABLE signed WITH (shard = 1) AS SELECT 1 AS id, ARRAY(SELECT generate_series(1, 1000)) AS words;
    CREATE INDEX ON signed USING gin (words)`);
  const stored = JSON.stringify(await contents('signed', 'terms'));
  expect(stored).toContain('[3, 17, 17, -191823610, -532189434, ');
  expect(createHash('md5').update(stored).digest('hex')).toBe('de8aca2dc796baeb83f3cc7ea13759b4');
});

test('the shard returns few long documents that lack a key, and scans a table that has many', async () => {
  await session.query(`CREATE TABLE essay (id int PRIMARY KEY, words int[]) WITH (shard = 1);
    CREATE INDEX ON essay USING gin (words)`);
  await session.query('INSERT INTO essay SELECT -n, ARRAY[-n] FROM generate_series(1, 400) AS n');
  for (const { from, to, scans } of [
    { from: 1, to: 50, scans: false },
    { from: 51, to: 400, scans: true },
  ]) {
    await session.query(
      'INSERT INTO essay SELECT n, ARRAY(SELECT generate_series(n * 1000, n * 1000 + 999)) FROM generate_series($1::int, $2) AS n',
      [from, to],
    );
    await session.query('ANALYZE essay');
    for (let id = 1; id <= 10; id += 1)
      expect(
        await ids(
          'essay',
          `words @> '{${String(id * 1001)}, ${String(id * 1007)}}' OR words && '{-1, 49999}'`,
        ),
      ).toEqual([-1, id, 49]);
    const { rows } = await session.query(
      "EXPLAIN (ANALYZE, FORMAT JSON) SELECT id FROM essay WHERE words @> '{7007}'",
    );
    const shown = (label: string) =>
      Number(new RegExp(`"${label}":(\\d+)`, 'u').exec(JSON.stringify(rows))?.[1] ?? expect.fail(label));
    expect(shown('Rows Removed by Filter')).toBeLessThan(to / 5);
    expect(shown('Shard Rows Read') >= to + 400).toBe(scans);
  }
  const checked = await session.query("SELECT wrong::int FROM kluster.check_indexes('essay')");
  expect(checked.rows).toEqual([{ wrong: 0 }]);
});

test('changes and locks find their rows once by terms, also rows of other programs and in a partial index', async () => {
  await session.query(`CREATE TABLE tagged (id int PRIMARY KEY, tags int[], n int DEFAULT 0, kind text) WITH (shard = 1);
    CREATE INDEX ON tagged USING gin (tags, kind) WHERE n >= 0`);
  await session.query(
    "INSERT INTO tagged SELECT id, ARRAY[0, id, id + 1], 0, 'k' || id % 500 FROM generate_series(1, 1000) AS id",
  );
  await session.query(
    "INSERT INTO tagged VALUES (1001, '{}'), (1002, NULL); INSERT INTO tagged VALUES (1003, '{7}', -1)",
  );
  await session.query(`SELECT kluster.execute_on_shard(1,
    'INSERT INTO \`postgres_$$_public\`.tagged (id, tags, n) SELECT 1004, tags, n FROM \`postgres_$$_public\`.tagged WHERE id = 7')`);
  await session.query('ANALYZE tagged');
  for (const [statement, expected] of [
    ["SELECT id FROM tagged WHERE n >= 0 AND tags && '{7,8}' FOR UPDATE", [6, 7, 8, 1004]],
    ["SELECT id FROM tagged WHERE n >= 0 AND tags @> '{0}' AND kind = 'k7'", [7, 507]],
    [
      "UPDATE tagged SET tags = tags || 8, n = n + 1 WHERE n >= 0 AND tags && '{7,8}' RETURNING id * n AS id",
      [6, 7, 8, 1004],
    ],
    ["UPDATE tagged SET tags = '{}' WHERE n >= 0 AND tags @> '{0,6,8}' RETURNING id", [6]],
    ["DELETE FROM tagged WHERE n >= 0 AND tags <@ '{7,8}' RETURNING id", [6, 1001]],
  ] as const) {
    let found: number[] = [];
    const { rowsRead } = await shardWork(session, async () => {
      found = (await session.query<{ id: number }>(statement)).rows.map(({ id }) => id);
    });
    expect(
      found.toSorted((one, other) => one - other),
      statement,
    ).toEqual(expected);
    expect(rowsRead, statement).toBeLessThan(60);
  }
  expect((await session.query("SELECT * FROM kluster.check_indexes('tagged')")).rows).toMatchObject([
    { wrong: '0' },
  ]);
});

test('indexes of a composite type stay right when it gains and loses attributes', async () => {
  await session.query(`CREATE TYPE place AS (x numeric, y numeric);
    CREATE TABLE placed (id int PRIMARY KEY, at place UNIQUE) WITH (shard = 1)`);
  await session.query('INSERT INTO placed SELECT n, (n, n)::place FROM generate_series(1, 300) AS n');
  await session.query('ANALYZE placed');
  for (const [change, value] of [
    ['ADD ATTRIBUTE z int', '(7.0,7,)'],
    ['DROP ATTRIBUTE y', '(7.0,)'],
  ] as const) {
    await session.query(`ALTER TYPE place ${change}`);
    expect(await ids('placed', `at = '${value}'::place`), change).toEqual([7]);
    await expect(session.query(`INSERT INTO placed VALUES (0, '${value}')`), change).rejects.toMatchObject({
      code: '23505',
    });
  }
});
