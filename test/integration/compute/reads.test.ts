import type { Client } from 'pg';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { MysqlSession, openMysql } from '../../../src/engines/mysql/session/connection.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt } from '../../support/second-compute-node.ts';

let node: ComputeNode;

beforeAll(async () => {
  node = await startComputeNode(25_561, ['autovacuum=off']);
}, 180_000);

/** Lets reads of a table wait until the returned function is called. */
async function delay(shard: number, table: string): Promise<() => Promise<void>> {
  const server = node.shards[shard - 1];
  if (server === undefined) throw new Error(`there is no shard ${String(shard)}`);
  const address = server.options('mysql');
  const link = await openMysql(address, AbortSignal.timeout(60_000));
  onTestFinished(link.cut);
  const session = new MysqlSession(address, AbortSignal.timeout(60_000), link);
  await session.query(`LOCK TABLES \`postgres_$$_public\`.\`${table}\` WRITE`);
  return async () => {
    await session.query('UNLOCK TABLES');
  };
}

// Partitions on several shards are read at the same time, while functions in the statement read them too. In this
// order: a function reads a partition whose own answer is late, and the session has already been woken by then.
test('a row is returned when its function has read the answer of another partition', async () => {
  const session = await node.session();
  await session.query(`CREATE TABLE parts (id int) PARTITION BY LIST (id);
    CREATE TABLE part1 PARTITION OF parts FOR VALUES IN (1) WITH (shard = 1);
    CREATE TABLE part2 PARTITION OF parts FOR VALUES IN (2) WITH (shard = 1);
    CREATE TABLE part3 PARTITION OF parts FOR VALUES IN (3) WITH (shard = 2);
    CREATE TABLE other (id int) WITH (shard = 2);
    INSERT INTO parts VALUES (1), (2), (3);
    CREATE FUNCTION reads_first_shard(id int) RETURNS boolean LANGUAGE plpgsql AS $body$
      BEGIN
        IF id = 3 THEN PERFORM * FROM part1; END IF;
        RETURN true;
      END $body$`);
  await session.query('SELECT * FROM parts; BEGIN');
  const answerThird = await delay(2, 'part3');
  await session.query('DECLARE c CURSOR FOR SELECT id FROM parts WHERE reads_first_shard(id)');
  const next = async () => (await session.query('FETCH 1 FROM c')).rows as unknown;
  expect(await next()).toEqual([{ id: 1 }]);
  await answerThird();
  await session.query('SELECT * FROM other');
  const answerSecond = await delay(1, 'part2');
  const row = next();
  await new Promise((done) => setTimeout(done, 1500));
  await answerSecond();
  // Another timer wakes the session after ten seconds.
  const late = new Promise((done) => setTimeout(() => done('the session waits for nothing'), 8000));
  expect(await Promise.race([row, late])).toEqual([{ id: 3 }]);
  expect(await next()).toEqual([{ id: 2 }]);
  expect(await next()).toEqual([]);
}, 20_000);

describe('reports over partitions', () => {
  beforeAll(async () => {
    const session = await node.session();
    await session.query(`CREATE TABLE sale (day int, shop int, amount numeric(8, 2)) PARTITION BY RANGE (day);
      CREATE TABLE sale_1 PARTITION OF sale FOR VALUES FROM (0) TO (100) WITH (shard = 1);
      CREATE TABLE sale_2 PARTITION OF sale FOR VALUES FROM (100) TO (200) WITH (shard = 2);
      INSERT INTO sale SELECT i % 200, i % 3, 1.5 FROM generate_series(1, 6000) i`);
    await session.query('ANALYZE sale');
  });

  /** The lines of the plan that contain the text. */
  async function planLines(query: string, text: string): Promise<readonly string[]> {
    const session = await node.session();
    const { rows } = await session.query<[string]>({ text: `EXPLAIN ${query}`, rowMode: 'array' });
    return rows.flat().filter((line) => line.includes(text));
  }

  test.for([
    ['SELECT shop, avg(amount) FROM sale GROUP BY shop', 'GROUP BY r', 2],
    ['SELECT day, sum(amount) FROM sale GROUP BY day', 'GROUP BY r', 2],
    ['SELECT count(*) FROM sale', 'COUNT(*)', 2],
    ['SELECT * FROM sale ORDER BY amount LIMIT 5 OFFSET 2', 'LIMIT 7', 2],
    ['SELECT DISTINCT shop FROM sale_1', 'GROUP BY r', 1],
  ] as const)('are computed by the shards: %s', async ([query, sent, times]) => {
    expect(await planLines(query, sent)).toHaveLength(times);
  });

  test('still leave out partitions because of a value that is known only at the start', async () => {
    const query = "SELECT sum(amount) FROM sale WHERE day < length(current_setting('TimeZone'))";
    expect(await planLines(query, 'Remote SQL')).toEqual([expect.stringContaining('sale_1')]);
  });
});

