import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { DatabaseError, type Client } from 'pg';
import { from as copyFrom } from 'pg-copy-streams';
import { beforeAll, expect, test } from 'vitest';
import { behindShardReader } from '../../support/clusters/shard-reader.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { besideEarlierNode } from '../../support/earlier-node.ts';
import {
  openIntents,
  rowsAt,
  startSecondComputeNode,
  tablesAtShards,
  type SecondComputeNode,
} from '../../support/second-compute-node.ts';
import { shardWork } from '../../support/shard-work.ts';
import { refusedDistributions, richTable, usesOfRichTable } from '../../support/distribution/cases.ts';

/** `distribute_by` without a manager. `long/distribution` has the cases with writers and faults. */

let node: ComputeNode;
let other: SecondComputeNode;
let one: Client;

beforeAll(async () => {
  node = await startComputeNode(15_941, ['autovacuum=off']);
  one = await node.session();
  other = await startSecondComputeNode(node, 2, 15_942, ['autovacuum=off', 'kluster.partitions=5']);
  await one.query('CREATE ROLE reader; SET kluster.partitions = 2');
  const reported = `SELECT 1 FROM kluster_all_ddl_progress WHERE comp_id = 2 AND op_id > 0`;
  while ((await rowsAt(node, 'metadata', reported)).length === 0) await one.query('SELECT pg_sleep(0.05)');
});

/** The rows of the last statement, or the SQLSTATE. */
async function outcome(session: Client, text: string): Promise<unknown> {
  try {
    return [await session.query<unknown[]>({ text, rowMode: 'array' })].flat().at(-1)?.rows;
  } catch (error) {
    if (error instanceof DatabaseError) return error.code;
    throw error;
  }
}

const partitionsOf = (table: string): string =>
  `SELECT string_agg(relname || ' ' || ftoptions[1], ', ' ORDER BY relname) FROM pg_partition_tree('${table}')
     JOIN pg_foreign_table ON ftrelid = relid JOIN pg_class ON oid = relid`;

test('a new table gets all its partitions, with the same names and shards on each compute node', async () => {
  const long = 'ä'.repeat(31);
  await one.query(`CREATE TABLE fired (tag text); CREATE TYPE sale_p1 AS ENUM ();
    CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO fired VALUES (tg_tag); END';
    CREATE EVENT TRIGGER note ON ddl_command_end EXECUTE FUNCTION note()`);
  await one.query(`CREATE TABLE sale (id serial, "Shop" text, PRIMARY KEY (id, "Shop"))
    WITH (distribute_by = 'id, "Shop"', partitions = 3)`);
  expect(await outcome(one, 'DROP EVENT TRIGGER note; TABLE fired')).toEqual([['CREATE TABLE']]);
  await one.query(`CREATE TABLE IF NOT EXISTS sale (id int) WITH (distribute_by = id);
    CREATE TABLE ${long} (LIKE sale INCLUDING ALL) PARTITION BY HASH (id) WITH (partitions = 1);
    CREATE TABLE times WITH (distribute_by = time) AS SELECT i AS time FROM generate_series(1, 50) i`);
  const two = await other.session();
  for (const session of [one, two]) {
    expect(await outcome(session, partitionsOf('sale'))).toEqual([
      ['sale_1_p0 shard=1, sale_1_p1 shard=2, sale_1_p2 shard=1'],
    ]);
    expect(await outcome(session, partitionsOf('times'))).toEqual([['times_p0 shard=1, times_p1 shard=2']]);
    expect(await outcome(session, `SELECT count(*)::int FROM ${'ä'.repeat(30)}_p0`)).toEqual([[0]]);
  }
  expect(await outcome(two, 'SELECT time FROM times WHERE time IN (1, 2, 3) ORDER BY 1')).toEqual([
    [1],
    [2],
    [3],
  ]);
});

