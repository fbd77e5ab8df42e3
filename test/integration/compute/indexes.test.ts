import type { Client } from 'pg';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import {
  openIntents,
  rowsAt,
  startSecondComputeNode,
  type SecondComputeNode,
} from '../../support/second-compute-node.ts';
import { shardWork } from '../../support/shard-work.ts';

/** Index columns are made, filled, dropped, checked and renewed. */

let node: ComputeNode;
let other: SecondComputeNode;
let one: Client;

const stored = '`postgres_$$_public`.item';
const patiently = { timeout: 20_000 };

beforeAll(async () => {
  node = await startComputeNode(15_901, ['autovacuum=off']);
  one = await node.session();
  other = await startSecondComputeNode(node, 2, 15_902, ['autovacuum=off']);
  await one.query('CREATE EXTENSION citext');
  const reported = `SELECT 1 FROM kluster_all_ddl_progress WHERE comp_id = 2 AND op_id > 0`;
  await vi.waitUntil(async () => (await rowsAt(node, 'metadata', reported)).length > 0, patiently);
});

const column = async (session: Client, statement: string): Promise<unknown[]> =>
  (await session.query({ text: statement, rowMode: 'array' })).rows.map((row: unknown[]) => row[0]);

async function createItems(key = 'PRIMARY KEY (id)', place = 'WITH (shard = 1)'): Promise<void> {
  await one.query(
    `CREATE TABLE item (id int, email varchar(40), login citext, tags text[], ${key}) ${place}`,
  );
  onTestFinished(async () => {
    await one.query('DROP TABLE item');
  });
  if (place.startsWith('PARTITION'))
    await one.query(`CREATE TABLE item_1 PARTITION OF item FOR VALUES WITH (MODULUS 2, REMAINDER 0) WITH (shard = 1);
      CREATE TABLE item_2 PARTITION OF item FOR VALUES WITH (MODULUS 2, REMAINDER 1) WITH (shard = 2)`);
  await one.query(
    `INSERT INTO item SELECT id, 'User' || id, 'Login' || id, ARRAY['t' || id] FROM generate_series(1, 1200) AS id`,
  );
}

const differences = (options = ''): Promise<unknown[]> =>
  column(
    one,
    `SELECT concat_ws(' ', index_name, missing, wrong, duplicates) FROM kluster.check_indexes('item'${options})
      WHERE missing + wrong + duplicates > 0 ORDER BY 1`,
  );

const namedColumns = (session: Client): Promise<unknown[]> =>
  column(session, 'SELECT column_name FROM kluster.index_columns ORDER BY 1');

async function storedColumns(): Promise<unknown[]> {
  const found = await rowsAt(
    node,
    1,
    "SELECT COLUMN_NAME AS name FROM information_schema.COLUMNS WHERE TABLE_NAME = 'item' AND COLUMN_NAME LIKE 'kluster$%'",
  );
  return found.map((row) => String(row['name'])).toSorted();
}

const states = (session: Client): Promise<unknown[]> =>
  column(
    session,
    "SELECT index_name || ' ' || state FROM kluster.index_states WHERE state <> 'ready' ORDER BY 1",
  );

async function expectLookup(session: Client, condition: string, ids: readonly number[]): Promise<void> {
  const query = `SELECT id FROM item WHERE ${condition} ORDER BY id + 0`;
  expect(await column(session, query)).toEqual(ids);
  expect((await shardWork(session, () => session.query(query))).rowsRead).toBeLessThan(60);
}

async function warningsOf(statement: string): Promise<string[]> {
  const session = await node.session();
  const warnings: string[] = [];
  session.on('notice', ({ severity, message }) => warnings.push(`${String(severity)} ${String(message)}`));
  await session.query(statement);
  return warnings;
}

test.each([
  ['a key of two columns', 'PRIMARY KEY (email, id)', 'WITH (shard = 1)'],
  ['no key', 'CHECK (id > 0)', 'WITH (shard = 1)'],
  ['mirrors', 'PRIMARY KEY (id)', 'WITH (shard = all)'],
  ['partitions', 'PRIMARY KEY (id)', 'PARTITION BY HASH (id)'],
])('new indexes serve the rows of a table with %s, on every compute node', async (_name, key, place) => {
  await createItems(key, place);
  await one.query('CREATE INDEX ON item (lower(email)); CREATE INDEX ON item USING gin (tags)');
  const two = await other.session();
  await two.query("INSERT INTO item VALUES (2000, 'USER7', 'x', '{t7}')");
  expect(await namedColumns(two)).toEqual(await namedColumns(one));
  expect(await differences()).toEqual([]);
  await expectLookup(two, "lower(email) = 'user7'", [7, 2000]);
  await expectLookup(one, "tags @> '{t7}'", [7, 2000]);
});

