import type { Client } from 'pg';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { readIndexedTables } from '../../../src/base/engines/postgres/indexes.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import {
  openIntents,
  rowsAt,
  startSecondComputeNode,
  type SecondComputeNode,
} from '../../support/second-compute-node.ts';

/** Changes of a table that must not copy it, or must not stop its writers. */

let node: ComputeNode;
let other: SecondComputeNode;
let one: Client;

const rows = 2000;
const patiently = { timeout: 20_000 };

beforeAll(async () => {
  node = await startComputeNode(15_631, ['autovacuum=off']);
  one = await node.session();
  other = await startSecondComputeNode(node, 2, 15_632, ['autovacuum=off']);
  await one.query('CREATE TABLE kind (id int PRIMARY KEY) WITH (shard = 1); INSERT INTO kind VALUES (1)');
  const reported = `SELECT 1 FROM kluster_all_ddl_progress WHERE comp_id = 2 AND op_id > 0`;
  while ((await rowsAt(node, 'metadata', reported)).length === 0) await one.query('SELECT pg_sleep(0.05)');
});

async function createItems(): Promise<void> {
  await one.query(`CREATE TABLE item (id int PRIMARY KEY, n int NOT NULL, kind int, maker int, code varchar(20) UNIQUE,
      label varchar(20) NOT NULL, price numeric(6,2), body text NOT NULL) WITH (shard = 1);
    CREATE INDEX ON item (kind)`);
  await one.query(
    `INSERT INTO item SELECT id, id, 1, 1, id, id, 1, id FROM generate_series(1, ${String(rows)}) AS id`,
  );
  onTestFinished(async () => {
    await one.query('DROP TABLE item');
  });
}

/** InnoDB gives a table and its indexes new ids when it builds them. */
async function builtIndexes(): Promise<readonly string[]> {
  const found = await rowsAt(
    node,
    1,
    `SELECT INDEX_ID FROM information_schema.INNODB_INDEXES JOIN information_schema.INNODB_TABLES AS t USING (TABLE_ID)
      WHERE t.NAME LIKE '%/item%' ORDER BY 1`,
  );
  return found.map((row) => String(row['INDEX_ID']));
}

async function rowsRead(): Promise<number> {
  const [row] = await rowsAt(
    node,
    1,
    "SELECT VARIABLE_VALUE AS n FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Innodb_rows_read'",
  );
  return Number(row?.['n']);
}

const column = async (session: Client, statement: string): Promise<unknown[]> =>
  (await session.query({ text: statement, rowMode: 'array' })).rows.map((row: unknown[]) => row[0]);

/** How many statements the shard has been told to interrupt. */
async function interruptions(): Promise<number> {
  const [row] = await rowsAt(node, 1, "SHOW GLOBAL STATUS LIKE 'Com_kill'");
  return Number(row?.['Value']);
}

const instantChanges = [
  'ADD a int',
  "ADD flag boolean NOT NULL DEFAULT false, ADD seen timestamptz DEFAULT now(), ADD word varchar(9) DEFAULT $$it's$$",
  "ADD empty text NOT NULL DEFAULT ''",
  'RENAME a TO b',
  'ALTER b SET DEFAULT 1',
  'ALTER flag DROP DEFAULT, DROP flag, DROP empty, ADD flag int',
  'ALTER code TYPE varchar(40)',
  "ADD note text DEFAULT 'x', ADD extra jsonb NOT NULL DEFAULT '{}', ADD tags text[] DEFAULT '{a}'",
  'ALTER label TYPE varchar(100), ALTER price TYPE numeric(12,2), ALTER n DROP NOT NULL',
  'ALTER label TYPE text, DROP tags',
  'RENAME CONSTRAINT item_code_key TO one_code',
  'ADD CHECK (n < 0 OR id > 2000) NOT VALID',
  'ADD FOREIGN KEY (kind) REFERENCES kind NOT VALID',
  'ADD FOREIGN KEY (maker) REFERENCES kind NOT VALID',
  'ADD seller int REFERENCES kind ON DELETE CASCADE',
  'RENAME TO items',
];