test('a filled table keeps all that belongs to it, or depends on it', async () => {
  const [plain, two] = [await node.session(), await other.session()];
  const schema = (name: string): string =>
    `CREATE SCHEMA ${name}; GRANT USAGE ON SCHEMA ${name} TO reader; SET search_path = ${name}; ${richTable}`;
  const prepare = 'PREPARE lookup AS SELECT code FROM item WHERE id = $1; EXECUTE lookup (1)';
  await plain.query(`SET kluster.local_ddl = on; ${schema('plain')}; ${prepare}`);
  const first = await node.session();
  await first.query(schema('rich'));
  await first.query('ALTER DEFAULT PRIVILEGES IN SCHEMA rich GRANT SELECT ON TABLES TO reader');
  await two.query(`SET search_path = rich; SET plan_cache_mode = force_generic_plan; ${prepare}`);
  const tables = await tablesAtShards(node);
  await first.query('BEGIN; ALTER TABLE item SET (distribute_by = id, partitions = 2); ROLLBACK');
  expect(await tablesAtShards(node)).toEqual(tables);
  await first.query('ALTER TABLE item SET (distribute_by = code, partitions = 2)');
  await first.query('ALTER TABLE item SET (distribute_by = id, partitions = 3)');
  await first.query('ALTER TABLE kind SET (shard = all)');
  await first.query('ALTER TABLE line SET (distribute_by = item, partitions = 3)');
  expect(await outcome(two, partitionsOf('line'))).toEqual([
    ['line_p0 shard=1, line_p1 shard=2, line_p2 shard=1'],
  ]);
  const misplaced = `SELECT count(*)::int FROM item WHERE NOT satisfies_hash_partition('item'::regclass, 3,
    right(tableoid::regclass::text, 1)::int, id)`;
  expect(await outcome(two, misplaced)).toEqual([[0]]);
  expect(await rowsAt(node, 2, 'SELECT id FROM `postgres_$$_rich`.kind')).toHaveLength(2);
  expect(await outcome(two, 'SET LOCAL ROLE reader; TABLE item_p0')).toEqual([]);
  await two.query("SELECT setval('item_id_seq', 2100), setval('item_number_seq', 2100)");
  for (const use of usesOfRichTable)
    expect.soft(await outcome(two, use), use).toEqual(await outcome(plain, use));
  expect((await tablesAtShards(node)).filter((table) => /kluster_|\.(item|line)$/u.test(table))).toEqual([]);
  expect(await openIntents(node)).toBe(0);
});

test('it can be rolled back to a savepoint, between changes of rows', async () => {
  await one.query('CREATE TABLE k (a int, b text); INSERT INTO k VALUES (1, 1)');
  await one.query(`BEGIN; INSERT INTO k VALUES (2, 2); SAVEPOINT s; ALTER TABLE k SET (distribute_by = 'a, b');
    INSERT INTO k VALUES (3, NULL); ROLLBACK TO s; ALTER TABLE k SET (distribute_by = b); INSERT INTO k VALUES (4, NULL)`);
  expect(await outcome(one, 'SELECT a FROM k ORDER BY a')).toEqual([[1], [2], [4]]);
  expect(await outcome(one, 'ROLLBACK; SELECT a FROM k')).toEqual([[1]]);
});

test('its partitions are replaced and taken back on each compute node, and a rollback restores them', async () => {
  await one.query(`CREATE TABLE again (a int, b int) WITH (distribute_by = a, partitions = 3);
    INSERT INTO again SELECT g, -g FROM generate_series(1, 40) g`);
  const two = await other.session();
  const tables = await tablesAtShards(node);
  await one.query('BEGIN; ALTER TABLE again SET (partitions = 1); ROLLBACK');
  expect(await tablesAtShards(node)).toEqual(tables);
  await one.query('ALTER TABLE again SET (distribute_by = b)');
  const placed = `SELECT count(*)::int, count(DISTINCT tableoid)::int FROM again
    WHERE satisfies_hash_partition('again'::regclass, 3, right(tableoid::regclass::text, 1)::int, b)`;
  expect(await outcome(two, placed)).toEqual([[40, 3]]);
  const parts = "SELECT array_agg(inhrelid)::text FROM pg_inherits WHERE inhparent = 'again'::regclass";
  const before = await outcome(one, parts);
  await one.query('SET kluster.small_table_rows = 0');
  for (const same of ['distribute_by = b', 'partitions = 3'])
    await one.query(`ALTER TABLE again SET (${same})`);
  expect(await outcome(one, `RESET kluster.small_table_rows; ${parts}`)).toEqual(before);
  await besideEarlierNode(node, async () =>
    expect(await outcome(one, 'ALTER TABLE again SET (partitions = 2)')).toBe('55000'),
  );
  await one.query('SET LOCAL kluster.default_shard = 2; ALTER TABLE again RESET (distribute_by)');
  expect(await outcome(two, 'SELECT sum(a)::int, min(tableoid::regclass::text) FROM again')).toEqual([
    [820, 'again'],
  ]);
  expect(await rowsAt(node, 2, 'SELECT a FROM `postgres_$$_public`.again')).toHaveLength(40);
  expect((await tablesAtShards(node)).filter((table) => /kluster_|again_p/u.test(table))).toEqual([]);
  expect(await openIntents(node)).toBe(0);
});

