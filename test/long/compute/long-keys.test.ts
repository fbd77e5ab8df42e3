import { beforeAll, expect, test, vi } from 'vitest';
import { besideEarlierNode } from '../../support/earlier-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';
import { startServerPair, type ServerPair } from '../../support/server-pair.ts';
import { shardWork } from '../../support/shard-work.ts';
import { longKeyAreas, longWords } from '../../support/sql/long-key-areas.ts';
import { outcomeOf } from '../../support/two-servers.ts';

/** Keys with values that are too long for an index of MySQL. */

let pair: ServerPair;
let other: SecondComputeNode;

beforeAll(async () => {
  pair = await startServerPair(15_961);
  other = await startSecondComputeNode(pair.node, 2, 15_963);
  await pair.run(longWords);
  await pair.compute.query('CREATE TABLE first (id int)');
  const reported = 'SELECT 1 FROM kluster_all_ddl_progress WHERE comp_id = 2 AND op_id > 0';
  await vi.waitUntil(async () => (await rowsAt(pair.node, 'metadata', reported)).length > 0, 30_000);
}, 180_000);

test.each(Object.entries(longKeyAreas))('%s', { timeout: 120_000 }, async (_area, statements) => {
  const differences: string[] = [];
  for (const text of statements) {
    const statement = { text: text.replace(/^--\w+ /u, ''), ordered: text.startsWith('--sorted') };
    const there = await outcomeOf(pair.compute, statement);
    const found = await pair.compareWith(there, statement);
    if (found !== undefined) differences.push(found.replace(/(.)\1{20,}/gu, '$1…'));
    else if ((there.error !== undefined) !== text.startsWith('--fails'))
      differences.push(`${text}\n  both: ${there.message ?? 'no error'}`);
  }
  expect(differences.join('\n')).toBe('');
});

test('the shard reads only the wanted rows', async () => {
  const sql = pair.compute;
  await sql.query(`CREATE TABLE account (id text PRIMARY KEY, n int) WITH (shard = 1);
    CREATE TABLE member (account text, team text, PRIMARY KEY (account, team)) WITH (shard = 1);
    INSERT INTO account SELECT 'k' || n || repeat('x', CASE WHEN n % 100 = 0 THEN 900 ELSE 1 END), n FROM generate_series(1000, 3999) AS n;
    INSERT INTO member SELECT id, 't' FROM account; ANALYZE account, member`);
  await rowsAt(pair.node, 1, 'ANALYZE TABLE `postgres_$$_public`.account, `postgres_$$_public`.member');
  const long = "'k2000' || repeat('x', 900)";
  for (const [query, rows, most] of [
    [`SELECT n FROM account WHERE id = ${long}`, 1, 2],
    [`SELECT n FROM account WHERE id IN ('k1001x', ${long})`, 2, 5],
    [`SELECT n FROM account WHERE id BETWEEN ${long} AND (SELECT 'k2002x')`, 3, 10],
    [`SELECT n FROM account WHERE id > 'k1998x' AND id <= ${long}`, 2, 10],
    [`SELECT n FROM account WHERE id LIKE 'k200%xx'`, 1, 15],
    ["SELECT n FROM account WHERE id > 'k1001' ORDER BY id LIMIT 10", 10, 15],
    ['SELECT n FROM account ORDER BY id LIMIT 10', 10, 150],
    ["SELECT n FROM account WHERE id > 'k1001' ORDER BY id LIMIT (SELECT 10)", 10, 500],
    ['SELECT max(id) FROM account', 1, 150],
    [`SELECT n FROM account JOIN member ON account = id WHERE account LIKE 'k200%'`, 10, 40],
    [`SELECT team FROM account JOIN member ON account = id WHERE id LIKE 'k200%'`, 10, 40],
  ] as const) {
    const { rowsRead } = await shardWork(sql, async () => {
      expect((await sql.query(query)).rowCount, query).toBe(rows);
    });
    expect.soft(rowsRead, query).toBeLessThanOrEqual(most);
  }
});

test('a page is exact in a run of rows that is longer than the first statements for it', async () => {
  await pair.run(`CREATE TABLE alike (v text PRIMARY KEY, n int);
    INSERT INTO alike SELECT repeat('x', 800) || n, n FROM generate_series(1, 400) AS n; SET work_mem = '64kB'`);
  for (const end of ['LIMIT 5', 'DESC LIMIT 5 OFFSET 150', '', 'LIMIT 150 FOR UPDATE'])
    expect(
      await pair.compare({ text: `SELECT n FROM alike ORDER BY v ${end}`, ordered: true }),
    ).toBeUndefined();
  await pair.run('RESET work_mem');
});

