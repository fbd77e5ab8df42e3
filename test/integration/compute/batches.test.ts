import { DatabaseError, type Client } from 'pg';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt } from '../../support/second-compute-node.ts';
import { shardWork } from '../../support/shard-work.ts';
import {
  batchCases,
  batchFunctions,
  batchTables,
  keyTypes,
  valueTypes,
  type BatchCase,
} from '../../support/sql/batch-cases.ts';

/** Changes that the compute node computes go to the shards in batches, and have the results of temporary tables. */

let node: ComputeNode;
let sharded: Client;
let local: Client;

beforeAll(async () => {
  node = await startComputeNode(15_921, ['autovacuum=off']);
  [sharded, local] = [await node.session(), await node.session()];
  await sharded.query(batchFunctions);
  await sharded.query(batchTables((shard) => `WITH (shard = ${shard})`));
  await local.query('SET search_path = pg_temp, public');
  await local.query(batchTables(() => ''));
});

interface Outcome {
  readonly error?: Readonly<Record<string, string | undefined>>;
  readonly count?: number | null;
  readonly rows?: readonly string[];
  readonly tables?: readonly unknown[];
}

const digestOf = async (session: Client, table: string): Promise<unknown> =>
  (await session.query(`SELECT count(*), sum(hashtext(r::text)) FROM ${table} AS r`)).rows[0];

async function outcomeOf(session: Client, { statement }: BatchCase): Promise<Outcome> {
  try {
    const { rowCount, rows } = await session.query(statement);
    return { count: rowCount, rows: rows.map((row) => JSON.stringify(row)).toSorted() };
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error;
    await session.query('ROLLBACK TO start');
    return { error: { code: error.code, message: error.message, detail: error.detail } };
  }
}

async function run(session: Client, level: string, one: BatchCase): Promise<[Outcome, number]> {
  await session.query(`BEGIN ISOLATION LEVEL ${level}; ${one.before ?? ''}; SAVEPOINT start`);
  try {
    let outcome: Outcome = {};
    const execute = async (): Promise<Outcome> => (outcome = await outcomeOf(session, one));
    const statements =
      session === local ? await execute().then(() => 0) : (await shardWork(session, execute)).statements;
    const tables = [];
    for (const table of one.tables ?? ['item']) tables.push(await digestOf(session, table));
    return [{ ...outcome, tables }, statements];
  } finally {
    await session.query('ROLLBACK');
  }
}

async function expectSameOutcome(level: string, one: BatchCase): Promise<void> {
  const [expected] = await run(local, level, one);
  const [outcome, statements] = await run(sharded, level, one);
  const code = outcome.error?.['code'];
  // RESTRICT has a code of its own since PostgreSQL 18.
  expect(code === '23001' ? '23503' : code).toBe(one.fails);
  expect(outcome).toEqual(expected);
  expect(statements).toBeLessThanOrEqual(one.most ?? Infinity);
}

test.each(batchCases)('%s', (_name, one) => expectSameOutcome('READ COMMITTED', one));

test.each(
  batchCases.filter(([name]) =>
    /new and|actions on|a cascade|foreign key|two columns|twice|missing/.test(name),
  ),
)('with snapshots, %s', (_name, one) =>
  expectSameOutcome('REPEATABLE READ', { ...one, most: 2 * (one.most ?? Infinity) }),
);

test('a batch stores the values of every type exactly', async () => {
  const types = Object.entries(valueTypes);
  const columns = types.map(([type], i) => `c${String(i)} ${type}`).join(', ');
  const assignments = types
    .map(([type], i) => `c${String(i)} = ($${String(i + 1)}::text[])[id % 5 + 1]::${type}`)
    .join(', ');
  const contents = [];
  for (const session of [sharded, local]) {
    await session.query(`CREATE TABLE typed (id int PRIMARY KEY, ${columns})`);
    await session.query('INSERT INTO typed SELECT generate_series(1, 70)');
    await session.query(
      `UPDATE typed SET ${assignments}`,
      types.map(([, values]) => values),
    );
    contents.push(
      (await session.query("SELECT replace(t::text, 'xx', '') FROM typed AS t ORDER BY id")).rows,
    );
  }
  expect(contents[0]).toEqual(contents[1]);
});