test('a new table forgets a key that was rolled back', async () => {
  await one.query(`BEGIN; CREATE TABLE twice AS SELECT g AS a, 1000 - g * 7 AS b FROM generate_series(1, 40) g;
    SAVEPOINT s; ALTER TABLE twice SET (distribute_by = a); ROLLBACK TO s; ALTER TABLE twice SET (distribute_by = b); COMMIT`);
  const placed = `SELECT count(*)::int FROM twice
    WHERE satisfies_hash_partition('twice'::regclass, 2, right(tableoid::regclass::text, 1)::int, b)`;
  expect(await outcome(await other.session(), placed)).toEqual([[40]]);
});

test('a grant on the partitions does not get around the policies of the table', async () => {
  await one.query(`CREATE TABLE secret (a int); INSERT INTO secret VALUES (1), (2); ALTER TABLE secret ENABLE ROW LEVEL SECURITY;
    CREATE POLICY first ON secret USING (a = 1)`);
  await one.query(
    'ALTER TABLE secret SET (distribute_by = a, partitions = 1); GRANT ALL ON secret, secret_p0 TO reader',
  );
  const two = await other.session();
  const asReader = (sql: string): Promise<unknown> => outcome(two, `SET LOCAL ROLE reader; ${sql}`);
  expect(await asReader('TABLE secret_p0')).toEqual([]);
  expect(
    await asReader('INSERT INTO secret VALUES (1); UPDATE secret SET a = 1 WHERE a = 1 RETURNING a'),
  ).toEqual([[1], [1]]);
  expect(await asReader('SELECT a FROM secret WHERE a IN (1, 2)')).toEqual([[1], [1]]);
});

test('later row level security and a new owner reach the partitions that the user has not written', async () => {
  await one.query(`CREATE ROLE heir; CREATE TABLE late (a int) WITH (distribute_by = a, partitions = 2);
    ALTER TABLE late DETACH PARTITION late_p1; ALTER TABLE late ATTACH PARTITION late_p1 FOR VALUES WITH (MODULUS 2, REMAINDER 1)`);
  await one.query('INSERT INTO late SELECT generate_series(1, 20)');
  await one.query(
    'GRANT SELECT ON late TO reader; ALTER TABLE late ENABLE ROW LEVEL SECURITY, OWNER TO heir',
  );
  const two = await other.session();
  const state = `SELECT relname::text, relrowsecurity, relowner = 'heir'::regrole FROM pg_class WHERE relname ~ '^late_p' ORDER BY 1`;
  expect(await outcome(two, state)).toEqual([
    ['late_p0', true, true],
    ['late_p1', false, false],
  ]);
  const seen = 'SET LOCAL ROLE reader; SELECT EXISTS (TABLE late_p0)';
  expect(await outcome(two, seen)).toEqual([[false]]);
  await one.query('ALTER TABLE late DISABLE ROW LEVEL SECURITY');
  expect(await outcome(two, seen)).toEqual([[true]]);
  await one.query('DROP TABLE late');
});

