import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { definitionLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { dieAt } from '../../support/clusters/dying-session.ts';
import { inTheWay, sessionIn, someoneWaits } from '../../support/clusters/lock-waits.ts';
import {
  loggedSources,
  misplacedTables,
  openIntents,
  rowsAt,
  startSecondComputeNode,
  tablesAtShards,
  type SecondComputeNode,
} from '../../support/second-compute-node.ts';

let node: ComputeNode;
let other: SecondComputeNode;
let one: Client;

beforeAll(async () => {
  node = await startComputeNode(15_611);
  one = await node.session();
  await one.query('CREATE TABLE before_it_came (id serial PRIMARY KEY)');
  await one.query("CREATE ROLE visitor LOGIN PASSWORD 'Visitor-1'");
  await one.query('GRANT SELECT ON before_it_came TO visitor');
  other = await startSecondComputeNode(node, 2, 15_612);
});

const first = async (session: Client, statement: string): Promise<unknown> => {
  const [row] = (await session.query({ text: statement, rowMode: 'array' })).rows as unknown[][];
  return row?.[0];
};

/** The result of both compute nodes, if it is equal. */
const same = async (two: Client, statement: string): Promise<unknown> => {
  const [here, there] = await Promise.all(
    [one, two].map(async (session) => (await session.query(statement)).rows),
  );
  expect(there).toEqual(here);
  return here;
};

test('a new compute node has everything before it accepts a client', async () => {
  for (const deadline = performance.now() + 60_000; ; await sleep(50)) {
    try {
      const two = await other.session({ user: 'visitor', password: 'Visitor-1' });
      expect(await first(two, 'SELECT count(*)::int FROM before_it_came')).toBe(0);
      return;
    } catch (error) {
      // The only error allowed before: try again later.
      const waits = error instanceof Error && 'code' in error && error.code === '57P03';
      if (!waits || performance.now() > deadline) throw error;
    }
  }
});

test('objects created on one compute node can be used on the other at once', async () => {
  const two = await other.session();
  for (let round = 0; round < 5; round += 1) {
    await one.query(`CREATE TABLE t${String(round)} (id int PRIMARY KEY, v text)`);
    await two.query(`INSERT INTO t${String(round)} VALUES (1, 'x')`);
    await two.query(`ALTER TABLE t${String(round)} ADD COLUMN w int DEFAULT 5`);
    expect(await first(one, `SELECT w FROM t${String(round)}`)).toBe(5);
    await one.query(`DROP TABLE t${String(round)}`);
    await expect(two.query(`SELECT 1 FROM t${String(round)}`)).rejects.toThrow('does not exist');
  }
});

test('the other compute node applies a migration in one transaction', async () => {
  await one.query('CREATE SCHEMA half_1; CREATE SCHEMA half_2');
  const transactions = "SELECT count(DISTINCT xmin::text)::int FROM pg_namespace WHERE nspname ~ '^half_'";
  expect(await first(await other.session(), transactions)).toBe(1);
});

test('a new constraint waits for running writes through another compute node', async () => {
  const two = await other.session();
  await one.query('CREATE TABLE busy (a int); CREATE DOMAIN above AS int; CREATE TABLE busier (a above)');
  for (const [table, definition] of [
    ['busy', 'ALTER TABLE busy ADD CHECK (a > 0)'],
    ['busier', 'ALTER DOMAIN above ADD CHECK (VALUE > 0)'],
  ] as const) {
    await two.query(`BEGIN; INSERT INTO ${table} VALUES (-1)`);
    const refused = expect(one.query(definition)).rejects.toThrow(/violate/);
    await sleep(300);
    await two.query('COMMIT');
    await refused;
    await one.query(`DELETE FROM ${table}`);
    await one.query(definition);
    await expect(two.query(`INSERT INTO ${table} VALUES (-1)`)).rejects.toThrow('violates check constraint');
  }
  await one.query('DROP TABLE busy, busier; DROP DOMAIN above');
});

test('schemas, views, functions, types, roles, grants, comments and partitions are the same everywhere', async () => {
  const two = await other.session();
  await one.query(`
    CREATE SCHEMA app;
    CREATE TYPE app.mood AS ENUM ('good', 'bad');
    CREATE DOMAIN app.positive AS int CHECK (VALUE > 0)`);
  await one.query(`SET search_path = app, public;
    CREATE TABLE item (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, m mood, n positive)`);
  await one.query(
    'CREATE TABLE piece (item int UNIQUE DEFERRABLE REFERENCES item ON DELETE CASCADE INITIALLY DEFERRED)',
  );
  await one.query(`CREATE TYPE size AS (width int, unit text); CREATE TABLE sizes OF size;
    CREATE TABLE big_item (s size, price money, UNIQUE (n) INCLUDE (s)) INHERITS (item)`);
  await one.query('ALTER TYPE size ADD ATTRIBUTE height int CASCADE; ALTER TABLE item ADD COLUMN more text');
  await one.query(`CREATE UNIQUE INDEX ON item (lower(more)); CREATE POLICY few ON item USING (n > 0);
    ALTER TABLE item ENABLE ROW LEVEL SECURITY; CREATE VIEW good AS SELECT id FROM item WHERE m = 'good'`);
  await one.query('CREATE FUNCTION twice(int) RETURNS int LANGUAGE sql IMMUTABLE AS $$ SELECT 2 * $1 $$');
  await one.query(`CREATE TABLE log (day date, item int REFERENCES item) PARTITION BY RANGE (day);
    CREATE TABLE log_2020 PARTITION OF log FOR VALUES FROM ('2020-01-01') TO ('2021-01-01')`);
  await one.query("COMMENT ON TABLE item IS 'what there is'; CREATE ROLE reader");
  await one.query('GRANT USAGE ON SCHEMA app TO reader; GRANT SELECT ON good TO reader');
  await one.query("DO $$ BEGIN EXECUTE 'CREATE TABLE from_block (id int)'; END $$; RESET search_path");
  await same(
    two,
    `SELECT c.relname, c.relkind, c.relrowsecurity, c.relacl::text, obj_description(c.oid), pg_get_expr(c.relpartbound, c.oid), f.ftoptions
       FROM pg_class c LEFT JOIN pg_foreign_table f ON f.ftrelid = c.oid
      WHERE c.relnamespace = 'app'::regnamespace ORDER BY 1`,
  );
  await same(
    two,
    `SELECT conname, conrelid::regclass::text, pg_get_constraintdef(oid) FROM pg_constraint
      WHERE connamespace = 'app'::regnamespace AND conrelid <> 0 ORDER BY 1`,
  );
  await same(two, 'SELECT * FROM pg_policies');
  await expect(two.query('INSERT INTO app.piece VALUES (1)')).rejects.toThrow('"piece_item_fkey"');
  await two.query("INSERT INTO app.item (m, n) VALUES ('good', 3)");
  expect(await first(one, 'SELECT app.twice(count(*)::int) FROM app.good')).toBe(2);
  await one.query("INSERT INTO app.big_item VALUES (7, 'good', 4, ROW(1, 'cm', 2), 5, 'm')");
  await same(two, 'SELECT i.tableoid::regclass::text, * FROM app.item i NATURAL JOIN app.big_item');
  await two.query('DROP SCHEMA app CASCADE; DROP ROLE reader');
  await same(two, "SELECT count(*) FROM pg_namespace WHERE nspname = 'app'");
});

test('all sessions see renamed enum values, also sessions that have read the old ones', async () => {
  const two = await other.session();
  await one.query("CREATE TYPE mood AS ENUM ('good', 'bad'); CREATE TABLE moods (m mood, ms mood[])");
  await one.query("INSERT INTO moods VALUES ('good', '{bad,good}')");
  await same(two, "SELECT m, ms::text FROM moods WHERE m = 'good'");
  await two.query("ALTER TYPE mood RENAME VALUE 'good' TO 'fine'");
  await one.query("ALTER TYPE mood ADD VALUE 'good'");
  await two.query("INSERT INTO moods VALUES ('good', '{good,fine}')");
  expect(await same(two, 'SELECT m, ms::text FROM moods ORDER BY m')).toEqual([
    { m: 'fine', ms: '{bad,fine}' },
    { m: 'good', ms: '{good,fine}' },
  ]);
  await same(two, 'SELECT stored FROM kluster.enum_labels ORDER BY 1');
  await one.query('DROP TABLE moods; DROP TYPE mood');
});

test('sequences never return a value twice, and return 1, 2, 3 on one compute node', async () => {
  const two = await other.session();
  await one.query('CREATE TABLE numbered (id serial PRIMARY KEY, i int GENERATED ALWAYS AS IDENTITY, v int)');
  expect((await one.query('INSERT INTO numbered (v) VALUES (0), (0), (0) RETURNING id, i')).rows).toEqual([
    { id: 1, i: 1 },
    { id: 2, i: 2 },
    { id: 3, i: 3 },
  ]);
  const insert = (session: Client): Promise<unknown> =>
    session.query('INSERT INTO numbered (v) SELECT g FROM generate_series(1, 500) AS g');
  await Promise.all([insert(one), insert(two)]);
  await Promise.all([insert(one), insert(two)]);
  expect(
    (await one.query('SELECT count(*)::int AS n, count(DISTINCT i)::int AS i FROM numbered')).rows,
  ).toEqual([{ n: 2003, i: 2003 }]);
  await one.query("SELECT setval('numbered_id_seq', 100000)");
  expect(await first(one, 'INSERT INTO numbered (v) VALUES (0) RETURNING id')).toBe(100_001);
  expect(await first(two, 'INSERT INTO numbered (v) VALUES (0) RETURNING id')).toBeGreaterThan(100_001);
  expect(await first(two, "SELECT currval('numbered_id_seq') = lastval() OR lastval() > 0")).toBe(true);
  await two.query('DROP TABLE numbered');
});

test('definitions on both compute nodes at the same time all happen', async () => {
  const two = await other.session();
  const define = async (session: Client, name: string): Promise<void> => {
    for (let round = 0; round < 4; round += 1) {
      await session.query(`CREATE TABLE ${name}_${String(round)} (id int PRIMARY KEY)`);
      await session.query(`CREATE INDEX ON ${name}_${String(round)} (id)`);
    }
  };
  await Promise.all([define(one, 'left'), define(two, 'right')]);
  await same(two, "SELECT relname FROM pg_class WHERE relname ~ '^(left|right)_' ORDER BY 1");
  await one.query(`DROP TABLE left_0, left_1, left_2, left_3, right_0, right_1, right_2, right_3`);
  await same(two, "SELECT count(*) FROM pg_class WHERE relname ~ '^(left|right)_'");
});

test('the views for tools are found without a schema name', async () => {
  expect(
    (await one.query('SELECT id::int, name, master_node_id::int FROM pg_shard ORDER BY id')).rows,
  ).toEqual([
    { id: 1, name: 'shard_1', master_node_id: 1 },
    { id: 2, name: 'shard_2', master_node_id: 2 },
  ]);
  expect((await one.query('SELECT port FROM pg_shard_node ORDER BY id')).rows).toEqual(
    node.shards.map(({ port }) => ({ port })),
  );
  await expect(one.query('UPDATE pg_shard_node SET port = 1')).rejects.toThrow('only ro_weight');
  expect(await first(one, 'SELECT cluster_name FROM pg_cluster_meta')).toBe(node.topology.cluster_name);
  expect(await first(one, 'SELECT is_master FROM pg_cluster_meta_nodes')).toBe(true);
  expect(await first(one, 'SELECT max_op_id_done_local > 0 FROM pg_ddl_log_progress')).toBe(true);
});

test('DDL that cannot be applied is reported, tried again, or skipped with a record', async () => {
  const two = await other.session();
  await one.query("SET kluster.ddl_follow_timeout = '100ms'");
  await two.query('SET kluster.local_ddl = on; CREATE TABLE clash (id int); CREATE TABLE obstacle (id int)');
  const failing = async (): Promise<unknown> =>
    (await two.query('SELECT op_id, database, error FROM kluster.ddl_failure()')).rows[0];
  const eventually = (look: () => Promise<unknown>) => expect.poll(look, { timeout: 30_000, interval: 50 });

  await one.query('CREATE TABLE obstacle (id int PRIMARY KEY)');
  await eventually(failing).toMatchObject({ error: 'relation "obstacle" already exists' });
  await two.query('DROP TABLE obstacle');
  await two.query('SELECT kluster.retry_ddl()');
  await eventually(failing).toBeUndefined();
  expect(await first(two, 'SELECT count(*)::int FROM obstacle')).toBe(0);

  await one.query('CREATE TABLE clash (id int PRIMARY KEY)');
  await one.query('CREATE TABLE after_clash (id int)');
  await eventually(failing).toMatchObject({ database: 'postgres', error: 'relation "clash" already exists' });
  const id = await first(two, 'SELECT op_id FROM kluster.ddl_failure()');
  await expect(two.query('SELECT kluster.skip_ddl($1::bigint + 1, $2)', [id, 'x'])).rejects.toThrow(
    'does not fail on this compute node',
  );
  await two.query('SET ROLE visitor');
  await expect(two.query('SELECT kluster.skip_ddl($1, $2)', [id, 'x'])).rejects.toThrow('permission denied');
  await two.query('RESET ROLE');
  await two.query('SELECT kluster.skip_ddl($1, $2)', [id, 'it was made by hand']);
  await eventually(failing).toBeUndefined();
  // The statements after it are applied next.
  await eventually(() => first(two, "SELECT to_regclass('after_clash')::text")).toBe('after_clash');
  expect((await two.query('SELECT op_id, error, reason, skipped_by FROM kluster.ddl_skipped')).rows).toEqual([
    {
      op_id: id,
      error: 'relation "clash" already exists',
      reason: 'it was made by hand',
      skipped_by: 'postgres',
    },
  ]);
  await one.query('RESET kluster.ddl_follow_timeout');
  await one.query('DROP TABLE obstacle, clash, after_clash');
});

test('rows written during a TRUNCATE of referenced tables do not refer to deleted rows', async () => {
  await one.query('CREATE TABLE emptied (id int PRIMARY KEY) WITH (shard = 1)');
  await one.query('CREATE TABLE linked (e int REFERENCES emptied)');
  await one.query('INSERT INTO emptied VALUES (1), (7)');
  const [two, three] = [await other.session(), await other.session()];
  await two.query('BEGIN; SELECT id FROM emptied WHERE id = 1 FOR UPDATE');
  // TRUNCATE has the first table, and waits for the second.
  const truncated = one.query('TRUNCATE linked, emptied');
  await expect.poll(() => first(three, 'SELECT count(*)::int FROM pg_locks WHERE NOT granted')).toBe(1);
  const inserted = expect(three.query('INSERT INTO linked VALUES (7)')).rejects.toThrow(
    'insert or update on table "linked" violates foreign key constraint "linked_e_fkey"',
  );
  await two.query('ROLLBACK');
  await Promise.all([truncated, inserted]);
  expect(
    await first(one, 'SELECT ((SELECT count(*) FROM emptied) + (SELECT count(*) FROM linked))::int'),
  ).toBe(0);
  await two.query('DROP TABLE emptied, linked');
});

test.each([
  ['ddl_intent', false],
  ['ddl_shard', false],
  ['ddl_before_log', false],
  ['ddl_after_log', true],
  ['ddl_before_finish', true],
])('killed at %s, a definition has happened everywhere or nowhere', async (point, happens) => {
  const before = await node.session();
  await before.query('CREATE TABLE doomed (id int PRIMARY KEY)');
  await before.query('CREATE TABLE holder (d int REFERENCES doomed)');
  await dieAt(node, point, 'DROP TABLE doomed CASCADE');
  const after = await dieAt(node, point, 'CREATE TABLE made (id int PRIMARY KEY, up int REFERENCES made)');
  await after.query('CREATE TABLE afterwards (id int)');
  const question = "SELECT relname FROM pg_class WHERE relname IN ('doomed', 'made') ORDER BY 1";
  const answer = [{ relname: happens ? 'made' : 'doomed' }];
  const two = await other.session();
  expect((await after.query(question)).rows).toEqual(answer);
  expect((await two.query(question)).rows).toEqual(answer);
  const tables = (await tablesAtShards(node)).map((name) => name.replace(/^.*\./, ''));
  expect(tables.sort()).toEqual(
    ['afterwards', 'before_it_came', happens ? 'made' : 'doomed', 'holder'].sort(),
  );
  expect(await misplacedTables(node, two)).toEqual([]);
  expect(await openIntents(node)).toBe(0);
  await after.query(`DROP TABLE afterwards, holder, ${happens ? 'made' : 'doomed'}`);
});

test('killed when all partitions have a new column, a table has it nowhere', async () => {
  const before = await node.session();
  await before.query('CREATE TABLE spread (id int PRIMARY KEY) WITH (distribute_by = id, partitions = 4)');
  const after = await dieAt(node, 'ddl_shard', 'ALTER TABLE spread ADD lost int');
  await after.query('ALTER TABLE spread ADD lost text; DROP TABLE spread');
  expect(await openIntents(node)).toBe(0);
});

test('DDL is tried again if it gets no lock on the metadata server in time', async () => {
  const session = await node.session();
  let made: Promise<unknown> | undefined;
  await inTheWay(node, async (blocker) => {
    // No session can append a row after the last one now.
    await blocker.rows(`SELECT id FROM ${definitionLogTable(node.topology.cluster_name)} FOR UPDATE`, []);
    made = session.query('CREATE TABLE patient (id int PRIMARY KEY)');
    await someoneWaits(node);
    // In ms; longer than the server allows sessions to wait.
    await sleep(2500);
  });
  await made;
  expect((await loggedSources(node)).filter((source) => source.includes('TABLE patient'))).toHaveLength(1);
  const two = await other.session();
  await two.query('INSERT INTO patient VALUES (1); DROP TABLE patient');
  expect(await openIntents(node)).toBe(0);
});

test('DDL is tried again after a deadlock on the metadata server', async () => {
  const session = await node.session();
  await rowsAt(node, 'metadata', 'CREATE TABLE weight (id int AUTO_INCREMENT PRIMARY KEY)');
  await session.query("SET kluster.fault_point = 'ddl_before_log:pause'");
  const made = session.query('CREATE TABLE victim (id int PRIMARY KEY)');
  while ((await openIntents(node)) === 0) await sleep(20);
  await inTheWay(node, async (blocker) => {
    // The server ends the transaction with fewer changes.
    await blocker.query(
      `INSERT INTO weight VALUES ${Array.from({ length: 500 }, () => '(NULL)').join(', ')}`,
    );
    await blocker.rows('SELECT id FROM kluster_all_ddl_intents FOR UPDATE', []);
    await someoneWaits(node);
    await blocker.rows(`SELECT id FROM ${definitionLogTable(node.topology.cluster_name)} FOR UPDATE`, []);
  });
  await made;
  const [status] = await rowsAt(
    node,
    'metadata',
    "SELECT count FROM information_schema.INNODB_METRICS WHERE name = 'lock_deadlocks'",
  );
  expect(Number(status?.['count'])).toBeGreaterThan(0);
  expect((await loggedSources(node)).filter((source) => source.includes('TABLE victim'))).toHaveLength(1);
  const two = await other.session();
  await two.query('INSERT INTO victim VALUES (1); DROP TABLE victim');
  expect(await openIntents(node)).toBe(0);
  await rowsAt(node, 'metadata', 'DROP TABLE weight');
});

test('DDL that loses its lock at its start leaves the work of the next one alone', async () => {
  const [session, two] = [await node.session(), await other.session()];
  let definitions: Promise<unknown>[] = [];
  await inTheWay(node, async (blocker) => {
    await blocker.query('LOCK TABLES kluster_all_ddl_intents WRITE');
    const interrupted = session.query('CREATE TABLE interrupted (id int PRIMARY KEY)');
    const reader = await sessionIn(node, 'Waiting for table metadata lock');
    definitions = [interrupted, two.query('BEGIN; CREATE TABLE running (id int PRIMARY KEY)')];
    await sessionIn(node, 'User lock');
    await blocker.query(`KILL ${reader}`);
  });
  await Promise.all(definitions);
  await two.query('COMMIT');
  await two.query('INSERT INTO running VALUES (1); INSERT INTO interrupted VALUES (1)');
  await two.query('DROP TABLE running, interrupted');
  expect(await openIntents(node)).toBe(0);
});

test('DDL waits for that of older compute nodes, but not for other clusters', async () => {
  const session = await node.session();
  await session.query('SET kluster.ddl_lock_timeout = 1');
  const olderNode = 'kluster_all_ddl_progress (cluster_id, comp_id, op_id) VALUES (1, 9, 0)';
  await inTheWay(node, async (blocker) => {
    await blocker.query("DO GET_LOCK('DDL', 5)");
    await session.query('CREATE TABLE quick (id int PRIMARY KEY)');
    await rowsAt(node, 'metadata', `INSERT INTO ${olderNode}`);
    await expect(session.query('DROP TABLE quick')).rejects.toThrow('running DDL for more than 1 seconds');
    await blocker.query("DO RELEASE_LOCK('DDL')");
    await session.query('DROP TABLE quick');
    await rowsAt(node, 'metadata', 'DELETE FROM kluster_all_ddl_progress WHERE comp_id = 9');
    // It joins while a transaction is open, and takes its intent for that of a dead one.
    await session.query('BEGIN; CREATE TABLE late (id int PRIMARY KEY)');
    await rowsAt(node, 'metadata', `INSERT INTO ${olderNode}`);
    await rowsAt(node, 'metadata', 'DELETE FROM kluster_all_ddl_intents');
    await expect(session.query('COMMIT')).rejects.toThrow('another session has undone it');
  });
  await rowsAt(node, 'metadata', 'DELETE FROM kluster_all_ddl_progress WHERE comp_id = 9');
  await session.query('CREATE TABLE late (id int PRIMARY KEY); DROP TABLE late');
  expect(await openIntents(node)).toBe(0);
});

test('the first definitions and values ever, in several databases of both compute nodes at once', async () => {
  const databases = ['first_a', 'first_b', 'first_c'];
  const administrator = await node.session();
  for (const name of databases) await administrator.query(`CREATE DATABASE ${name}`);
  for (let round = 0; round < 3; round += 1) {
    const name = `n_${String(round)}`;
    const open = databases.flatMap((database) => [
      node.session(database),
      node.session(database),
      other.session({ database }),
      other.session({ database }),
    ]);
    const sessions = await Promise.all(open);
    for (const database of databases) await (await node.session(database)).query(`CREATE SEQUENCE ${name}`);
    const work = sessions.map(async (session, number) => {
      if (number % 2 === 0) return first(session, `SELECT nextval('${name}')::int`);
      const table = `t_${String(round)}_${String(number)}`;
      await session.query(`CREATE TABLE ${table} (id serial PRIMARY KEY, v int)`);
      return first(session, `INSERT INTO ${table} (v) VALUES (1) RETURNING id`);
    });
    const given = await Promise.all(work);
    expect(given.filter((_, number) => number % 2 === 1)).toEqual(databases.flatMap(() => [1, 1]));
    const drawn = given.filter((_, number) => number % 2 === 0);
    expect(drawn.map(Number).sort((a, b) => a - b)).toEqual([1, 1, 1, 2, 2, 2]);
    await Promise.all(sessions.map((session) => session.end()));
  }
  for (const name of databases) await administrator.query(`DROP DATABASE ${name} WITH (FORCE)`);
});