test.each(Object.entries(keyTypes))('a batch finds its rows by a key of type %s', async (type, values) => {
  await sharded.query(`CREATE TABLE keyed (k ${type} PRIMARY KEY, n int)`);
  onTestFinished(async () => {
    await sharded.query('DROP TABLE keyed');
  });
  const rows = `SELECT k::${type}, n FROM unnest($1::text[]) WITH ORDINALITY AS u(k, n)`;
  await sharded.query(`INSERT INTO keyed ${rows}`, [values]);
  await sharded.query('UPDATE keyed SET n = n * 10');
  await sharded.query(`INSERT INTO keyed ${rows} ON CONFLICT (k) DO UPDATE SET n = keyed.n + excluded.n`, [
    values,
  ]);
  await sharded.query('DELETE FROM keyed WHERE n * n < 500');
  expect((await sharded.query('SELECT n FROM keyed ORDER BY n')).rows).toEqual([{ n: 33 }, { n: 44 }]);
});

test('the memory of a statement does not grow with the rows that a join changes', async () => {
  const memoryAt = async (last: number): Promise<number> => {
    const { rows } = await sharded.query<{ bytes: string }>(`WITH changed AS (
        UPDATE many SET n = n * 2 FROM generate_series(1, ${String(last)}) AS g WHERE id + 0 = g
        RETURNING CASE WHEN id = ${String(last)} THEN (SELECT sum(total_bytes) FROM pg_backend_memory_contexts
          WHERE name IN ('ExecutorState', 'kluster changed rows', 'kluster batch') AND id > 0) END AS bytes)
      SELECT max(bytes) AS bytes FROM changed HAVING count(*) = ${String(last)}`);
    return Number(rows[0]?.bytes);
  };
  await sharded.query(`CREATE TABLE many (id int PRIMARY KEY, n int);
    INSERT INTO many SELECT generate_series(1, 20000), 1`);
  onTestFinished(async () => {
    await sharded.query('RESET ALL; DROP TABLE many');
  });
  await sharded.query(
    "SET work_mem = '64kB'; SET jit = off; SET enable_hashjoin = off; SET enable_nestloop = off",
  );
  const few = await memoryAt(4000);
  expect(await memoryAt(20_000)).toBeLessThan(few + 300_000);
});

describe('index columns', () => {
  beforeAll(async () => {
    await sharded.query(`CREATE TABLE team (id int PRIMARY KEY) WITH (shard = 1);
      CREATE TABLE member (id int PRIMARY KEY, team int REFERENCES team ON DELETE SET NULL ON UPDATE CASCADE, email text,
        state text, tags text[], t text, size int GENERATED ALWAYS AS (length(email)) STORED) WITH (shard = 1);
      INSERT INTO team SELECT generate_series(1, 9);
      CREATE UNIQUE INDEX ON member (lower(email));
      CREATE INDEX ON member (id) WHERE state = 'new';
      CREATE INDEX ON member USING gin (tags);
      CREATE INDEX ON member ((size + id), t);
      CREATE TRIGGER t BEFORE UPDATE ON member FOR EACH ROW WHEN (NEW.id = 7) EXECUTE FUNCTION stamp();
      CREATE TABLE slice (id int, name text) PARTITION BY RANGE (id);
      CREATE TABLE low PARTITION OF slice FOR VALUES FROM (0) TO (50);
      CREATE TABLE high PARTITION OF slice DEFAULT;
      CREATE INDEX ON slice (upper(name))`);
  });

  const faults = async (): Promise<unknown> =>
    (
      await sharded.query(`SELECT count(*) > 5 AS has_indexes, sum(missing + wrong + duplicates)::int AS faults
        FROM unnest('{member,low,high}'::regclass[]) AS t, kluster.check_indexes(t)`)
    ).rows[0];

  const members = (from: number): string =>
    `INSERT INTO member SELECT g, g % 9 + 1, 'A' || g, 'new', ARRAY['t' || g] FROM generate_series(${String(from)}, ${String(from + 99)}) AS g`;

  test('follow every kind of change', async () => {
    await sharded.query('PREPARE leave AS DELETE FROM team WHERE id = 1');
    const changes = [
      members(1),
      `UPDATE member SET email = email || 'x', tags = tags || state WHERE id % 3 = 1`,
      `UPDATE member SET state = 'old' WHERE id < 9; DROP TRIGGER t ON member`,
      `${members(51)} ON CONFLICT (lower(email)) DO UPDATE SET id = -member.id, tags = '{}' WHERE member.id % 3 > 1`.replace(
        'SELECT g,',
        'SELECT g + 1000,',
      ),
      `INSERT INTO member (id) VALUES (2) ON CONFLICT (id) DO UPDATE SET state = 'new', email = 'other'`,
      `BEGIN; EXECUTE leave; ROLLBACK; CREATE INDEX ON member (coalesce(team, 0))`,
      'EXECUTE leave',
      'UPDATE team SET id = id + 20 WHERE id < 5',
      'BEGIN; SET LOCAL session_replication_role = replica; DELETE FROM team WHERE id = 6; COMMIT',
      `INSERT INTO slice SELECT g, 'n' || g FROM generate_series(1, 60) AS g`,
      `UPDATE slice SET id = id + 5, name = name || 'x'`,
    ];
    for (const change of changes) {
      await sharded.query(change);
      expect({ change, found: await faults() }).toEqual({ change, found: { has_indexes: true, faults: 0 } });
    }
  });

  test.each([
    [`UPDATE member SET state = 'done' WHERE id < 30`, true],
    [`UPDATE member SET tags = '{a,b}' WHERE id < 30`, true],
    [`UPDATE member SET state = 'new' WHERE id < 30`, false],
    [`UPDATE member SET t = 'y' WHERE id < 30`, false],
  ])('%s is sent as one statement: %s', async (change, isWhole) => {
    await sharded.query('ALTER TABLE member DROP COLUMN IF EXISTS size');
    await sharded.query('CREATE INDEX IF NOT EXISTS with_t ON member (t, (id + 1))');
    const { rows } = await sharded.query(`EXPLAIN ${change}`);
    expect(JSON.stringify(rows).includes('Foreign Update')).toBe(isWhole);
    await sharded.query(change);
    expect(await faults()).toEqual({ has_indexes: true, faults: 0 });
  });
});

