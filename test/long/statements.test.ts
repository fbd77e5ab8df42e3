import { Query, type Client } from 'pg';
import { beforeAll, describe, expect, test } from 'vitest';
import { withPostgres } from '../../src/base/engines/postgres/connection.ts';
import { startComputeNode, type ComputeNode } from '../support/compute-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../support/second-compute-node.ts';
import { column, near, value } from '../support/sql/estimates.ts';
import { plansWith, statementsWith } from '../support/sql/statement-counts.ts';

/** kluster.statements() and its relatives. */

let node: ComputeNode;
let other: SecondComputeNode;
let admin: Client;

const patiently = { timeout: 30_000, interval: 100 };
const matching = (pattern: RegExp): unknown => expect.stringMatching(pattern);
const atLeast = (least: number): unknown =>
  expect.toSatisfy((found: number) => found >= least, `≥ ${String(least)}`);
const fails = (work: Promise<unknown>): Promise<void> => expect(work).rejects.toThrow(/./);
const formsWith = async (part: string) =>
  (await statementsWith(admin, part)).map(({ query, calls }) => [query, calls]);
const stored = async (text: string): Promise<number> =>
  Number((await rowsAt(node, 'metadata', text))[0]?.['n']);

beforeAll(async () => {
  node = await startComputeNode(15_991, ['kluster.default_shard=1']);
  other = await startSecondComputeNode(node, 2, 15_992);
  admin = await node.session();
  await admin.query(`CREATE TABLE item (id int PRIMARY KEY, n int, note text);
    CREATE TABLE far (id int PRIMARY KEY) WITH (shard = 2);
    CREATE TABLE part (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
    CREATE TABLE part_1 PARTITION OF part FOR VALUES FROM (0) TO (5000) WITH (shard = 1);
    CREATE TABLE part_2 PARTITION OF part FOR VALUES FROM (5000) TO (10001) WITH (shard = 2)`);
  await admin.query(`INSERT INTO item SELECT n, n, 'x' FROM generate_series(1, 50000) AS n;
    INSERT INTO part SELECT n, n FROM generate_series(1, 10000) AS n`);
  await admin.query(`ANALYZE item, part; CREATE ROLE ann LOGIN PASSWORD 'sesame1'; CREATE ROLE bob LOGIN PASSWORD 'sesame2';
    GRANT SELECT ON item TO ann, bob`);
});

describe('the form of a statement', () => {
  test.each([
    [
      'SELECT $1 AS a1, x - $2 FROM (SELECT $3 x) t',
      ['SELECT 1 AS a1, x - 2 FROM (SELECT 3 x) t;', 'select -1.5e-3 as A1,x-7 from(select 4 x)t'],
    ],
    [
      'SELECT $1 AS a2',
      [
        "SELECT 'it''s' AS a2",
        "SELECT E'\\'' AS a2 -- it's",
        'SELECT $q$ $$ $q$ /* /* */ */ AS a2',
        "SELECT U&'a' AS a2",
        "SELECT 'a'\n'b' AS a2",
        'SELECT true AS a2',
      ],
    ],
    [
      'SELECT $1 IN ($2 /*, ... */) AS a3',
      ['SELECT 1 IN (1) AS a3', 'SELECT 1 IN (-1, NULL, 2::int, (3)) AS a3'],
    ],
    ['SELECT ARRAY[$1 /*, ... */] AS a4', ['SELECT ARRAY[1] AS a4', 'SELECT ARRAY[1, 2] AS a4']],
    [
      'SELECT * FROM (VALUES ($1, $2) /*, ... */) a5',
      ["SELECT * FROM (VALUES (1, 'a')) a5", "SELECT * FROM (VALUES (1, NULL), (2, ')'), (abs(3), 'c')) a5"],
    ],
    [
      'DO $$ BEGIN PERFORM $1 AS a6; END $$',
      ["DO $$ BEGIN PERFORM 'a' AS a6; END $$", 'DO $$ BEGIN PERFORM 2 AS a6; END $$;'],
    ],
  ])('%s', async (form, texts) => {
    for (const text of texts) await admin.query(text);
    expect(await formsWith(/a\d/.exec(form)?.[0] ?? '')).toEqual([[form, texts.length]]);
  });

  test('has no names that drivers make up, and a long one is cut', async () => {
    await admin.query('BEGIN; SAVEPOINT s1; SAVEPOINT "s 2"; RELEASE s1; COMMIT');
    expect(await formsWith('SAVEPOINT')).toEqual([['SAVEPOINT $1', 2]]);
    for (const end of ['x', 'y'])
      await admin.query(`SELECT 1 AS lengthy${', 1 AS "üüü"'.repeat(600)}, 1 AS ${end}`);
    const cut = [matching(/ \.\.\.$/), 1];
    expect(await formsWith('lengthy')).toEqual([cut, cut]);
  });
});