/** How much some counters of the first shard grow during a statement. */
async function costOf(statement: string): Promise<{ rows: number; updates: number; copies: number }> {
  const read = async () => {
    const status = await rowsAt(node, 1, 'SHOW GLOBAL STATUS');
    const of = (name: string) => Number(status.find((row) => row['Variable_name'] === name)?.['Value']);
    const [table] = await rowsAt(
      node,
      1,
      "SELECT SPACE FROM information_schema.INNODB_TABLES WHERE NAME LIKE '%/item'",
    );
    return { rows: of('Innodb_rows_updated'), updates: of('Com_update'), space: table?.['SPACE'] };
  };
  const before = await read();
  await one.query(statement);
  const after = await read();
  return {
    rows: after.rows - before.rows,
    updates: after.updates - before.updates,
    copies: Number(after.space !== before.space),
  };
}

test('a build updates only the rows that the shard cannot index itself, and never copies the table', async () => {
  await createItems('note text, PRIMARY KEY (id)');
  for (const shift of ['1', '2', '3', '4'])
    expect(await costOf(`CREATE INDEX ON item USING gin ((ARRAY[id + ${shift}]))`)).toEqual({
      rows: 1200,
      updates: 2,
      copies: 0,
    });
  expect(await costOf('CREATE INDEX ON item (login) WHERE id % 100 = 0')).toEqual({
    rows: 12,
    updates: 2,
    copies: 0,
  });
  for (const statement of [
    'CREATE INDEX noted ON item (note, email)',
    'CREATE INDEX CONCURRENTLY ON item (note DESC)',
    'BEGIN; DROP INDEX noted; ROLLBACK',
    'ALTER TABLE item ALTER email TYPE varchar(50)',
    'ALTER TABLE item DROP note',
  ])
    expect({ statement, ...(await costOf(statement)) }).toEqual({
      statement,
      rows: 0,
      updates: 0,
      copies: 0,
    });
  await rowsAt(node, 1, `INSERT INTO ${stored} (id, login) VALUES (5000, 'Login100')`);
  await expectLookup(one, "login = 'login100' AND id % 100 = 0", [100, 5000]);
  // The repair must not find what the change of the type has left in the memory of the session.
  await one.query('ALTER TABLE item ALTER email TYPE varchar(60)');
  await one.query('REINDEX TABLE item');
  expect(await differences()).toEqual([]);
});

test('a shard computes the same sort keys as a compute node, also for the rows of other programs', async () => {
  await createItems('t text, i int8, b bool, u uuid, d date, at timestamptz, PRIMARY KEY (id)');
  await one.query(`INSERT INTO item (id, t, i, b, u, d, at) SELECT -n, t, i, i > 0, md5(t)::uuid, d, at FROM unnest(
      ARRAY['', 'a ', 'ä😀', repeat('x', 254), repeat('x', 255), repeat('é', 40000)],
      '{0, -1, 255, 256, -256, -257, -9223372036854775808, 9223372036854775807}'::int8[],
      '{0001-01-01, 9999-12-31, 2000-01-01, 1999-12-31}'::date[],
      '{infinity, -infinity, 0001-01-01 00:00:00.000001Z, 1999-12-31 23:59:59.999999Z}'::timestamptz[]
    ) WITH ORDINALITY AS given (t, i, d, at, n);
    CREATE INDEX by_t ON item (t); CREATE INDEX ON item (i DESC, b, u, d NULLS FIRST, at DESC NULLS LAST, t DESC)`);
  await rowsAt(node, 1, `UPDATE ${stored} SET t = 'direct' WHERE id = 5`);
  expect(await differences()).toEqual([]);
  const two = await other.session();
  const first = 'SELECT id FROM item ORDER BY t LIMIT 3';
  expect(await column(two, first)).toEqual([-1, -2, 5]);
  expect((await shardWork(two, () => two.query(first))).rowsRead).toBeLessThan(20);
});

