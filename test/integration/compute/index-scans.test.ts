import { DatabaseError, type Client } from 'pg';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt } from '../../support/second-compute-node.ts';
import { shardWork, steadyWork } from '../../support/shard-work.ts';
import {
  belowOtherNodes,
  columns,
  create,
  fill,
  firstRows,
  ofSparse,
  searches,
  sparseRows,
  withConstants,
  withParameters,
  type Scan,
} from '../../support/sql/index-scans.ts';
import { testSparedWork } from '../../support/sql/spared-work.ts';

/** Where PostgreSQL reads a few rows through an index, the shards do so too, and the answers are the same. */

let node: ComputeNode;
let sharded: Client;
/** Has a temporary table with the same name and rows. */
let plain: Client;

const zone = "SET TimeZone = 'Europe/Berlin'";
const all = [...searches, ...firstRows, ...belowOtherNodes];

beforeAll(async () => {
  node = await startComputeNode(15_931, ['autovacuum=off']);
  [sharded, plain] = [await node.session(), await node.session()];
  await sharded.query(
    `CREATE EXTENSION pg_trgm; CREATE EXTENSION citext; CREATE EXTENSION btree_gist; CREATE SCHEMA parted; ${zone}`,
  );
  // A shard creates a table with all its indexes much faster than one index after the other.
  await sharded.query(`${create('TABLE', 'parted.item', 'PARTITION BY HASH (id)')}
    CREATE TABLE item (LIKE parted.item INCLUDING ALL) WITH (shard = 1);
    CREATE TABLE parted.even PARTITION OF parted.item FOR VALUES WITH (MODULUS 2, REMAINDER 0) WITH (shard = 1);
    CREATE TABLE parted.odd PARTITION OF parted.item FOR VALUES WITH (MODULUS 2, REMAINDER 1) WITH (shard = 2)`);
  await plain.query(`${zone}; ${create('TEMP TABLE', 'item')} ${fill('item')}`);
  for (const table of ['item', 'parted.item']) await sharded.query(fill(table));
  // For some seconds after a load, MySQL would plan with the statistics of its first rows.
  for (const [shard, table] of [
    [1, 'public`.item'],
    [1, 'parted`.even'],
    [2, 'parted`.odd'],
  ] as const)
    await rowsAt(node, shard, `ANALYZE TABLE \`postgres_$$_${table}`);
}, 120_000);

const rowsOf = async (session: Client, text: string): Promise<unknown[][]> =>
  (await session.query<unknown[]>({ text, rowMode: 'array' })).rows;

interface Mode {
  readonly isGeneric?: boolean;
  readonly tables?: number;
  /** Rows and statements beyond those of the scan. */
  readonly spare?: { readonly rows: number; readonly statements: number };
}

async function faultOf(
  { query, index, rows = 60, statements = 1 }: Scan,
  mode: Mode,
): Promise<string | undefined> {
  const { isGeneric = false, tables = 1, spare = { rows: 0, statements: 0 } } = mode;
  const [prepare, execute] = withParameters(query, 'scan');
  const text = isGeneric ? execute : withConstants(query);
  if (isGeneric) await sharded.query(`DEALLOCATE ALL; ${prepare}`);
  const plan = (await rowsOf(sharded, `EXPLAIN ${text}`)).join('\n');
  const answers: string[] = [];
  const most = {
    rowsRead: tables * (rows + spare.rows),
    statements: tables * (statements + spare.statements),
  };
  const work = await steadyWork(
    most,
    sharded,
    async () => answers.push(JSON.stringify(await rowsOf(sharded, text))),
    tables === 1 ? [1] : [1, 2],
  );
  const expected = await rowsOf(plain, withConstants(query));
  const faults = [
    expected.length === 0 && 'finds no rows in PostgreSQL',
    ...answers.map((answer) => answer !== JSON.stringify(expected) && `gives ${answer.slice(0, 200)}`),
    !new RegExp(`Index: .*_${index}\\b`).test(plan) && `does not name ${index}`,
    work.rowsRead > most.rowsRead && `reads ${String(work.rowsRead)} rows`,
    work.statements > most.statements && `sends ${String(work.statements)} statements`,
  ].filter((fault) => fault !== false);
  return faults.length === 0 ? undefined : `${text} ${faults.join(', ')}\n${plan}`;
}