test('what an earlier version has left on the partitions does not get around the table', async () => {
  await one.query(`CREATE SCHEMA former; CREATE TABLE legacy (a int) WITH (distribute_by = a, partitions = 1);
    INSERT INTO legacy VALUES (1)`);
  const after = (left: string, sql: string): Promise<unknown> =>
    outcome(one, `SET LOCAL kluster.local_ddl = on; ${left}; SET LOCAL kluster.local_ddl = off; ${sql}`);
  for (const sql of ['TABLE legacy_p0', 'INSERT INTO legacy_p0 VALUES (2)', 'TRUNCATE legacy_p0'])
    expect(await after('GRANT ALL ON legacy_p0 TO reader', `SET LOCAL ROLE reader; ${sql}`)).toBe('42501');
  const unsecured = 'GRANT ALL ON legacy, legacy_p0 TO reader; ALTER TABLE legacy ENABLE ROW LEVEL SECURITY';
  expect(await after(unsecured, 'SET LOCAL ROLE reader; TABLE legacy_p0')).toBe('42501');
  await besideEarlierNode(node, () => one.query('ALTER TABLE legacy SET SCHEMA former'));
  expect(await outcome(one, 'DROP TABLE public.legacy_p0')).toBe('2BP01');
  await one.query('ALTER TABLE former.legacy SET (partitions = 1)');
  expect(await outcome(await other.session(), 'TABLE former.legacy_p0')).toEqual([[1]]);
});

test('partitions on one shard can be read again after a subquery has stopped early', async () => {
  await one.query(`CREATE TABLE early (t int) WITH (distribute_by = t, partitions = 6); INSERT INTO early SELECT generate_series(1, 100);
    ANALYZE early`);
  const answers = (condition: string): Promise<unknown> =>
    outcome(
      one,
      `SET LOCAL statement_timeout = '20s'; SELECT count(*)::int FROM generate_series(81, 120) g
        WHERE (SELECT true FROM early WHERE ${condition} AND random() < 2 LIMIT 1)`,
    );
  expect(await answers('t::text <> g::text')).toEqual([[40]]);
  expect(await answers('t > g')).toEqual([[19]]);
  expect(await answers('t IN (g, g + 1, g + 2)')).toEqual([[20]]);
  const exists = 'SELECT EXISTS (SELECT FROM early WHERE t::text <> g::text) FROM generate_series(1, 3) g';
  expect(await outcome(one, exists)).toEqual([[true], [true], [true]]);
});

test('a temporary table that inherits from it on another compute node ends with its session', async () => {
  await one.query('CREATE TABLE base (a int); INSERT INTO base VALUES (1)');
  const heir = await other.session();
  await heir.query('CREATE TEMP TABLE heir () INHERITS (base)');
  await one.query('ALTER TABLE base SET (distribute_by = a)');
  expect(await outcome(await other.session(), 'TABLE base')).toEqual([[1]]);
  await expect(heir.query('SELECT 1')).rejects.toThrow();
});

test('COPY follows a trigger into another partition, and checks global keys before AFTER triggers', async () => {
  await one.query(`CREATE TABLE loaded (id int PRIMARY KEY, k int) WITH (distribute_by = k, partitions = 3);
    CREATE FUNCTION shift() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.k := NEW.k + 1; RETURN NEW; END';
    CREATE FUNCTION sweep() RETURNS trigger LANGUAGE plpgsql AS
      'BEGIN DELETE FROM loaded WHERE id = NEW.id AND k <> NEW.k; RETURN NULL; END';
    CREATE TRIGGER shift BEFORE INSERT ON loaded FOR EACH ROW EXECUTE FUNCTION shift();
    CREATE TRIGGER sweep AFTER INSERT ON loaded FOR EACH ROW EXECUTE FUNCTION sweep()`);
  const load = (text: string) =>
    pipeline(Readable.from([text]), one.query(copyFrom('COPY loaded FROM STDIN CSV')));
  await load('1,1\n2,2\n3,3\n4,4\n');
  for (const k of [2, 3, 4])
    await expect(load(`1,${String(k)}\n`)).rejects.toMatchObject({ constraint: 'loaded_pkey' });
  for (const k of [2, 3, 4, 5])
    expect(await outcome(one, `SELECT id FROM loaded WHERE k = ${String(k)}`)).toEqual([[k - 1]]);
});