test('a virtual sort key is lost with the name of its column, until REINDEX', async () => {
  await createItems('note text, PRIMARY KEY (id)');
  await one.query('UPDATE item SET note = id; CREATE INDEX noted ON item (note)');
  await one.query('BEGIN; ALTER TABLE item RENAME note TO remark; ROLLBACK');
  expect([await states(one), await differences()]).toEqual([[], []]);
  await one.query('ALTER TABLE item RENAME note TO remark');
  const two = await other.session();
  expect([await states(two), await storedColumns()]).toEqual([['noted outdated'], []]);
  await two.query("INSERT INTO item (id, remark) VALUES (0, '7')");
  await expectLookup(two, "remark = '7'", [0, 7]);
  await one.query('REINDEX TABLE item');
  expect([await states(two), await differences()]).toEqual([[], []]);
});

test('an index that fails, is rolled back or is dropped leaves no column, and a rolled back drop leaves it right', async () => {
  await createItems();
  await expect(one.query('CREATE INDEX ON item ((1 / (id - 1100)))')).rejects.toMatchObject({
    code: '22012',
  });
  await expect(one.query('CREATE UNIQUE INDEX ON item (left(email, 6))')).rejects.toMatchObject({
    code: '23505',
  });
  await one.query('BEGIN; CREATE INDEX ON item USING gin (tags); ROLLBACK');
  expect(await storedColumns()).toEqual([]);

  await one.query(
    'CREATE UNIQUE INDEX by_email ON item (lower(email)); CREATE INDEX by_tags ON item USING gin (tags)',
  );
  const columns = await storedColumns();
  await one.query(`BEGIN; DROP INDEX by_email; UPDATE item SET email = 'User1' WHERE id < 5;
    CREATE INDEX by_email ON item (upper(email)); UPDATE item SET tags = NULL WHERE id < 9; ROLLBACK`);
  expect(await storedColumns()).toEqual(columns);
  expect(await differences()).toEqual([]);

  await one.query('DROP INDEX by_email; ALTER TABLE item DROP COLUMN tags');
  expect(await storedColumns()).toEqual([]);
  expect(await openIntents(node)).toBe(0);
});

test('changes of the table keep its index columns, or compute them again', async () => {
  await createItems();
  await one.query(`CREATE INDEX ON item (lower(email)); CREATE UNIQUE INDEX by_login ON item (login);
    CREATE INDEX ON item USING gin (tags)`);
  const columns = await storedColumns();
  const { rows } = await one.query<{ n: string }>(
    `SELECT fields[2] AS n FROM kluster.query_on_shard(1, 'SHOW GLOBAL STATUS LIKE ''Innodb_rows_updated''') AS fields`,
  );
  await one.query(`ALTER TABLE item ALTER email TYPE varchar(50); ALTER TABLE item ADD UNIQUE USING INDEX by_login;
    ALTER TABLE item RENAME tags TO labels; ALTER TABLE item ADD note text DEFAULT 'x'`);
  expect(await storedColumns()).toEqual(expect.arrayContaining(columns));
  expect(await rowsAt(node, 1, "SHOW GLOBAL STATUS LIKE 'Innodb_rows_updated'")).toMatchObject([
    { Value: rows[0]?.n },
  ]);

  await one.query(`ALTER TABLE item ALTER email TYPE text USING email || '@x', ALTER id TYPE bigint`);
  await one.query('CREATE INDEX ON item (upper(note), id)');
  expect(await differences()).toEqual([]);
  expect(await namedColumns(await other.session())).toEqual(await storedColumns());
  await expect(one.query("INSERT INTO item (id, login) VALUES (0, 'LOGIN7')")).rejects.toMatchObject({
    code: '23505',
  });
  await one.query("TRUNCATE item; INSERT INTO item VALUES (1, 'a', 'b', '{c}')");
  expect(await differences()).toEqual([]);
});

test('rows that another program has written are found and repaired', async () => {
  await createItems();
  await one.query(
    `CREATE UNIQUE INDEX by_email ON item (lower(email)); CREATE INDEX by_tags ON item USING gin (tags)`,
  );
  await rowsAt(
    node,
    1,
    `INSERT INTO ${stored} (id, email, tags) VALUES (2000, 'New', '["t7"]'), (2001, 'USER8', NULL)`,
  );
  await expectLookup(one, "tags @> '{t7}'", [7, 2000]);
  // The first one gets the value whose digest the second one still has.
  await rowsAt(
    node,
    1,
    `UPDATE ${stored} SET email = IF(id = 1, 'User1150', 'Changed') WHERE id IN (1, 1150)`,
  );
  expect(await differences(', only_missing => true')).toEqual(['by_email 2 0 0', 'by_tags 2 0 0']);
  expect(await differences(', repair => true')).toEqual(['by_email 2 2 1', 'by_tags 2 0 0']);
  await expectLookup(one, "lower(email) IN ('changed', 'user1150', 'user8')", [1, 8, 1150, 2001]);
  await expect(one.query('REINDEX TABLE item')).rejects.toMatchObject({ code: '23505' });
  await expect(one.query('DELETE FROM item WHERE id = 8; REINDEX TABLE item')).rejects.toMatchObject({
    code: '25001',
  });
  await one.query('DELETE FROM item WHERE id = 8');
  await one.query('REINDEX INDEX by_email');
  expect(await differences()).toEqual([]);
  await rowsAt(node, 1, `UPDATE ${stored} SET email = 'Again' WHERE id = 2`);
  await one.query('REINDEX SCHEMA public');
  expect(await differences()).toEqual([]);
});