async function faultsOf(scans: readonly Scan[], mode: Mode = {}): Promise<string> {
  const faults: (string | undefined)[] = [];
  for (const scan of scans) faults.push(await faultOf(scan, mode));
  return faults.filter((fault) => fault !== undefined).join('\n\n');
}

/** Until the end of the test. */
async function begin(statement: string, end: string): Promise<void> {
  onTestFinished(async () => {
    await sharded.query(end);
  });
  await sharded.query(statement);
}

test('indexes are used before there are statistics', async () => {
  expect(await faultsOf([...searches, ...firstRows.filter(({ query }) => !query.includes('WHERE'))])).toBe(
    '',
  );
});

describe('with statistics', () => {
  beforeAll(async () => {
    await sharded.query('ANALYZE item, parted.item');
  });

  test('constants', async () => {
    expect(await faultsOf(all)).toBe('');
  });

  test('generic plans', async () => {
    await begin('SET plan_cache_mode = force_generic_plan', 'RESET plan_cache_mode');
    expect(await faultsOf([...searches, ...firstRows], { isGeneric: true })).toBe('');
  });

  test('partitions', async () => {
    await begin('SET search_path = parted, public', 'RESET search_path');
    expect(await faultsOf(all, { tables: 2, spare: { rows: 0, statements: 7 } })).toBe('');
  });

  test.for(['REPEATABLE READ', 'SERIALIZABLE'])('%s', async (level) => {
    await begin(`BEGIN ISOLATION LEVEL ${level}; UPDATE item SET grp = grp WHERE id = 1`, 'ROLLBACK');
    expect(await faultsOf(all, { spare: { rows: 0, statements: 3 } })).toBe('');
    await sharded.query('COMMIT');
  });

  test('a transaction that has written, and so can take no snapshot', async () => {
    await begin('BEGIN; UPDATE item SET grp = grp WHERE id = 1', 'ROLLBACK');
    expect(await faultsOf([...firstRows, ...belowOtherNodes.filter(({ index }) => index === 'pkey')])).toBe(
      '',
    );
  });

  test.for([
    "UPDATE item SET grp = 9 WHERE lower(email) = 'user777@example.org'",
    "DELETE FROM item WHERE tags @> ARRAY['t77']",
    "UPDATE item SET grp = 9 WHERE state = 'new'",
    "SELECT * FROM item WHERE login = 'login777' FOR UPDATE",
    'SELECT * FROM item ORDER BY name LIMIT 3 FOR UPDATE',
    'SELECT * FROM item ORDER BY name, price LIMIT 3 FOR UPDATE',
    `WITH next AS (SELECT id FROM item WHERE state = 'new' ORDER BY id LIMIT 2 FOR UPDATE SKIP LOCKED)
      UPDATE item SET state = 'active' FROM next WHERE item.id = next.id`,
  ])('reads and locks few rows: %s', async (statement) => {
    const other = await node.session();
    await other.query('BEGIN; SELECT 1 FROM item WHERE id = 1 FOR UPDATE');
    await begin("BEGIN; SET LOCAL lock_timeout = '3s'", 'ROLLBACK');
    await plain.query('BEGIN');
    const { rowCount } = await plain.query(statement);
    await plain.query('ROLLBACK');
    const change = async () => {
      expect((await sharded.query(statement)).rowCount).toBe(rowCount);
    };
    expect((await shardWork(sharded, change, [1])).rowsRead).toBeLessThan(250);
    await other.query('SELECT 1 FROM item WHERE id IN (2, 3999) FOR UPDATE NOWAIT; ROLLBACK');
  });

  test('a locked row that has changed meanwhile is checked again', async () => {
    const other = await node.session();
    await other.query('BEGIN; UPDATE item SET price = 77 WHERE id = 701');
    const first = rowsOf(
      sharded,
      'SELECT id::int FROM item WHERE price BETWEEN 7.01 AND 8 ORDER BY price LIMIT 2 FOR UPDATE',
    );
    const waits = 'SELECT 1 FROM performance_schema.data_lock_waits';
    await expect.poll(() => rowsAt(node, 1, waits), { timeout: 20_000 }).toHaveLength(1);
    await other.query('COMMIT');
    expect(await first).toEqual([[702], [703]]);
    await other.query('UPDATE item SET price = 701 / 100.0 WHERE id = 701');
  });

  test.each([
    ['id int PRIMARY KEY', "UPDATE player SET seen = true WHERE lower(team) = 't7'"],
    ['id int', "DELETE FROM player WHERE lower(team) = 't7'"],
    [
      'id text PRIMARY KEY',
      "UPDATE player SET seen = true FROM (VALUES ('t7'), ('none')) AS v (name) WHERE lower(team) = name",
    ],
  ])('a row that moves within the index meanwhile is changed too: %s, %s', async (id, statement) => {
    await sharded.query(`CREATE TABLE player (${id}, team text, score numeric, seen boolean) WITH (shard = 1);
      CREATE INDEX ON player (lower(team), score); CREATE INDEX ON player (id);
      INSERT INTO player SELECT 10000 + g, 'T' || g % 500, g FROM generate_series(1, 2000) AS g`);
    await sharded.query('ANALYZE player');
    const other = await node.session();
    onTestFinished(async () => {
      await other.query('ROLLBACK; DROP TABLE player');
    });
    await other.query("BEGIN; SELECT FROM player WHERE id IN ('10507') FOR UPDATE");
    const changed = sharded.query(statement);
    const waits = 'SELECT 1 FROM performance_schema.data_lock_waits';
    await expect.poll(() => rowsAt(node, 1, waits), { timeout: 20_000 }).toHaveLength(1);
    await other.query(`UPDATE player SET score = 0 WHERE id IN ('10507', '11007');
      UPDATE player SET team = 'left' WHERE id = '11507'; COMMIT`);
    expect((await changed).rowCount).toBe(3);
  });

  test('nor is it missed in an index without an index column', async () => {
    await sharded.query(`CREATE TABLE player (id int PRIMARY KEY, team int, score int, seen boolean) WITH (shard = 1);
      CREATE INDEX ON player (team, score)`);
    const other = await node.session();
    onTestFinished(async () => {
      await other.query('ROLLBACK; DROP TABLE player');
    });
    await sharded.query('INSERT INTO player SELECT g, g % 500, g FROM generate_series(1, 2000) AS g');
    await sharded.query('ANALYZE player');
    for (const [statement, count] of [
      ['UPDATE player SET seen = true WHERE team = 7', 4],
      ['UPDATE player SET seen = true WHERE team = 7 RETURNING id', 4],
      ['UPDATE player SET seen = true FROM (VALUES (7), (-1)) AS v (n) WHERE team = n', 4],
      ['DELETE FROM player WHERE team IN (6, 7)', 8],
      ['SELECT seen FROM player WHERE team = 7 ORDER BY score FOR UPDATE', 4],
      ['SELECT seen FROM player WHERE team BETWEEN 7 AND 7 FOR SHARE', 4],
      ['SELECT id FROM player FOR UPDATE', 2000],
    ] as const) {
      await other.query('BEGIN; UPDATE player SET score = 508 WHERE id = 507');
      await sharded.query('BEGIN');
      const changed = sharded.query(statement);
      const waits = 'SELECT 1 FROM performance_schema.data_lock_waits';
      await expect.poll(() => rowsAt(node, 1, waits), { timeout: 20_000 }).toHaveLength(1);
      await other.query('UPDATE player SET score = 9 WHERE id = 1007; COMMIT');
      expect.soft([statement, (await changed).rowCount]).toEqual([statement, count]);
      await sharded.query('ROLLBACK');
      await other.query('UPDATE player SET score = id WHERE id IN (507, 1007)');
    }
    await sharded.query('BEGIN; DELETE FROM player WHERE id = 0');
    for (const condition of ['id IN (7, 507) AND team = 7', 'id < 4', 'team = 7 AND score = 7']) {
      const work = await shardWork(sharded, () =>
        sharded.query(`UPDATE player SET seen = true WHERE ${condition}`),
      );
      expect.soft([condition, work.statements, work.rowsRead < 10]).toEqual([condition, 2, true]);
    }
    await sharded.query('ROLLBACK');
  });

  test.each([
    ['int', 'CASCADE', 'deleted', 0],
    ['int', 'SET NULL', 'deleted', 0],
    ['numeric', 'CASCADE', 'deleted', 0],
    ['int', 'NO ACTION', '23503', 1],
    ['numeric', 'NO ACTION', '23503', 1],
  ])('a foreign key of type %s with %s finds such a row too', async (type, action, outcome, left) => {
    await sharded.query(`CREATE TABLE team (id ${type} PRIMARY KEY) WITH (shard = 2); INSERT INTO team VALUES (7), (8);
      CREATE TABLE player (id int PRIMARY KEY, team ${type} REFERENCES team ON DELETE ${action}, score int) WITH (shard = 1);
      CREATE INDEX ON player (team, score);
      INSERT INTO player SELECT g, CASE g WHEN 507 THEN 7 WHEN 508 THEN 7 END, g FROM generate_series(1, 2000) AS g`);
    await sharded.query('ANALYZE player');
    const other = await node.session();
    onTestFinished(async () => {
      await other.query('ROLLBACK; DROP TABLE player, team');
    });
    await other.query('BEGIN; DELETE FROM player WHERE id = 507');
    const ended = sharded.query('DELETE FROM team WHERE id = 7').then(
      () => 'deleted',
      (error: unknown) => (error instanceof DatabaseError ? error.code : error),
    );
    const waits = 'SELECT 1 FROM performance_schema.data_lock_waits';
    await expect.poll(() => rowsAt(node, 1, waits), { timeout: 20_000 }).toHaveLength(1);
    await other.query('UPDATE player SET score = 0 WHERE id = 508; COMMIT');
    expect(await ended).toBe(outcome);
    expect(await rowsOf(sharded, 'SELECT id FROM player WHERE team = 7')).toHaveLength(left);
  });

  test('EXPLAIN names the index of a change that is sent as a whole', async () => {
    expect((await rowsOf(sharded, 'EXPLAIN DELETE FROM item WHERE id = 5')).join()).toContain(
      'Index: item_pkey',
    );
  });

  test('a queue goes on behind many locked rows', async () => {
    const other = await node.session();
    const take = "SELECT id::int FROM item WHERE state = 'new' ORDER BY id LIMIT $1 FOR UPDATE SKIP LOCKED";
    await other.query('BEGIN');
    await other.query(take, [30]);
    expect((await sharded.query(take, [2])).rows).toEqual([{ id: 3100 }, { id: 3200 }]);
    await other.query('ROLLBACK');
  });

  test('a condition that could give hidden rows away uses no index', async () => {
    await begin('BEGIN', 'ROLLBACK');
    await sharded.query(
      `CREATE TEMP VIEW shown WITH (security_barrier) AS SELECT * FROM public.item WHERE email ~ '7@'`,
    );
    const plan = async (condition: string) =>
      (await rowsOf(sharded, `EXPLAIN SELECT id FROM shown WHERE ${condition}`)).join();
    expect(await plan("lower(email) = 'user7@example.org'")).not.toContain('Index:');
    expect(await plan("ip = '10.0.0.7'")).toContain('Index: item_ip_idx');
  });

  test('a join that adds no column and no row is left out', async () => {
    const plan = await rowsOf(
      sharded,
      'EXPLAIN SELECT n FROM generate_series(1, 3) AS n LEFT JOIN item ON id = n',
    );
    expect(plan.join()).not.toContain('Foreign Scan');
  });
});

