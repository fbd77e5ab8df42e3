import type { Client } from 'pg';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { MysqlSession, openMysql } from '../../../src/base/engines/mysql/session/connection.ts';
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

test('all shards get their statement before one has answered', async () => {
  const [session, observer] = [await node.session(), await node.session()];
  await session.query(`CREATE TABLE halves (id int PRIMARY KEY, n int) PARTITION BY LIST (id);
    CREATE TABLE half1 PARTITION OF halves FOR VALUES IN (1, 3) WITH (shard = 1);
    CREATE TABLE half2 PARTITION OF halves FOR VALUES IN (2, 4) WITH (shard = 2);
    INSERT INTO halves SELECT n, n FROM generate_series(1, 4) n; ANALYZE halves; SET enable_sort = off`);
  const waiting = `SELECT FROM generate_series(1, 2) shard, kluster.query_on_shard(shard,
    $$SELECT 1 FROM information_schema.processlist WHERE state = 'Waiting for table metadata lock'$$)`;
  for (const text of [
    'SELECT id FROM halves ORDER BY id LIMIT 2',
    'SELECT a.id FROM halves a JOIN halves b USING (id) WHERE b.n < 3 GROUP BY 1 ORDER BY 1',
  ]) {
    await session.query(text);
    const answers = [await delay(1, 'half1'), await delay(2, 'half2')];
    const result = session.query(text);
    await expect.poll(async () => (await observer.query(waiting)).rowCount, { timeout: 20_000 }).toBe(2);
    for (const answer of answers) await answer();
    expect((await result).rows).toEqual([{ id: 1 }, { id: 2 }]);
  }
});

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
    CREATE FUNCTION reads_first_shard(id int) RETURNS boolean STABLE LANGUAGE plpgsql AS $body$
      BEGIN
        IF id = 3 THEN PERFORM * FROM part1; END IF;
        RETURN true;
      END $body$`);
  // Small partitions would share their requests.
  await session.query('SET kluster.batch_size = 1; SELECT * FROM parts; BEGIN');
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
});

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

describe('statements that the shard keeps prepared', () => {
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

  async function executions(session: Client): Promise<number> {
    const { rows } = await session.query<{ value: string }>(
      'SELECT fields[2] AS value FROM kluster.query_on_shard(1, $1) AS fields',
      ["SHOW SESSION STATUS LIKE 'Com_stmt_execute'"],
    );
    return Number(rows[0]?.value);
  }

  test('return the same rows, also after the table was changed', async () => {
    const session = await node.session();
    await tableIn(session);
    const read = reader(session);
    const before = await executions(session);
    await repeat(async () => {
      expect(await read(1)).toEqual([first]);
      expect(await read(-2)).toEqual([{ id: -2, note: '', price: null, large: null }]);
      expect([await read(3), await read(null)]).toEqual([[], []]);
    });
    expect(await executions(session)).toBeGreaterThan(before + 15);
    // For the shard it is the same statement, with another type of a column.
    await session.query('ALTER TABLE keyed DROP price');
    await session.query('ALTER TABLE keyed ADD price double precision DEFAULT 1.5');
    const again = reader(session, 'again');
    await repeat(async () => {
      expect(await again(1)).toEqual([{ ...first, price: 1.5 }]);
    });
  });

  test('store, compare and refuse values as their text does', async () => {
    const samples = {
      int: ['0', '-2147483648', '2147483647'],
      bigint: ['-9223372036854775808', '9223372036854775807', '1'],
      'numeric(30, 10)': ['1', '-0.0000000001', '99999999999999999999.9999999999'],
      'double precision': ['0.1', '-1e300', '5'],
      boolean: ['true', 'false', 'true'],
      text: ['', "it's ? `a` \\ ; /* ", '😀'.repeat(300)],
      'char(4)': ['a', 'A ', ''],
      bytea: ['\\x', '\\x00ff27', '\\xc328'],
      uuid: ['00000000-0000-0000-0000-000000000000', 'ffffffff-2727-0000-0000-0000000000a0', null],
      date: ['0001-01-01', '9999-12-31', '2024-02-29'],
      'timestamp(3)': ['2024-01-01 00:00:00', '0001-01-01 00:00:00.001', '2024-01-01 23:59:59.9994'],
      timestamptz: ['-infinity', 'infinity', '2024-03-31 01:30:00.000001+02'],
      time: ['24:00:00', '00:00:00', '01:02:03.000004'],
      'text[]': ['{}', '{"a\'b",NULL}', '{{1},{2}}'],
      jsonb: ['null', '"1"', '{"a": 1.0}'],
    };
    const session = await node.session();
    const columns = Object.keys(samples).map((type, index) => `c${String(index)} ${type}`);
    await session.query(`CREATE TABLE typed (id int PRIMARY KEY, ${columns.join(', ')}) WITH (shard = 1)`);
    const answersWith = async (threshold: number): Promise<unknown[]> => {
      const answers: unknown[] = [];
      const ask = async (text: string, ...values: unknown[]): Promise<void> => {
        const answer = await session.query({ text, values, types: { getTypeParser: () => String } });
        answers.push([text, values, answer.rowCount, answer.rows]);
      };
      const refuse = async (sql: string): Promise<void> => {
        // The read makes the savepoint on the shard, so that the statement is sent alone.
        await session.query('SAVEPOINT s; SELECT 1 FROM typed WHERE id = 0');
        await session.query(sql).catch((error: unknown) => answers.push(String(error)));
        await session.query('ROLLBACK TO s');
      };
      await session.query(
        `BEGIN; SET LOCAL kluster.prepare_threshold = ${String(threshold)}; INSERT INTO typed VALUES (0)`,
      );
      for (const [index, values] of Object.values(samples).entries()) {
        const column = `c${String(index)}`;
        for (const [row, value] of [...values, null].entries()) {
          const id = index * 10 + row + 1;
          await ask(`INSERT INTO typed (id, ${column}) VALUES ($1, $2)`, id, value);
          await ask(`UPDATE typed SET ${column} = $2 WHERE id = $1`, 0, value);
          await ask(`SELECT id, ${column} FROM typed WHERE ${column} = $1 AND id >= 0 FOR UPDATE`, value);
          await ask(`SELECT ${column} FROM typed WHERE id IN ($1, $2)`, 0, id);
        }
      }
      for (const summand of ['1', '0.00000000005', '-7.5'])
        await ask('UPDATE typed SET c2 = c2 + $1 WHERE id = 21', summand);
      await ask('SELECT c2 FROM typed WHERE id = 21');
      await refuse('INSERT INTO typed VALUES (1)');
      await refuse('UPDATE typed SET c0 = c0 + 1 WHERE id = 3');
      await refuse('UPDATE typed SET c2 = c2 + 0.5 WHERE id = 23');
      await ask('DELETE FROM typed WHERE id > $1', 100);
      await session.query('ROLLBACK');
      return answers;
    };
    const before = await executions(session);
    const asText = await answersWith(0);
    expect(await executions(session)).toBe(before);
    expect(asText.filter((answer) => typeof answer === 'string')).toHaveLength(3);
    expect(await answersWith(1)).toEqual(asText);
    expect(await executions(session)).toBeGreaterThan(before + 180);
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

  test('can time out while the shard prepares them', async () => {
    const session = await node.session();
    await tableIn(session);
    await session.query('CREATE TABLE begun (id int) WITH (shard = 1)');
    await session.query('BEGIN; INSERT INTO begun VALUES (1); SAVEPOINT s; SELECT * FROM begun');
    const answer = await delay(1, 'keyed');
    await session.query("SET LOCAL kluster.prepare_threshold = 1; SET LOCAL statement_timeout = '300ms'");
    const change = "UPDATE keyed SET note = 'new' WHERE id = 1";
    await expect(session.query(change)).rejects.toMatchObject({ code: '57014' });
    await answer();
    await session.query('ROLLBACK TO s; SET LOCAL kluster.prepare_threshold = 1');
    expect(await reader(session)(1)).toEqual([first]);
    expect(await session.query(change)).toMatchObject({ rowCount: 1 });
    await session.query('COMMIT');
    expect((await session.query('SELECT * FROM begun')).rows).toEqual([{ id: 1 }]);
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

test('a literal in a derived table keeps its line break', async () => {
  const query = "SELECT size FROM (SELECT LENGTH('a\nb') AS size) AS derived WHERE size = 3";
  const session = await node.session();
  const { rows } = await session.query('SELECT fields FROM kluster.query_on_shard(1, $1) AS fields', [query]);
  expect(rows).toEqual([{ fields: ['3'] }]);
});

test.for([
  ['INVOKER', 'session_user'],
  ['DEFINER', 'session_user'],
  ['INVOKER', 'getpgusername()'],
])('early rows are not for another session user (SECURITY %s, %s)', async ([security, user]) => {
  const session = await node.session();
  await session.query(`CREATE TABLE IF NOT EXISTS greeted (id int PRIMARY KEY); TRUNCATE greeted;
    INSERT INTO greeted VALUES (1), (2), (3);
    CREATE OR REPLACE FUNCTION greeting(id int) RETURNS text STABLE SECURITY ${String(security)} LANGUAGE plpgsql AS
      $$ BEGIN RETURN ${String(user)}; END $$`);
  await session.query('BEGIN; DECLARE c NO SCROLL CURSOR FOR SELECT greeting(id) FROM greeted');
  await session.query('FETCH 1 FROM c; INSERT INTO greeted VALUES (4)');
  await session.query('SET LOCAL SESSION AUTHORIZATION pg_monitor');
  await expect(session.query('FETCH 1 FROM c')).rejects.toThrow('as another user or with other settings');
  await session.query('ROLLBACK');
});