test('what cannot be distributed is refused, with the reason', async () => {
  for (const [statements, reason] of refusedDistributions) {
    const error = await one.query(statements).catch((caught: unknown) => caught);
    const text = error instanceof DatabaseError ? [error.message, error.detail, error.hint].join(' ') : '';
    expect.soft(text, statements).toContain(reason);
  }
  await besideEarlierNode(node, () =>
    expect(one.query('CREATE TABLE t (a int) WITH (distribute_by = a)')).rejects.toMatchObject({
      code: '55000',
    }),
  );
  expect((await tablesAtShards(node)).filter((table) => /\.t(_p\d)?$/u.test(table))).toEqual([]);
});

test('others write while the rows are compared for a global key, and cannot add a duplicate', async () => {
  const [maker, two] = [await node.session(), await other.session()];
  await one.query(`CREATE FUNCTION held(code int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
      IF EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass('badge_code') AND NOT indisvalid AND xmin <> pg_current_xact_id()::xid)
         AND current_query() ~ '^CREATE' THEN PERFORM pg_advisory_xact_lock_shared(7); END IF; RETURN code; END $$;
    CREATE TABLE badge (id int PRIMARY KEY, code int) WITH (distribute_by = id); INSERT INTO badge VALUES (1, 1), (3, 3);
    SELECT pg_advisory_lock(7)`);
  const made = outcome(maker, 'CREATE UNIQUE INDEX CONCURRENTLY badge_code ON badge (held(code))');
  const waits =
    "SELECT count(*)::int FROM pg_locks WHERE locktype = 'advisory' AND objid = 7 AND NOT granted";
  await expect.poll(() => outcome(one, waits), { timeout: 30_000 }).toEqual([[1]]);
  expect(await outcome(two, 'INSERT INTO badge VALUES (2, 3)')).toBe('23505');
  expect(await outcome(two, 'INSERT INTO badge VALUES (2, 2) RETURNING id')).toEqual([[2]]);
  await one.query('SELECT pg_advisory_unlock(7)');
  expect(await made).toEqual([]);
  expect(
    await outcome(two, "SELECT indisvalid FROM pg_index WHERE indexrelid = 'badge_code'::regclass"),
  ).toEqual([[true]]);
});

test('DDL writes its intents and asks each shard once, however many partitions there are', async () => {
  const executed = async (where: number | 'metadata', pattern: string): Promise<number> => {
    const [row] = await rowsAt(
      node,
      where,
      `SELECT COALESCE(SUM(COUNT_STAR), 0) AS n FROM performance_schema.events_statements_summary_by_digest WHERE DIGEST_TEXT REGEXP '${pattern}'`,
    );
    return Number(row?.['n']);
  };
  const counts = async (): Promise<number[]> => [
    await executed('metadata', '^INSERT INTO .*kluster_ddl_intents'),
    await executed('metadata', '^DELETE FROM .*kluster_ddl_intents. WHERE .id'),
    await executed(1, '^SELECT .*information_schema. [.] .(COLUMNS|SCHEMATA)'),
    await executed(1, '^SET SESSION .lock_wait_timeout'),
    await executed(1, '^ALTER TABLE [^,]* COMMENT [?] , (SECONDARY_ENGINE_ATTRIBUTE = [?] , )?ALGORITHM'),
  ];
  const [server] = await rowsAt(node, 1, 'SELECT VERSION() AS version');
  const marksOfIndex = Number.parseFloat(String(server?.['version'])) >= 9.7 ? 0 : 4;
  for (const [statement, expected] of [
    [
      'CREATE TABLE many (id int PRIMARY KEY, a int UNIQUE) WITH (distribute_by = id, partitions = 8)',
      [1, 0, 1, 1, 0],
    ],
    ['ALTER TABLE many ADD b int', [1, 0, 1, 1, 0]],
    ['CREATE INDEX ON many (b)', [1, 0, 1, 1, marksOfIndex]],
    ['INSERT INTO many SELECT generate_series(1, 100); SET kluster.small_table_rows = 0', [0, 0, 0, 0, 0]],
    ['BEGIN; ALTER TABLE many ADD c int; COMMIT', [1, 0, 1, 1, 4]],
    ['BEGIN; TRUNCATE many; RESET kluster.small_table_rows; COMMIT', [3, 1, 0, 4, 0]],
    ['DROP TABLE many', [1, 1, 0, 1, 0]],
    // A table that is new in its transaction needs no further intents, digests or marks.
    [
      `CREATE TABLE many (id int, a int) WITH (shard = 1); ALTER TABLE many ADD PRIMARY KEY (id); ALTER TABLE many ADD FOREIGN KEY (a) REFERENCES many; CREATE INDEX many_a ON many (a)`,
      [1, 0, 1, 6, 0],
    ],
    ['CREATE INDEX ON many (a, id)', [1, 0, 1, 1, marksOfIndex / 4]],
    ['DROP TABLE many', [1, 1, 0, 1, 0]],
  ] as const) {
    const before = await counts();
    await one.query(statement);
    expect
      .soft(
        (await counts()).map((count, i) => count - (before[i] ?? 0)),
        statement,
      )
      .toEqual(expected);
  }
});