describe('work that is spared', () => {
  beforeAll(async () => {
    await sharded.query('ANALYZE item');
  });

  testSparedWork(() => ({ node, sharded, plain }), { rowsOf, begin });
});

describe('a scan in portions', () => {
  const expected = [100, 200, 300, 400, 500];

  async function createTable(): Promise<void> {
    await begin(
      `CREATE TABLE moving (id int PRIMARY KEY, at int) WITH (shard = 1); CREATE INDEX ON moving (at);
      INSERT INTO moving SELECT g, g FROM generate_series(1, 3000) AS g`,
      'DROP TABLE moving',
    );
    await sharded.query('ANALYZE moving');
  }

  /** Finds a few rows of many, so that the first portion is not enough. */
  const limited = (order: string, each: string): string =>
    `SELECT id, ${each} FROM moving JOIN (VALUES (0), (1000)) AS v (n) ON id % 100 + 0.0 <= n - n ORDER BY ${order} LIMIT 10`;

  test.for(['at', 'id'])('by %s does not see what its own function changes', async (order) => {
    await createTable();
    await sharded.query(`CREATE OR REPLACE FUNCTION pg_temp.turn() RETURNS int LANGUAGE sql
      AS 'DELETE FROM public.moving WHERE id = 300; UPDATE public.moving SET at = -at WHERE at > 0; SELECT 1'`);
    const text = limited(order, 'pg_temp.turn()');
    expect((await rowsOf(sharded, `EXPLAIN ${text}`)).join()).toContain('Portions: as needed');
    expect((await rowsOf(sharded, text)).map(([id]) => id)).toEqual(expected.flatMap((id) => [id, id]));
  });

  test('does not see what another transaction changes between its statements', async () => {
    await createTable();
    const other = await node.session();
    await other.query('BEGIN; LOCK TABLE pg_catalog.pg_description');
    await sharded.query(`CREATE OR REPLACE FUNCTION pg_temp.wait() RETURNS int LANGUAGE plpgsql STABLE
      AS 'BEGIN PERFORM FROM pg_description LIMIT 1; RETURN 1; END'`);
    const answer = rowsOf(sharded, limited('at', 'pg_temp.wait()'));
    await expect
      .poll(() => rowsOf(other, 'SELECT count(*)::int FROM pg_locks WHERE NOT granted'), { timeout: 20_000 })
      .toEqual([[1]]);
    await other.query('UPDATE moving SET at = -at; COMMIT');
    expect((await answer).map(([id]) => id)).toEqual(expected.flatMap((id) => [id, id]));
  });
});