test('what PostgreSQL does without reading the table reads no shard, nor does its rollback', async () => {
  await createItems();
  const [built, read] = [await builtIndexes(), await rowsRead()];
  const costly: string[] = [];
  for (const change of instantChanges)
    for (const end of ['ROLLBACK', 'COMMIT']) {
      await one.query(`BEGIN; ALTER TABLE item ${change}; ${end}`);
      if ((await builtIndexes()).join() !== built.join()) costly.push(`${change}; ${end}`);
    }
  await one.query('ALTER TABLE items RENAME TO item');
  expect(costly.slice(0, 1)).toEqual([]);
  // Some of the changes read up to kluster.small_table_rows, to learn whether the table is large.
  expect((await rowsRead()) - read).toBeLessThan(instantChanges.length * rows);
  const two = await other.session();
  await two.query("INSERT INTO item (id, n, label, body, kind, maker) VALUES (9001, 1, '', '', 1, 1)");
  for (const values of ['2, 1', '1, 2'])
    await expect(
      two.query(`INSERT INTO item (id, n, label, body, kind, maker) VALUES (9002, 1, '', '', ${values})`),
    ).rejects.toMatchObject({ code: '23503' });
  expect(await column(two, "SELECT count(*)::int FROM item WHERE word = 'it''s'")).toEqual([rows + 1]);
  await two.query("UPDATE item SET note = NULL, label = repeat('y', 200) WHERE id = 9001");
  expect(await column(one, "SELECT count(note) || ' ' || max(length(label)) FROM item")).toEqual([
    `${String(rows)} 200`,
  ]);
  expect(await openIntents(node)).toBe(0);
});

test.each([1, 4])('a new column with a foreign key gets its index later, in %i tables', async (parts) => {
  const place = parts === 1 ? 'shard = 1' : `distribute_by = id, partitions = ${String(parts)}`;
  await one.query(`CREATE TABLE items (id int PRIMARY KEY) WITH (${place});
    INSERT INTO items SELECT generate_series(1, ${String(rows)})`);
  onTestFinished(async () => {
    await one.query('DROP TABLE items');
  });
  const [built, two] = [await builtIndexes(), await other.session()];
  const awaiting = async (): Promise<number | undefined> => {
    const tables = await withPostgres(other.address, AbortSignal.timeout(patiently.timeout), (session) =>
      readIndexedTables(session, 'postgres'),
    );
    return tables?.filter(({ name, lacksStamps }) => lacksStamps && name.startsWith('items')).length;
  };
  await expect(one.query('ALTER TABLE items ADD a int DEFAULT 9 REFERENCES kind')).rejects.toMatchObject({
    code: '23503',
  });
  await one.query(
    'ALTER TABLE items ADD a int REFERENCES kind, ADD b int DEFAULT 1, ADD FOREIGN KEY (b) REFERENCES kind',
  );
  for (const violation of ['UPDATE items SET a = 9 WHERE id = 1', 'DELETE FROM kind'])
    await expect(two.query(violation)).rejects.toMatchObject({ code: '23503' });
  expect([await builtIndexes(), await awaiting()]).toEqual([built, parts]);
  await one.query('REINDEX (STAMPS) TABLE CONCURRENTLY items');
  expect([(await builtIndexes()).length, await awaiting()]).toEqual([
    built.length + 2 * Math.ceil(parts / 2),
    0,
  ]);
  await two.query('ALTER TABLE items DROP a, DROP b');
  expect(await builtIndexes()).toEqual(built);
});