test('indexes from the time of an earlier compute node work after REINDEX', async () => {
  const earlier = `INSERT INTO kluster_all_ddl_progress (cluster_id, comp_id, op_id, extension_version)
    SELECT cluster_id, 9, op_id, '1.3' FROM kluster_all_ddl_progress WHERE comp_id = 2`;
  await rowsAt(node, 'metadata', earlier);
  await createItems();
  expect(await warningsOf('CREATE INDEX by_tags ON item USING gin (tags)')).toEqual([
    'WARNING index "by_tags" makes no query faster yet',
  ]);
  await one.query('CREATE UNIQUE INDEX by_email ON item (lower(email)); REINDEX TABLE item');
  expect(await states(one)).toEqual(['by_email earlier', 'by_tags earlier']);
  expect(await storedColumns()).toEqual([]);

  await rowsAt(node, 'metadata', 'DELETE FROM kluster_all_ddl_progress WHERE comp_id = 9');
  await one.query('REINDEX TABLE item');
  const two = await other.session();
  expect(await states(two)).toEqual([]);
  await expectLookup(two, "lower(email) = 'user7'", [7]);
  await expectLookup(two, "tags @> '{t7}'", [7]);
  await expect(two.query("INSERT INTO item VALUES (0, 'USER7')")).rejects.toMatchObject({ code: '23505' });
});

test('a compute node with another version of ICU gives right answers, and REINDEX follows it', async () => {
  await createItems();
  await one.query('CREATE INDEX by_email ON item (email COLLATE "en-x-icu")');
  const two = await other.session();
  await two.query(`UPDATE pg_attribute SET attfdwoptions = ARRAY[replace(attfdwoptions[1], ';', '.1;')]
    WHERE attrelid = 'by_email'::regclass`);
  expect(await states(two)).toEqual(['by_email outdated']);
  await two.query("UPDATE item SET email = 'a' WHERE id = 7");
  const first = 'SELECT id FROM item ORDER BY email COLLATE "en-x-icu" LIMIT 2';
  expect([await column(one, first), await column(two, first)]).toEqual([
    [7, 1],
    [7, 1],
  ]);
  expect(await differences()).toEqual(['by_email 1 0 0']);
  await two.query('REINDEX INDEX CONCURRENTLY by_email');
  expect([await states(two), await differences()]).toEqual([[], []]);
  expect(await namedColumns(one)).toEqual(await storedColumns());
});

test('an index is outdated when its enumeration is numbered anew', async () => {
  await one.query("CREATE TYPE mood AS ENUM ('a', 'z')");
  await createItems("mood mood DEFAULT 'z', PRIMARY KEY (id)");
  await one.query("CREATE INDEX by_mood ON item (mood); ALTER TYPE mood ADD VALUE 'b0' BEFORE 'z'");
  expect(await states(one)).toEqual([]);
  await one.query(
    Array.from({ length: 25 }, (_, n) => `ALTER TYPE mood ADD VALUE 'b${String(n + 1)}' BEFORE 'z'`).join(
      ';',
    ),
  );
  const two = await other.session();
  expect(await states(two)).toEqual(['by_mood outdated']);
  expect(await column(two, "SELECT id FROM item WHERE mood > 'b25' AND id + 0 = 7")).toEqual([7]);
  await one.query('REINDEX TABLE item');
  expect([await states(two), await differences()]).toEqual([[], []]);
});

test('writers go on while CREATE INDEX CONCURRENTLY waits for a transaction, and their rows are in the index', async () => {
  await createItems();
  const [open, writer, builder] = [await other.session(), await other.session(), await node.session()];
  await open.query("BEGIN; UPDATE item SET email = 'open' WHERE id = 1");
  await builder.query('SET kluster.online_rewrites = off');
  const built = builder.query('CREATE INDEX CONCURRENTLY ON item (lower(email))');
  for (let id = 2; id < 20; id++)
    await writer.query(`UPDATE item SET email = 'w' WHERE id = ${String(id)}; SELECT pg_sleep(0.02)`);
  await open.query('COMMIT');
  await built;
  expect(await differences()).toEqual([]);
  await expectLookup(writer, "lower(email) = 'open'", [1]);
});