test('NULLs in several columns of a native index come in their places', async () => {
  await sharded.query(`CREATE TABLE sparse ${sparseRows.replace(';', ' WITH (shard = 1);')}; ANALYZE sparse`);
  await plain.query(`CREATE TEMP TABLE sparse ${sparseRows}`);
  expect(await faultsOf(ofSparse)).toBe('');
});

test('long values of a key come in their order, also beside NULLs', async () => {
  const rows = `(id int PRIMARY KEY, url text UNIQUE); INSERT INTO link SELECT g,
    CASE WHEN g % 500 > 0 THEN lpad((g / 7)::text, 4, '0') || repeat('x', 900) || md5(g::text) END FROM generate_series(1, 1000) AS g`;
  await sharded.query(`CREATE TABLE link ${rows.replace(';', ' WITH (shard = 1);')}`);
  await plain.query(`CREATE TEMP TABLE link ${rows}`);
  const first = (order: string): Scan => ({
    query: `SELECT right(url, 32) FROM link ORDER BY ${order} LIMIT 10`,
    index: 'url_key',
    rows: 150,
    statements: 2,
  });
  expect(await faultsOf(['url', 'url DESC', 'url NULLS FIRST'].map(first))).toBe('');
});

test('a prefix of a char(n) is found by an index for patterns', async () => {
  const rows = `(id int PRIMARY KEY, code char(8)); CREATE INDEX ON part (code bpchar_pattern_ops);
    INSERT INTO part SELECT g, 'c' || g / 3 || (ARRAY['', ' x', chr(9)])[g % 3 + 1] FROM generate_series(1, 2000) AS g`;
  await sharded.query(`CREATE TABLE part ${rows.replace(';', ' WITH (shard = 1);')}`);
  await plain.query(`CREATE TEMP TABLE part ${rows}`);
  const found = (condition: string): Scan => ({
    query: `SELECT id FROM part WHERE ${condition} ORDER BY id`,
    index: 'code_idx',
    rows: 150,
  });
  const conditions = ["code LIKE 'c55%'", "code LIKE 'c55 x%'", "code ~>~ 'c55  ' AND code ~<=~ 'c551 '"];
  expect(await faultsOf(conditions.map(found))).toBe('');
});