test('a foreign key stays on the shard unless it has long values, and other compute nodes agree', async () => {
  await pair.compute
    .query(`CREATE TABLE post (id text PRIMARY KEY) WITH (shard = 1); INSERT INTO post VALUES ('p');
    CREATE TABLE label (id text PRIMARY KEY) WITH (shard = 1); INSERT INTO label VALUES (repeat('l', 500));
    CREATE TABLE labelled (post text REFERENCES post, label text REFERENCES label, PRIMARY KEY (post, label)) WITH (shard = 1)`);
  const linked = `SELECT REFERENCED_TABLE_NAME AS name FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE TABLE_NAME = 'labelled'`;
  expect(await rowsAt(pair.node, 1, linked)).toEqual([{ name: 'post' }]);
  const sql = await other.session();
  await sql.query(
    `INSERT INTO post VALUES (repeat('p', 500)); INSERT INTO labelled VALUES (repeat('p', 500), repeat('l', 500))`,
  );
  await expect(sql.query('DELETE FROM label')).rejects.toMatchObject({ code: '23503' });
  const found = "SELECT length(label) FROM labelled JOIN post ON id = post WHERE id = repeat('p', 500)";
  expect((await pair.compute.query(found)).rows).toEqual([{ length: 500 }]);
});

test('a long value that another program has overwritten is gone', async () => {
  await pair.compute.query(
    `CREATE TABLE shared (v text UNIQUE) WITH (shard = 1); INSERT INTO shared VALUES (repeat('x', 900))`,
  );
  await rowsAt(pair.node, 1, "UPDATE `postgres_$$_public`.shared SET v = 'new'");
  expect((await pair.compute.query('SELECT * FROM shared')).rows).toEqual([{ v: 'new' }]);
});

test('dumps do not show how long values are stored', async () => {
  const sql = await pair.node.session();
  await sql.query("CREATE TABLE dumped (v text PRIMARY KEY); SET application_name = 'pg_dump'");
  const options = "SELECT attfdwoptions FROM pg_attribute WHERE attrelid = 'dumped'::regclass AND attnum = 1";
  expect((await sql.query(options)).rows).toEqual([{ attfdwoptions: [] }]);
});

test('keys from the time of an earlier compute node accept long values after REINDEX', async () => {
  const sql = await pair.node.session();
  await sql.query('SET kluster.ddl_follow_timeout = 0');
  await besideEarlierNode(pair.node, () =>
    sql.query(`CREATE TABLE author (id text PRIMARY KEY) WITH (shard = 1);
    CREATE TABLE book (id int PRIMARY KEY, author text REFERENCES author) WITH (shard = 1);
    CREATE TABLE fan (author text REFERENCES author, name text, PRIMARY KEY (author, name)) WITH (shard = 1);
    INSERT INTO author VALUES (repeat('a', 768))`),
  );
  const long = "INSERT INTO author VALUES (repeat('a', 769))";
  await expect(sql.query(long)).rejects.toMatchObject({ code: '54000' });
  const waiting = async (): Promise<unknown> =>
    (
      await sql.query(
        "SELECT DISTINCT table_name::text AS name FROM kluster.index_states WHERE state = 'earlier' ORDER BY 1",
      )
    ).rows;
  expect(await waiting()).toEqual([{ name: 'author' }, { name: 'book' }, { name: 'fan' }]);

  await sql.query('RESET kluster.ddl_follow_timeout; SET kluster.small_table_rows = 0');
  for (const table of ['author', 'book', 'fan']) await sql.query(`REINDEX TABLE CONCURRENTLY ${table}`);
  expect(await waiting()).toEqual([]);
  const second = await other.session();
  await second.query(`${long}; INSERT INTO book SELECT length(id), id FROM author`);
  expect((await sql.query("SELECT id FROM book WHERE author = repeat('a', 768)")).rows).toEqual([
    { id: 768 },
  ]);

  // Its foreign key has to leave the shard for this.
  const fans = "INSERT INTO fan SELECT id, 'name' FROM author";
  await expect(sql.query(fans)).rejects.toMatchObject({ code: '54000' });
  await sql.query('REINDEX TABLE fan');
  expect((await second.query(fans)).rowCount).toBe(2);
});