describe('calls', () => {
  test('have percentiles, and belong to a period', async () => {
    const sleep = (seconds: number) => admin.query('SELECT pg_sleep($1) AS napping', [seconds]);
    for (let turn = 0; turn < 20; turn += 1) await sleep(0.01);
    await statementsWith(admin, '');
    const between = `'${String(await value(admin, 'SELECT now()::text'))}'`;
    await sleep(1);
    expect(await statementsWith(admin, 'napping')).toMatchObject([
      {
        calls: 21,
        total_ms: atLeast(1200),
        p50_ms: expect.toSatisfy((ms: number) => ms >= 10 && ms < 900),
        p99_ms: atLeast(1000),
      },
    ]);
    expect(await statementsWith(admin, 'napping', between)).toMatchObject([{ calls: 1 }]);
    expect(await statementsWith(admin, 'napping', `until => ${between}`)).toMatchObject([{ calls: 20 }]);
    expect(await plansWith(admin, 'napping')).toMatchObject([
      { example: matching(/parameters: \$1 = '1'$/) },
    ]);
    await expect(statementsWith(admin, '', "now(), now() - interval '1 day'")).rejects.toThrow('ends before');
  });

  test('of EXECUTE, FETCH, portals and functions count for their query', async () => {
    const session = await node.session();
    await session.query('PREPARE lookup (int) AS SELECT n AS prepared FROM item WHERE id = $1');
    await session.query('EXECUTE lookup(1); EXECUTE lookup(2)');
    await session.query(
      'BEGIN; DECLARE c1 CURSOR FOR SELECT id AS cursory FROM part_1; FETCH 10 c1; FETCH ALL c1; COMMIT',
    );
    const portions = { text: 'SELECT id AS portioned FROM part_1 WHERE n > $1', values: [0], rows: 1000 };
    await new Promise((resolve) => session.query(new Query(portions)).on('end', resolve));
    await session.query(`CREATE FUNCTION twice() RETURNS bigint LANGUAGE plpgsql
      AS 'BEGIN RETURN (SELECT count(*) AS nested FROM part WHERE n > 0); END'`);
    await session.query('SELECT twice() AS calling');
    expect(await statementsWith(admin, 'AS prepared')).toMatchObject([{ calls: 2, rows: 2 }]);
    expect(await plansWith(admin, 'AS prepared')).toMatchObject([{ plan: matching(/Remote SQL/) }]);
    expect(await statementsWith(admin, 'cursory')).toMatchObject([
      {
        query: matching(/^\/\* FETCH \*\/ DECLARE \$1 CURSOR.*part_1$/),
        calls: 2,
        rows: 4999,
        shard_rows_read: near(5000, 1.05),
      },
      { query: matching(/^DECLARE/), calls: 1 },
    ]);
    expect(await statementsWith(admin, 'portioned')).toMatchObject([
      { calls: 1, rows: 4999, shard_rows_read: near(5000, 1.05) },
    ]);
    expect(await formsWith('nested')).toEqual([]);
    expect(await statementsWith(admin, 'calling')).toMatchObject([
      { calls: 1, shard_rows_read: near(10_000, 1.05) },
    ]);
  });

  test('have their commit, unless they are in a transaction block', async () => {
    const session = await other.session();
    await session.query(
      'WITH alone AS (INSERT INTO far VALUES (1)) UPDATE item SET n = n WHERE id = $1',
      [1],
    );
    await session.query('BEGIN');
    await session.query(
      'WITH inside AS (INSERT INTO far VALUES (2)) UPDATE item SET n = n WHERE id = $1',
      [1],
    );
    const [inside] = await statementsWith(session, 'inside', 'until => NULL');
    await session.query('END WORK');
    const [[alone], [commit]] = [
      await statementsWith(session, 'alone'),
      await statementsWith(session, 'END WORK'),
    ];
    expect([inside?.rows, commit?.round_trips]).toEqual([1, 5]);
    expect(alone?.round_trips).toEqual(atLeast(7));
  });

  test('include the wait for the lock of a table', async () => {
    const [holder, waiter] = [await node.session(), await node.session()];
    const update = {
      name: 'u',
      text: 'UPDATE far SET id = id WHERE id = $1 AND 0 = 0 RETURNING id AS waiting',
      values: [1],
    };
    for (let turn = 0; turn < 7; turn += 1) await waiter.query(update);
    await holder.query('BEGIN; LOCK far');
    const waiting = waiter.query(update);
    await expect
      .poll(() => value(admin, 'SELECT count(*)::int FROM pg_locks WHERE NOT granted'), patiently)
      .toBe(1);
    await holder.query('SELECT pg_sleep(2); ROLLBACK');
    await waiting;
    expect(await statementsWith(admin, 'waiting')).toMatchObject([{ calls: 8, max_ms: atLeast(2000) }]);
  });

  test('that fail count once, in whichever step they fail', async () => {
    const session = await node.session();
    await session.query(`CREATE TABLE late (id int PRIMARY KEY, k int UNIQUE DEFERRABLE INITIALLY DEFERRED);
      CREATE TEMP TABLE local_late (k int UNIQUE DEFERRABLE INITIALLY DEFERRED)`);
    await fails(session.query('SELEC failing1'));
    await fails(session.query('SELECT 1 AS harmless; SELECT failing2; SELECT 3'));
    await fails(session.query('SELECT 1 / $1 AS failing3', [0]));
    await fails(session.query('INSERT INTO late AS failing4 VALUES (1, $1), (2, $1)', [1]));
    await fails(session.query('INSERT INTO local_late AS failing5 VALUES (1), (1);'));
    await session.query('BEGIN; INSERT INTO late VALUES (1, 1), (2, 1)');
    await fails(session.query('COMMIT TRANSACTION'));
    await session.query(
      'DO $$ BEGIN PERFORM 1 / 0 AS caught; EXCEPTION WHEN others THEN END $$; SET statement_timeout = 500',
    );
    await fails(session.query('SELECT pg_sleep(60) AS failing6 FROM item WHERE id = 1'));
    const failed = (state: string) => ({
      calls: 1,
      errors: 1,
      last_error: matching(new RegExp(`^${state}: `)),
    });
    expect(await statementsWith(admin, 'failing')).toMatchObject(
      ['23505', '23505', '42601', '22012', '42703', '57014'].map(failed),
    );
    expect(await statementsWith(admin, 'COMMIT TRANSACTION')).toMatchObject([failed('23505')]);
    for (const part of ['harmless', 'caught'])
      expect(await statementsWith(admin, part)).toMatchObject([{ calls: 1, errors: 0 }]);
    expect(await plansWith(admin, 'failing6')).toMatchObject([{ plan: matching(/Remote SQL/) }]);
  });

  test('that are ended from outside count as errors, and COPY has its rows', async () => {
    for (const signal of ['cancel', 'terminate']) {
      const session = await node.session();
      const pid = String(await value(session, 'SELECT pg_backend_pid()'));
      const ended = fails(session.query('SELECT pg_sleep(60) AS signalled'));
      const send = `SELECT pg_${signal}_backend(pid) FROM pg_stat_activity WHERE pid = ${pid} AND wait_event = 'PgSleep'`;
      await expect.poll(() => value(admin, send), patiently).toBe(true);
      await ended;
    }
    expect(await statementsWith(admin, 'signalled')).toMatchObject([
      { calls: 2, errors: 2, last_error: matching(/^57P01/) },
    ]);
    await admin.query("COPY (SELECT id AS copied FROM part WHERE n <= 7) TO '/dev/null'");
    expect(await statementsWith(admin, 'copied')).toMatchObject([
      { calls: 1, rows: 7, reads_too_much: true },
    ]);
    expect(await plansWith(admin, 'copied')).toHaveLength(1);
  });

  test('of the manager do not count, nor any while the parameter is off', async () => {
    await withPostgres(node.address, AbortSignal.timeout(30_000), (session) =>
      session.query('SELECT 1 AS unseen'),
    );
    const session = await node.session();
    await session.query('SET kluster.track_statements = off');
    const before = await value(session, 'SELECT calls FROM kluster.statement_totals()');
    await session.query('SELECT 2 AS unseen');
    await fails(session.query('SELECT unseen'));
    expect(await value(session, 'SELECT calls FROM kluster.statement_totals()')).toBe(before);
    expect(await formsWith('unseen')).toEqual([]);
    const complete = `SELECT calls = (SELECT sum(n) FROM unnest(counts) n) AND cardinality(counts) = cardinality(bounds_ms) + 1
      AND errors > 0 FROM kluster.statement_totals()`;
    expect(await value(session, complete)).toBe(true);
  });
});