test('long values that begin alike are found by their sort key', async () => {
  const rows = `(id int PRIMARY KEY, path text); CREATE INDEX ON file (path);
    INSERT INTO file SELECT g, repeat('/x', 150) || g FROM generate_series(1, 1000) AS g`;
  await sharded.query(`CREATE TABLE file ${rows.replace(';', ' WITH (shard = 1);')}; ANALYZE file`);
  await plain.query(`CREATE TEMP TABLE file ${rows}`);
  const scans = ['id', 'count(*)'].map((wanted) => ({
    query: `SELECT ${wanted} FROM file WHERE path = {repeat('/x', 150) || 77}`,
    index: 'path_idx',
  }));
  await begin('SET plan_cache_mode = force_generic_plan', 'RESET plan_cache_mode');
  expect((await faultsOf(scans)) + (await faultsOf(scans, { isGeneric: true }))).toBe('');
});

test('a statement checks its constraint without the index that it is creating', async () => {
  await sharded.query("CREATE TABLE account (login citext); INSERT INTO account VALUES ('a'), ('b')");
  await expect(
    sharded.query("ALTER TABLE account ADD UNIQUE (login), ADD CHECK (login <> 'B')"),
  ).rejects.toMatchObject({ code: '23514' });
});

test('rows of other programs are found, and come in their places', async () => {
  const copied = `(id, ${columns}) SELECT id + 10000, ${columns}`;
  const chosen = 'WHERE id IN (1, 2, 5, 7, 77, 100, 777, 1000, 1001, 1010, 2424, 3999, 4000)';
  const table = '`postgres_$$_public`.item';
  await sharded.query('SELECT kluster.execute_on_shard(1, $1)', [
    `INSERT INTO ${table} ${copied} FROM ${table} ${chosen}`,
  ]);
  await plain.query(`INSERT INTO item ${copied} FROM item ${chosen}`);
  expect(await faultsOf(all, { spare: { rows: 150, statements: 1 } })).toBe('');
  for (const order of ['essay', 'essay DESC', 'name', 'icu NULLS FIRST']) {
    const cursor = `BEGIN; DECLARE c CURSOR FOR SELECT ${order.split(' ')[0] ?? ''} FROM item ORDER BY ${order}`;
    const answers: unknown[] = [];
    for (const session of [sharded, plain]) {
      await session.query(cursor);
      answers.push(await rowsOf(session, 'FETCH ALL FROM c'));
      await session.query('COMMIT');
    }
    expect(answers[0], order).toEqual(answers[1]);
  }
});