test('the changes of an index do not rebuild its table', async () => {
  await one.query('CREATE TABLE steady (id int PRIMARY KEY, a int REFERENCES steady) WITH (shard = 1)');
  const identity = () =>
    rowsAt(node, 1, "SELECT TABLE_ID FROM information_schema.INNODB_TABLES WHERE NAME LIKE '%/steady'");
  const before = await identity();
  expect(before).toHaveLength(1);
  for (const change of [
    'CREATE UNIQUE INDEX steady_a ON steady (a)',
    'BEGIN; DROP INDEX steady_a; CREATE INDEX ON steady (a, id); ROLLBACK',
    'ALTER INDEX steady_a RENAME TO steady_b',
    'DROP INDEX steady_b',
  ]) {
    await one.query(change);
    expect(await identity(), change).toEqual(before);
  }
});

test('a lookup in all partitions costs each shard one query, beside its snapshot', async () => {
  await one.query(`CREATE TABLE sought (id int, n int) WITH (distribute_by = id, partitions = 4);
    INSERT INTO sought SELECT g, g FROM generate_series(1, 20) g; ANALYZE sought`);
  const lookUp = () => one.query('SELECT * FROM sought WHERE n = 1');
  await lookUp();
  expect((await shardWork(one, lookUp)).statements).toBe(2 * (4 + 1 + 2));
});

test('a session follows the keys and names of a table through rollbacks and DDL of other nodes', async () => {
  const two = await other.session();
  await one.query(
    'CREATE SCHEMA known; CREATE TABLE known.t (a int, b int); INSERT INTO known.t VALUES (1, 1), (2, 2)',
  );
  for (const [session, change, table] of [
    [one, 'BEGIN; SAVEPOINT s; ALTER TABLE known.t ADD PRIMARY KEY (a)', 'known.t'],
    [one, 'ROLLBACK TO s; ALTER TABLE known.t RENAME TO u', 'known.u'],
    [one, 'ROLLBACK', 'known.t'],
    [two, 'ALTER TABLE known.t ADD PRIMARY KEY (b)', 'known.t'],
    [two, 'ALTER SCHEMA known RENAME TO renamed', 'renamed.t'],
    [two, 'ALTER TABLE renamed.t DROP b', 'renamed.t'],
  ] as const) {
    await session.query(change);
    expect(await outcome(one, `UPDATE ${table} SET a = a WHERE a < 2 RETURNING a`), change).toEqual([[1]]);
  }
});