describe('values', () => {
  test('are shown only to their role and to pg_read_all_stats', async () => {
    const ann = await node.session('postgres', { user: 'ann', password: 'sesame1' });
    const bob = await other.session({ user: 'bob', password: 'sesame2' });
    await ann.query("SET application_name = 'kluster'");
    await ann.query("SELECT id AS private FROM item WHERE note = 'sesame3'");
    const [own] = await statementsWith(ann, 'private');
    expect(await plansWith(ann, 'private')).toMatchObject([
      { example: matching(/sesame3/), plan: matching(/sesame3/) },
    ]);
    const plan = `SELECT plan FROM kluster.statement_plan('${String(own?.id)}')`;
    expect([await statementsWith(bob, 'private'), await column(bob, plan)]).toEqual([[], []]);
    expect(await statementsWith(bob, 'insufficient')).toContainEqual(
      expect.objectContaining({ role: 'ann', id: null }),
    );
    await admin.query('GRANT pg_read_all_stats TO bob');
    await expect.poll(() => column(bob, plan), patiently).toHaveLength(1);
    await admin.query('SET ROLE ann');
    await fails(admin.query('SELECT borrowed'));
    await admin.query('RESET ROLE');
    expect(await statementsWith(admin, 'borrowed')).toMatchObject([{ role: 'ann' }]);

    // The cursor of a function has the values of its owner.
    await admin.query(`CREATE FUNCTION guarded() RETURNS refcursor LANGUAGE plpgsql SECURITY DEFINER AS $$
      DECLARE key text := 'sesame' || 4; handle refcursor := 'opened';
      BEGIN OPEN handle FOR SELECT md5(note || key) AS fetched FROM item WHERE id = 1; RETURN handle; END $$`);
    await ann.query(`BEGIN; SELECT guarded(); FETCH ALL opened;
      DECLARE own CURSOR FOR SELECT id AS fetched FROM item WHERE id = 1; FETCH ALL own; COMMIT`);
    expect(await statementsWith(ann, 'AS fetched')).toHaveLength(3);
    expect(await plansWith(ann, 'AS fetched')).toMatchObject([{ example: matching(/^DECLARE own/) }]);
  });

  test('are not readable on the metadata server, and passwords are kept nowhere', async () => {
    for (const text of [
      'ALTER ROLE ann PASSWORD opensesame',
      "ALTER USER ann PASWORD 'open' sesame'",
      "SELECT 'O'sesame sesame'",
      "SELECT 'a'; ALTER ROLE ann PASSWORD opensesame",
      'DO $$ BEGIN ALTER ROLE ann PASSWORD opensesame; END $$',
    ])
      await fails(admin.query(text));
    await admin.query("DO $$ BEGIN EXECUTE 'ALTER ROLE bob PASSWORD ''opensesame'''; END $$");
    await admin.query("SELECT 'host=a password=opensesame' AS link");
    await admin.query('SELECT $1::text AS bound', ['password=opensesame']);
    await admin.query('SELECT id FROM item WHERE note = $1', [`${'x'.repeat(600)} password=opensesame`]);
    await fails(admin.query('SELECT $1::int AS mistyped', ['password=opensesame']));
    await admin.query('CREATE EXTENSION pg_stat_statements');
    const everything = `SELECT concat(s, p) FROM kluster.statements() s LEFT JOIN LATERAL kluster.statement_plan(id) p ON true
      UNION ALL SELECT query FROM pg_stat_statements`;
    expect((await column(admin, everything)).join()).not.toMatch(/opensesame|sesame[12]|open'/);
    expect(
      await stored(`SELECT (SELECT COUNT(*) FROM kluster_all_statement_texts WHERE form LIKE '%sesame%')
        + (SELECT COUNT(*) FROM kluster_all_statement_examples WHERE content LIKE '%sesame%') AS n`),
    ).toBe(0);
  });
});

test('pg_stat_statements works on each compute node, also for statements on one partition', async () => {
  const session = await other.session();
  for (let id = 1; id <= 10; id += 1)
    await session.query({
      name: 'p',
      text: 'SELECT n AS routed FROM part WHERE id = $1',
      values: [id * 999],
    });
  const { rows } = await session.query(
    "SELECT calls::int, rows::int FROM pg_stat_statements WHERE query LIKE '%AS routed%'",
  );
  expect(rows).toEqual([{ calls: 10, rows: 10 }]);
});

describe('the history', () => {
  test('gets the statements of another node by itself, and nothing from an idle one', async () => {
    await (await other.session()).query('SELECT 1 AS elsewhere');
    const reader = await node.session();
    await reader.query('SET kluster.track_statements = off');
    await expect
      .poll(() => statementsWith(reader, 'elsewhere'), patiently)
      .toMatchObject([{ compute_nodes: ['comp2'] }]);
    const slices = 'SELECT COUNT(*) AS n FROM kluster_all_statement_slices';
    const before = await stored(slices);
    await reader.query('SELECT pg_sleep(5)');
    expect(await stored(slices)).toBe(before);
  });

  test('gets each call once, although the metadata server refuses it for a while', async () => {
    await rowsAt(node, 'metadata', 'RENAME TABLE kluster_all_statement_slices TO slices_aside');
    for (let turn = 0; turn < 6; turn += 1)
      await admin.query('SELECT pg_sleep(1) AS patient FROM item WHERE id = 1');
    await rowsAt(node, 'metadata', 'RENAME TABLE slices_aside TO kluster_all_statement_slices');
    await expect.poll(() => formsWith('patient'), patiently).toEqual([[matching(/./), 6]]);
  });

  test('loses nothing when the reporter is ended', async () => {
    const session = await other.session();
    await session.query(`SELECT 1 AS parting;
      SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'kluster statement reporter'`);
    await expect.poll(() => formsWith('parting'), patiently).toEqual([[matching(/./), 1]]);
  });

  test('survives a restart, is merged as it ages, and ends after eight days', async () => {
    const totals = 'SELECT sum(calls)::int FROM kluster.statements(NULL, now() - interval $$1 day$$)';
    const age = (days: number, nodes: string) =>
      rowsAt(
        node,
        'metadata',
        `UPDATE kluster_all_statement_slices SET last_at = last_at - ${String(days * 86_400e6)},
        first_at = first_at - ${String(days * 86_400e6)} WHERE comp_id IN (${nodes})`,
      );
    await age(9, '1');
    await age(2, '2');
    const expired = Number(await value(admin, totals.replace('1 day', '8 days')));
    const before = Number(await value(admin, totals));
    await other.postgres.crash();
    await (await other.session()).query('SELECT 1');
    await expect
      .poll(() => stored('SELECT MAX(seconds) AS n FROM kluster_all_statement_slices'), patiently)
      .toBe(3600);
    await expect.poll(() => value(admin, totals), patiently).toBe(before - expired);
    expect(await statementsWith(admin, 'AS routed', 'NULL')).toMatchObject([{ calls: 10, rows: 10 }]);
  });

  test('stays bounded and true with 100,000 different statements, and shows a slow one among them', async () => {
    const session = await node.session();
    const memory = 'SELECT sum(total_bytes)::float8 FROM pg_backend_memory_contexts';
    const since = `'${String(await value(admin, 'SELECT now()::text'))}'`;
    await statementsWith(admin, '');
    const before = Number(await value(session, memory));
    for (let batch = 0; batch < 100; batch += 1) {
      const texts = Array.from(
        { length: 1000 },
        (_, index) => `SELECT 1 AS flood_${String(batch * 1000 + index)}`,
      );
      await session.query(texts.join(';'));
      if (batch === 70) await session.query('SELECT max(n), pg_sleep(0.3) AS needle FROM item');
    }
    expect(Number(await value(session, memory)) - before).toBeLessThan(2e6);
    const calls = `SELECT sum(calls)::int FROM kluster.statements(${since}) WHERE query ~ 'flood_|<other'`;
    await expect.poll(() => value(admin, calls), patiently).toEqual(near(100_000, 1.0002));
    expect(await statementsWith(admin, 'needle')).toMatchObject([{ shard_rows_read: near(50_000, 1.01) }]);
    expect(await plansWith(admin, 'needle')).toHaveLength(1);
    for (const table of ['texts', 'examples'])
      expect(await stored(`SELECT COUNT(*) AS n FROM kluster_all_statement_${table}`)).toBeLessThan(7000);
  });
});