const untilWaiting = (statement: string): Promise<unknown> =>
  vi.waitUntil(async () => {
    const waiting = `SELECT 1 FROM pg_stat_activity WHERE query = $1 AND wait_event_type = 'Lock'`;
    return (await one.query(waiting, [statement])).rowCount === 1;
  }, patiently);

test('a new index waits for the writers of a referenced table only if the shard runs their actions', async () => {
  await one.query(`CREATE TABLE owner (id int PRIMARY KEY) WITH (shard = 1);
    INSERT INTO owner SELECT generate_series(1, 1203)`);
  onTestFinished(async () => {
    await one.query('DROP TABLE owner CASCADE');
  });
  await createItems('boss int REFERENCES owner ON DELETE SET NULL, PRIMARY KEY (id)');
  await one.query('ALTER TABLE item ADD FOREIGN KEY (id) REFERENCES owner ON UPDATE CASCADE');
  const [writer, builder] = [await node.session(), await node.session()];
  const [lockOwner, lockItem] = ['owner', 'item'].map((name) => `LOCK ${name} IN ROW EXCLUSIVE MODE`);

  // One action would move rows away from the filling, and the other would set a source.
  for (const definition of ['UNIQUE INDEX ON item (login)', 'INDEX ON item ((boss + 1))']) {
    await writer.query(`BEGIN; ${lockOwner}`);
    const built = builder.query(`CREATE ${definition}`);
    await untilWaiting(`CREATE ${definition}`);
    await writer.query('COMMIT');
    await built;
  }
  await writer.query(`BEGIN; ${lockOwner}`);
  await builder.query('CREATE INDEX ON item ((boss + 2))');
  await writer.query('COMMIT');

  // CONCURRENTLY holds neither table while it waits for the other.
  await builder.query('SET kluster.online_rewrites = off');
  for (const [first, second] of [
    [lockOwner, lockItem],
    [lockItem, lockOwner],
  ]) {
    await writer.query(`BEGIN; ${first}`);
    const concurrently = 'CREATE UNIQUE INDEX CONCURRENTLY ON item (lower(email))';
    const built = builder.query(concurrently);
    await untilWaiting(concurrently);
    await writer.query(`${second}; COMMIT`);
    await built;
  }
  expect(await differences()).toEqual([]);
});

test('an index of a partitioned table takes only equal ones of its partitions', async () => {
  await one.query(`CREATE COLLATION blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    CREATE TABLE tree (id int, name text, UNIQUE NULLS NOT DISTINCT (name, id)) PARTITION BY LIST (id);
    CREATE TABLE branch PARTITION OF tree DEFAULT PARTITION BY LIST (id);
    CREATE TABLE leaf PARTITION OF branch DEFAULT;
    CREATE UNIQUE INDEX ON branch (id, name); CREATE UNIQUE INDEX ON tree (id, name COLLATE blind);
    CREATE INDEX ON branch (lower(name)); CREATE INDEX ON tree (lower(name));
    CREATE TABLE fruit (id int, name text, FOREIGN KEY (name, id) REFERENCES tree (name, id))`);
  onTestFinished(async () => {
    await one.query('DROP TABLE fruit, tree; DROP COLLATION blind');
  });
  for (const session of [one, await other.session()]) {
    expect(await column(session, "SELECT 1 FROM pg_index WHERE indrelid = 'leaf'::regclass")).toHaveLength(4);
    await expect(session.query("INSERT INTO tree VALUES (1, 'a'), (1, 'A')")).rejects.toMatchObject({
      code: '23505',
    });
  }
});

test('an index that no shard can use gives a warning, and a hash index stays one', async () => {
  await createItems('place point, PRIMARY KEY (id)');
  expect(await warningsOf('CREATE INDEX near ON item USING gist (place)')).toEqual([
    'WARNING index "near" makes no query faster',
  ]);
  expect(await warningsOf('CREATE INDEX by_login ON item USING hash (login)')).toEqual([]);
  const two = await other.session();
  expect(await states(two)).toEqual(['near unusable']);
  expect(await column(two, "SELECT pg_get_indexdef('by_login'::regclass)")).toEqual([
    'CREATE INDEX by_login ON public.item USING hash (login)',
  ]);
  await expectLookup(two, "login = 'LOGIN7'", [7]);
});