test('a load gives each shard a batch before it waits for one of them', async () => {
  await one.query(`CREATE TABLE dealt (part int, n int) PARTITION BY LIST (part);
    CREATE TABLE dealt_1 PARTITION OF dealt FOR VALUES IN (1) WITH (shard = 1);
    CREATE TABLE dealt_2 PARTITION OF dealt FOR VALUES IN (2) WITH (shard = 2)`);
  const inserts = async (): Promise<number> => {
    const { rows } = await one.query<{ n: number }>(
      `SELECT fields[2]::int AS n FROM kluster.query_on_shard(2, 'SHOW SESSION STATUS LIKE ''Com_insert''') AS fields`,
    );
    return Number(rows[0]?.n);
  };
  const before = await inserts();
  // The batches of shard 1 begin first and are full first.
  await one.query(`SET LOCAL kluster.batch_size = 10;
    INSERT INTO dealt SELECT 1 + (g % 11 = 2)::int, g FROM generate_series(1, 44) g`);
  expect((await inserts()) - before).toBe(4);
  expect(await outcome(one, 'SELECT count(DISTINCT n)::int, count(*)::int FROM dealt')).toEqual([[44, 44]]);
});

test('DDL that fails for one partition is undone for all, and one that is in use only delays it', async () => {
  await one.query(`CREATE TABLE uneven (id int, n int) WITH (distribute_by = id, partitions = 6);
    INSERT INTO uneven SELECT i, i FROM generate_series(1, 30) i; INSERT INTO uneven VALUES (3, 3)`);
  const added = `SELECT 1 FROM information_schema.COLUMNS WHERE TABLE_NAME LIKE 'uneven%' AND COLUMN_NAME = 'more'`;
  const columns = async () => (await rowsAt(node, 1, added)).length + (await rowsAt(node, 2, added)).length;
  await expect(one.query('ALTER TABLE uneven ADD more int, ADD UNIQUE (id, n)')).rejects.toMatchObject({
    code: '23505',
    detail: 'Key (id, n)=(3, 3) is duplicated.',
  });
  // The error comes before the rollback.
  await one.query('SELECT 1');
  expect(await columns()).toBe(0);
  await behindShardReader(node, 'uneven_p2', () => one.query('ALTER TABLE uneven ADD more int'));
  expect(await columns()).toBe(6);
  expect(await openIntents(node)).toBe(0);
});

test('COPY FREEZE fills the transition table of a row trigger', async () => {
  await one.query(`CREATE TABLE counted (n bigint);
    CREATE FUNCTION count_fresh() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO counted SELECT count(*) FROM fresh; RETURN NULL; END';
    CREATE TABLE copied (id int) WITH (distribute_by = id);
    CREATE TRIGGER added AFTER INSERT ON copied REFERENCING NEW TABLE AS fresh FOR EACH ROW EXECUTE FUNCTION count_fresh();
    COPY copied FROM PROGRAM 'seq 3' (FREEZE)`);
  expect(await outcome(one, 'TABLE counted')).toEqual([['3'], ['3'], ['3']]);
});

test('the mode for tests distributes each new table by a column that fits, until a statement needs it whole', async () => {
  const session = await node.session();
  const keys = `SELECT partrelid::regclass::text, pg_get_partkeydef(partrelid) FROM pg_partitioned_table
    WHERE partrelid::regclass::text LIKE 'tested%' ORDER BY 1`;
  await session.query(`SET kluster.partitions = 2; SET kluster.distribute_for_tests = first;
    CREATE TABLE tested_a (note json, id serial, n int); CREATE TABLE tested_none (note json);
    SET kluster.distribute_for_tests = last; CREATE TABLE tested_b AS SELECT 1 AS id, 2 AS n`);
  const second = await other.session();
  expect(await outcome(second, keys)).toEqual([
    ['tested_a', 'HASH (id)'],
    ['tested_b', 'HASH (n)'],
  ]);
  const inheriting = 'CREATE TABLE tested_child () INHERITS (tested_a)';
  expect(await outcome(second, inheriting)).toBe('0A000');
  await session.query(`${inheriting}; ALTER TABLE tested_b DROP n`);
  expect(await outcome(second, keys)).toEqual([]);
  expect(await outcome(second, 'TABLE tested_b')).toEqual([[1]]);
});