test('a table has an attribute with the number of row versions that InnoDB has used up', async () => {
  await createItems();
  await one.query("ALTER TABLE item ADD a int, ADD note text DEFAULT 'x'");
  await one.query('BEGIN; ALTER TABLE item ADD b int; ROLLBACK');
  await one.query('ALTER TABLE item DROP a');
  const counts = `SELECT CAST(TOTAL_ROW_VERSIONS AS CHAR) AS used, SECONDARY_ENGINE_ATTRIBUTE ->> '$.row_versions' AS noted
    FROM information_schema.INNODB_TABLES, information_schema.TABLES_EXTENSIONS WHERE NAME LIKE '%/item' AND TABLE_NAME = 'item'`;
  expect(await rowsAt(node, 1, counts)).toEqual([{ used: '5', noted: '5' }]);
});

test('a constraint USING INDEX keeps the index of the shard', async () => {
  await createItems();
  await one.query('CREATE UNIQUE INDEX CONCURRENTLY by_n ON item (n)');
  const built = await builtIndexes();
  await one.query('ALTER TABLE item ADD CONSTRAINT one_n UNIQUE USING INDEX by_n');
  expect(await builtIndexes()).toEqual(built);
  await expect(one.query('UPDATE item SET n = 1')).rejects.toMatchObject({ constraint: 'one_n' });
});

test('an index takes the place of the equal one of a foreign key, and gives it back', async () => {
  await createItems();
  await one.query('ALTER TABLE item ADD FOREIGN KEY (maker) REFERENCES kind');
  const built = await builtIndexes();
  for (const change of ['CREATE INDEX by_maker ON item (maker)', 'DROP INDEX by_maker'])
    for (const end of ['ROLLBACK', 'COMMIT']) await one.query(`BEGIN; ${change}; ${end}`);
  expect(await builtIndexes()).toEqual(built);
});

test('writers go on while an index waits for a running transaction', async () => {
  await createItems();
  const [running, writers] = [await other.session(), [await node.session(), await other.session()]];
  await running.query('BEGIN; UPDATE item SET n = 0 WHERE id = 1');
  const before = await interruptions();
  const created = one.query('CREATE INDEX CONCURRENTLY by_n ON item (n)');
  await expect.poll(interruptions, patiently).toBeGreaterThan(before);
  for (const writer of writers) await writer.query('UPDATE item SET n = n + 1 WHERE id = 2');
  await running.query('COMMIT');
  await created;
  expect(await column(running, "SELECT count(*)::int FROM pg_indexes WHERE indexname = 'by_n'")).toEqual([1]);
});

test('writers go on while DROP INDEX CONCURRENTLY waits for a running transaction', async () => {
  await createItems();
  const [running, writers] = [await node.session(), [await node.session(), await other.session()]];
  await running.query('BEGIN; UPDATE item SET n = 0 WHERE id = 1');
  const dropped = one.query('DROP INDEX CONCURRENTLY item_kind_idx');
  const waits = 'SELECT count(*)::int FROM pg_locks WHERE NOT granted';
  await expect.poll(() => column(running, waits), { ...patiently, interval: 10 }).toEqual([1]);
  for (const writer of writers) await writer.query('UPDATE item SET n = n + 1 WHERE id = 2');
  await running.query('COMMIT');
  await dropped;
  expect(await builtIndexes()).toHaveLength(3);
});

test('a dump with foreign tables has no layers', async () => {
  await createItems();
  await one.query("ALTER TABLE item ADD note text DEFAULT 'x'");
  const options = `SELECT ARRAY(SELECT option_name FROM pg_options_to_table(attfdwoptions))::text
    FROM pg_attribute WHERE attrelid = 'item'::regclass AND attname = 'note'`;
  const session = await other.session();
  expect(await column(session, options)).toEqual(['{layered}']);
  await session.query("SET application_name = 'pg_dump'");
  expect(await column(session, options)).toEqual(['{}']);
});

test.each([
  { how: 'lock_timeout', code: '55P03' },
  { how: 'statement_timeout', code: '57014' },
])('$how ends an index that waits, and leaves nothing behind', async ({ how, code }) => {
  await createItems();
  const [running, session] = [await other.session(), await node.session()];
  const built = await builtIndexes();
  await running.query('BEGIN; UPDATE item SET n = 0 WHERE id = 1');
  await session.query(`SET ${how} = 500`);
  await expect(session.query('CREATE INDEX CONCURRENTLY ON item (n)')).rejects.toMatchObject({ code });
  await running.query('COMMIT');
  // The error comes before the rollback.
  await session.query('');
  expect(await builtIndexes()).toEqual(built);
  expect(await openIntents(node)).toBe(0);
});