describe('beside other sessions', () => {
  const add = (ids: readonly number[]): string =>
    `INSERT INTO counter SELECT unnest('{${ids.join(',')}}'::int[]), 1 ON CONFLICT (id) DO UPDATE SET n = counter.n + 1`;

  async function createCounters(): Promise<void> {
    await sharded.query('CREATE TABLE counter (id int PRIMARY KEY, n int) WITH (shard = 1)');
    await sharded.query(add([1, 2, 3, 4]));
    onTestFinished(async () => {
      await sharded.query('ROLLBACK');
      await sharded.query('DROP TABLE counter');
    });
  }

  test('a batch waits for no other rows than its own', async () => {
    await createCounters();
    const other = await node.session();
    await other.query('BEGIN; UPDATE counter SET n = 9 WHERE id = 4');
    await sharded.query("BEGIN; SET LOCAL lock_timeout = '2s'");
    const changes = [
      'UPDATE counter SET n = n * id WHERE id < 3',
      add([1, 2, 3, 5, 6]),
      'DELETE FROM counter WHERE id < 3 RETURNING id',
    ];
    const counts = [];
    for (const change of changes) counts.push((await sharded.query(change)).rowCount);
    expect(counts).toEqual([2, 5, 2]);
  });

  test('with snapshots, a batch fails for a row that was changed since', async () => {
    await createCounters();
    const other = await node.session();
    for (const change of ['UPDATE counter SET n = n * 1', add([1, 2]), add([20, 21])]) {
      await sharded.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM counter');
      await other.query(add([2, 21]));
      await expect(sharded.query(change)).rejects.toMatchObject({ code: '40001' });
      await sharded.query('ROLLBACK');
      await other.query('DELETE FROM counter WHERE id = 21');
    }
  });

  test('upserts of the same sorted rows lose no change, and end in no deadlock', async () => {
    await createCounters();
    const sessions = await Promise.all([1, 2, 3, 4].map(() => node.session()));
    const rounds = 40;
    await Promise.all(
      sessions.map(async (session) => {
        for (let round = 1; round <= rounds; round++)
          await session.query(add([-2 * round - 1, -2 * round, 1]));
      }),
    );
    const { rows } = await sharded.query(
      'SELECT n, count(*)::int FROM counter WHERE n > 1 GROUP BY n ORDER BY n',
    );
    expect(rows).toEqual([
      { n: sessions.length, count: 2 * rounds },
      { n: sessions.length * rounds + 1, count: 1 },
    ]);
  });
});

test('an upsert works for a table that was created in MySQL', async () => {
  await rowsAt(node, 1, 'CREATE TABLE `postgres_$$_public`.visit (page int UNIQUE, n int)');
  await sharded.query(`CREATE FOREIGN TABLE visit (page int, n int) SERVER kluster OPTIONS (shard '1');
    CREATE UNIQUE INDEX ON visit (page)`);
  const count = 'ON CONFLICT (page) DO UPDATE SET n = visit.n + 1';
  await sharded.query(`INSERT INTO visit VALUES (1, 1), (2, 1) ${count}`);
  await sharded.query(`INSERT INTO visit VALUES (1, 1), (2, 1), (3, 1) ${count}`);
  expect((await sharded.query('SELECT n FROM visit ORDER BY page')).rows).toEqual([
    { n: 2 },
    { n: 2 },
    { n: 1 },
  ]);
});