describe('reads by key, which the shard keeps prepared', () => {
  const first = { id: 1, note: 'ä'.repeat(400), price: '1.50', large: '-9007199254740993' };

  async function tableIn(session: Client): Promise<void> {
    await session.query(`DROP TABLE IF EXISTS keyed;
      CREATE TABLE keyed (id int PRIMARY KEY, note text, large bigint, price numeric(8, 2)) WITH (shard = 1);
      INSERT INTO keyed VALUES (1, repeat('ä', 400), -9007199254740993, 1.50), (-2, '', NULL, NULL);
      SET plan_cache_mode = force_generic_plan`);
  }

  const reader =
    (session: Client, name = 'read') =>
    async (id: number | null): Promise<readonly Record<string, unknown>[]> =>
      (await session.query({ name, text: 'SELECT * FROM keyed WHERE id = $1', values: [id] })).rows;

  async function repeat(work: () => Promise<void>): Promise<void> {
    for (let round = 0; round < 8; round += 1) await work();
  }

  async function executions(): Promise<number> {
    const [row] = await rowsAt(node, 1, "SHOW GLOBAL STATUS LIKE 'Com_stmt_execute'");
    return Number(row?.['Value']);
  }

  test('return the same rows, also after the table was changed', async () => {
    const session = await node.session();
    await tableIn(session);
    const read = reader(session);
    const before = await executions();
    await repeat(async () => {
      expect(await read(1)).toEqual([first]);
      expect(await read(-2)).toEqual([{ id: -2, note: '', price: null, large: null }]);
      expect([await read(3), await read(null)]).toEqual([[], []]);
    });
    expect(await executions()).toBeGreaterThan(before + 15);
    // For the shard it is the same statement, with another type of a column.
    await session.query('ALTER TABLE keyed DROP price');
    await session.query('ALTER TABLE keyed ADD price double precision DEFAULT 1.5');
    const again = reader(session, 'again');
    await repeat(async () => {
      expect(await again(1)).toEqual([{ ...first, price: 1.5 }]);
    });
  });

  test('see the changes of their transaction, and can time out after a savepoint', async () => {
    const session = await node.session();
    await tableIn(session);
    const read = reader(session);
    await repeat(async () => {
      expect(await read(1)).toEqual([first]);
    });
    await session.query("BEGIN; UPDATE keyed SET note = 'new' WHERE id = 1");
    expect(await read(1)).toMatchObject([{ note: 'new' }]);
    await session.query("SAVEPOINT s; UPDATE keyed SET note = 'newer' WHERE id = 1");
    expect(await read(1)).toMatchObject([{ note: 'newer' }]);
    await session.query('ROLLBACK TO s');
    expect(await read(1)).toMatchObject([{ note: 'new' }]);
    await session.query('COMMIT');
    await session.query('CREATE TABLE kept (id int) WITH (shard = 1)');
    await session.query('BEGIN; INSERT INTO kept VALUES (1); SAVEPOINT s; SELECT * FROM kept');
    const answer = await delay(1, 'keyed');
    await session.query("SET LOCAL statement_timeout = '300ms'");
    await expect(read(1)).rejects.toMatchObject({ code: '57014' });
    await answer();
    await session.query('ROLLBACK TO s');
    expect(await read(1)).toMatchObject([{ note: 'new' }]);
    await session.query('COMMIT');
    expect((await session.query('SELECT * FROM kept')).rows).toEqual([{ id: 1 }]);
  });

  test('continue when the shard has closed their connection', async () => {
    const session = await node.session();
    await tableIn(session);
    const read = reader(session);
    const readOften = () =>
      repeat(async () => {
        expect(await read(1)).toEqual([first]);
      });
    await readOften();
    const open =
      "SELECT ID AS id FROM information_schema.PROCESSLIST WHERE USER = 'compute' AND ID <> CONNECTION_ID()";
    for (const { id } of await rowsAt(node, 1, open)) await rowsAt(node, 1, `KILL ${String(id)}`);
    await readOften();
  });
});

// A race: the answer must arrive before the compute node begins to wait for it. This happens about once in 500 attempts.
test(
  'an UPDATE with several parallel scans does not wait for an answer that has arrived',
  { timeout: 120_000 },
  async () => {
    const sql = await node.session();
    await sql.query(`CREATE TABLE chosen (a int) WITH (shard = 1); INSERT INTO chosen VALUES (0), (1);
    CREATE TABLE changed (a int, b text) PARTITION BY LIST (a);
    CREATE TABLE changed_1 PARTITION OF changed FOR VALUES IN (1) WITH (shard = 2);
    CREATE TABLE changed_2 PARTITION OF changed FOR VALUES IN (2) WITH (shard = 2);
    CREATE TABLE changed_3 PARTITION OF changed FOR VALUES IN (3) WITH (shard = 1);
    INSERT INTO changed VALUES (1), (2), (3); SET statement_timeout = '30s'`);
    const update = `UPDATE changed SET b = 'b' FROM (SELECT a FROM chosen UNION ALL SELECT a + 1 FROM chosen) AS twice (a)
    WHERE changed.a = twice.a`;
    for (let attempt = 0; attempt < 500; attempt += 1) expect((await sql.query(update)).rowCount).toBe(2);
    await sql.query('DROP TABLE chosen, changed');
  },
);

test('white space that does not fit into a key is not cut', async () => {
  const sql = await node.session();
  await sql.query(`CREATE TABLE link (id int PRIMARY KEY, url text UNIQUE, other text, price numeric(5,1));
    INSERT INTO link VALUES (1, 'fits  ', repeat('x', 768) || ' ', 1)`);
  for (const statement of [
    "INSERT INTO link VALUES (3, 'b'), (4, repeat('x', 768) || chr(10))",
    "INSERT INTO link VALUES (1, repeat('x', 768) || ' ') ON CONFLICT (id) DO UPDATE SET url = excluded.url",
    "INSERT INTO link VALUES (2, repeat('x', 768) || ' ') ON CONFLICT DO NOTHING",
    "UPDATE link SET url = repeat('x', 768) || ' '",
    'UPDATE link SET url = other',
  ]) {
    await sql.query(`BEGIN; ${statement}`);
    expect((await sql.query('SELECT max(length(url)) FROM link')).rows, statement).toEqual([{ max: 769 }]);
    await sql.query('ROLLBACK');
  }
  await sql.query('UPDATE link SET price = price + 0.26');
  expect((await sql.query('SELECT url || price AS found FROM link')).rows).toEqual([{ found: 'fits  1.3' }]);
  await sql.query('DROP TABLE link');
});