test('VALIDATE CONSTRAINT does not wait for writers, and they do not wait for it', async () => {
  await createItems();
  await one.query(`ALTER TABLE item ADD CONSTRAINT counted CHECK (n > 0) NOT VALID,
    ADD CONSTRAINT known FOREIGN KEY (kind) REFERENCES kind NOT VALID`);
  const [running, writer] = [await other.session(), await node.session()];
  await running.query('BEGIN; UPDATE item SET n = 5 WHERE id = 1');
  await one.query('BEGIN; ALTER TABLE item VALIDATE CONSTRAINT counted, VALIDATE CONSTRAINT known');
  await writer.query('UPDATE item SET n = 5 WHERE id = 2');
  await running.query('INSERT INTO kind VALUES (2); UPDATE item SET kind = 2 WHERE id = 3');
  await one.query('COMMIT');
  await running.query('ROLLBACK');
  const validated = "SELECT bool_and(convalidated) FROM pg_constraint WHERE conrelid = 'item'::regclass";
  expect(await column(running, validated)).toEqual([true]);
});

test('an index shows its progress, and is built again when its shard ends the session', async () => {
  await createItems();
  const running = await other.session();
  await running.query('BEGIN; UPDATE item SET n = 0 WHERE id = 1');
  const created = one.query('CREATE INDEX CONCURRENTLY by_n ON item (n)');
  const waiting = "SELECT ID FROM information_schema.PROCESSLIST WHERE INFO LIKE 'ALTER TABLE%'";
  await expect
    .poll(async () => {
      const found = await rowsAt(node, 1, waiting);
      for (const { ID: id } of found) await rowsAt(node, 1, `KILL ${String(id)}`);
      return found.length;
    }, patiently)
    .toBe(1);
  await expect
    .poll(() => column(running, 'SELECT phase FROM kluster.table_changes'), patiently)
    .toEqual(['building an index']);
  await running.query('COMMIT');
  await created;
  expect(
    await rowsAt(node, 1, "SELECT 1 FROM information_schema.STATISTICS WHERE INDEX_NAME = 'by_n'"),
  ).toHaveLength(1);
});

test('a table keeps the triggers that it has in MySQL', async () => {
  await createItems();
  await one.query('SELECT kluster.define_on_shard(1, $1)', [
    'CREATE TRIGGER `postgres_$$_public`.own BEFORE INSERT ON `postgres_$$_public`.item FOR EACH ROW SET NEW.n = 77',
  ]);
  await expect(one.query('ALTER TABLE item ALTER id TYPE text')).rejects.toThrow('has triggers in MySQL');
  await one.query('TRUNCATE item');
  expect(
    await rowsAt(node, 1, "SELECT 1 FROM information_schema.TRIGGERS WHERE TRIGGER_NAME = 'own'"),
  ).toHaveLength(1);
});

test('dropped columns leave room for new ones', async () => {
  const each = (text: (name: string) => string): string =>
    Array.from({ length: 600 }, (_, at) => text(`c${String(at)}`)).join(', ');
  await one.query(`CREATE TABLE wide (id int PRIMARY KEY, ${each((c) => `${c} boolean`)}) WITH (shard = 2)`);
  await one.query('INSERT INTO wide VALUES (1)');
  await one.query(`ALTER TABLE wide ${each((c) => `DROP ${c}`)}`);
  await one.query(`ALTER TABLE wide ${each((c) => `ADD ${c} boolean`)}`);
  expect(await column(one, 'SELECT id FROM wide WHERE c1 IS NULL')).toEqual([1]);
  await one.query('DROP TABLE wide');
});
