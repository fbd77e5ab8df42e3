import type { Client } from 'pg';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { besideEarlierNode } from '../../support/earlier-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';
import { startServerPair, type ServerPair } from '../../support/server-pair.ts';
import { shardWork } from '../../support/shard-work.ts';
import { uniqueKeyAreas } from '../../support/sql/unique-key-areas.ts';

/** Keys that MySQL cannot enforce on the columns themselves. */

let pair: ServerPair;
let other: SecondComputeNode;

const patiently = { timeout: 20_000 };

beforeAll(async () => {
  pair = await startServerPair(15_951);
  other = await startSecondComputeNode(pair.node, 2, 15_953);
  const reported = `SELECT 1 FROM kluster_all_ddl_progress WHERE comp_id = 2 AND op_id > 0`;
  await pair.run(`CREATE EXTENSION citext; CREATE EXTENSION btree_gist;
    CREATE COLLATION blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false)`);
  await vi.waitUntil(async () => (await rowsAt(pair.node, 'metadata', reported)).length > 0, patiently);
}, 180_000);

test.each(Object.entries(uniqueKeyAreas))('%s', { timeout: 120_000 }, async (_area, statements) => {
  const differences: string[] = [];
  for (const text of statements) {
    const found = await pair.compare({ text });
    if (found !== undefined) differences.push(found);
  }
  expect(differences.join('\n')).toBe('');
});

/** Sessions on both compute nodes. The tables are dropped after the test. */
async function sessionsWith(tables: string, definitions: string): Promise<[Client, Client]> {
  await pair.compute.query(definitions);
  const sessions: [Client, Client] = [await pair.node.session(), await other.session()];
  onTestFinished(async () => {
    for (const session of sessions) await session.query('ROLLBACK');
    await pair.compute.query(`DROP TABLE ${tables}`);
  });
  return sessions;
}

async function untilOneWaits(): Promise<void> {
  const waits = 'SELECT 1 FROM performance_schema.data_lock_waits';
  await vi.waitUntil(async () => (await rowsAt(pair.node, 1, waits)).length > 0, patiently);
}

test.for(['citext', 'text COLLATE blind'])(
  'compute nodes that write equal keys of %s take turns',
  async (type) => {
    const [one, two] = await sessionsWith(
      'raced',
      `CREATE TABLE raced (v ${type} UNIQUE, n int) WITH (shard = 1)`,
    );
    await one.query("BEGIN; INSERT INTO raced VALUES ('a', 1)");
    await two.query("INSERT INTO raced VALUES ('b', 1)");
    const refused = expect(two.query("INSERT INTO raced VALUES ('A', 1)")).rejects.toMatchObject({
      code: '23505',
      constraint: 'raced_v_key',
      detail: 'Key (v)=(A) already exists.',
    });
    await untilOneWaits();
    await one.query('COMMIT');
    await refused;

    await one.query("BEGIN; INSERT INTO raced VALUES ('c', 1)");
    const upsert = two.query(
      "INSERT INTO raced VALUES ('C', 1) ON CONFLICT (v) DO UPDATE SET n = raced.n + 1 RETURNING *",
    );
    await untilOneWaits();
    await one.query('COMMIT');
    expect((await upsert).rows).toEqual([{ v: 'c', n: 2 }]);

    for (const [key, action] of [
      ['d', 'NOTHING'],
      ['e', 'UPDATE SET n = 0'],
    ]) {
      await two.query(
        `BEGIN ISOLATION LEVEL REPEATABLE READ; INSERT INTO raced VALUES ('A') ON CONFLICT (v) DO ${action}; COMMIT`,
      );
      await two.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM raced');
      await one.query('INSERT INTO raced VALUES ($1)', [key]);
      await expect(
        two.query(`INSERT INTO raced VALUES (upper($1)) ON CONFLICT (v) DO ${action}`, [key]),
      ).rejects.toMatchObject({ code: '40001' });
      await two.query('ROLLBACK');
    }
  },
);

test.for([
  ['v text COLLATE blind UNIQUE', 'a', 'A'],
  ['v int UNIQUE DEFERRABLE', '1', '1'],
  ['v circle, EXCLUDE USING gist (v WITH &&)', '<(0,0),1>', '<(1,0),1>'],
])(
  'a row that gets a lower primary key does not escape the waiting check of %s',
  async ([key, first, second]) => {
    const [one, two] = await sessionsWith(
      'moved',
      `CREATE TABLE moved (id int PRIMARY KEY, ${key}) WITH (shard = 1)`,
    );
    await one.query('BEGIN');
    await one.query('INSERT INTO moved VALUES (9, $1)', [first]);
    const rival = two.query('INSERT INTO moved VALUES (20, $1)', [second]);
    const mover = untilOneWaits().then(() => one.query('UPDATE moved SET id = 1 WHERE id = 9; COMMIT'));
    const outcomes = await Promise.allSettled([rival, mover]);
    expect(outcomes.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected']);
    expect((await two.query('SELECT id FROM moved')).rows).toHaveLength(1);
  },
);

test('checks of keys read only the rows that can conflict', async () => {
  const [one] = await sessionsWith(
    'counted_child, counted',
    `CREATE TABLE counted (k numeric PRIMARY KEY, v text COLLATE blind UNIQUE, w numeric UNIQUE DEFERRABLE, r int4range,
       EXCLUDE USING gist (r WITH &&));
     CREATE TABLE counted_child (k numeric REFERENCES counted); CREATE INDEX ON counted_child (k)`,
  );
  await one.query(`INSERT INTO counted SELECT i, i, i, int4range(i * 10, i * 10 + 5) FROM generate_series(1, 1000) AS i;
    INSERT INTO counted_child SELECT i FROM generate_series(1, 200) AS i; ANALYZE counted, counted_child`);
  for (const statement of [
    "INSERT INTO counted VALUES (0, 'x', 0, '[5006,5008)')",
    "INSERT INTO counted (k, v) VALUES (-1, 'X') ON CONFLICT (v) DO UPDATE SET w = -1",
    'INSERT INTO counted (k) VALUES (7.0) ON CONFLICT (k) DO UPDATE SET w = -2',
    'INSERT INTO counted_child VALUES (900)',
    'DELETE FROM counted WHERE k = 800',
  ])
    expect.soft((await shardWork(one, () => one.query(statement))).rowsRead, statement).toBeLessThan(100);
});

test('references to another shard are checked many at a time', async () => {
  const [one, two] = await sessionsWith(
    'line, head',
    `CREATE TABLE head (id bigint, code text, PRIMARY KEY (code, id)) WITH (shard = 1);
     CREATE TABLE line (id int, code varchar(9), FOREIGN KEY (id, code) REFERENCES head (id, code)) WITH (shard = 2);
     INSERT INTO head SELECT i, i FROM generate_series(1, 1200) AS i`,
  );
  const lines = (last: number): string =>
    `INSERT INTO line SELECT i, i FROM generate_series(1, ${String(last)}) AS i`;
  await two.query("BEGIN; INSERT INTO head VALUES (0, '0')");
  expect((await shardWork(one, () => one.query(lines(1200)))).statements).toBeLessThan(25);
  await expect(one.query(lines(1201))).rejects.toMatchObject({
    detail: 'Key (id, code)=(1201, 1201) is not present in table "head".',
  });
  await one.query(`BEGIN; ${lines(3)}`);
  await expect(
    two.query("SELECT * FROM head WHERE id = 2 AND code = '2' FOR UPDATE NOWAIT"),
  ).rejects.toMatchObject({ code: '55P03' });
});

test('the other compute node leaves the same foreign keys to the shard', async () => {
  const sessions = await sessionsWith(
    'near, far',
    `CREATE TABLE far (a text, b text, id int UNIQUE, PRIMARY KEY (a, b));
     CREATE TABLE near (a text UNIQUE, b text, id int REFERENCES far (id), FOREIGN KEY (a, b) REFERENCES far)`,
  );
  for (const session of sessions) {
    const { rows } =
      await session.query(`SELECT conname FROM near RIGHT JOIN pg_constraint ON true JOIN pg_depend ON objid = pg_constraint.oid
      WHERE classid = 'pg_constraint'::regclass AND refclassid = 'pg_foreign_server'::regclass`);
    expect(rows).toEqual([{ conname: 'near_a_b_fkey' }]);
  }
});

test('keys from the time of an earlier compute node hold before and after REINDEX', async () => {
  const [one, two] = await besideEarlierNode(pair.node, () =>
    sessionsWith(
      'aged_child, aged',
      `CREATE TABLE aged (k numeric PRIMARY KEY, code text UNIQUE, n int UNIQUE NULLS NOT DISTINCT, d text UNIQUE DEFERRABLE);
     CREATE TABLE aged_child (code text REFERENCES aged (code))`,
    ),
  );
  const link = 'ALTER TABLE aged_child ADD k numeric REFERENCES aged';
  for (const unknown of [
    link,
    'CREATE UNIQUE INDEX ON aged (code COLLATE blind)',
    'CREATE TABLE aged_parts (n int UNIQUE NULLS NOT DISTINCT DEFERRABLE) PARTITION BY LIST (n)',
  ])
    await expect(
      besideEarlierNode(pair.node, () => one.query(unknown)),
      unknown,
    ).rejects.toMatchObject({ code: '0A000' });
  await one.query(link);
  await one.query("INSERT INTO aged VALUES (1, 'a', NULL, 'a'); INSERT INTO aged_child VALUES ('a', 1.0)");
  const violations = {
    "aged VALUES (1.0, 'b', 1, 'b')": 'aged_pkey',
    "aged VALUES (2, 'a', 1, 'b')": 'aged_code_key',
    "aged VALUES (2, 'b', NULL, 'b')": 'aged_n_key',
    "aged VALUES (2, 'b', 1, 'a')": 'aged_d_key',
    "aged_child VALUES ('b', 1)": 'aged_child_code_fkey',
    "aged_child VALUES ('a', 2)": 'aged_child_k_fkey',
  };
  for (const step of ['SELECT', 'REINDEX TABLE aged']) {
    await one.query(step);
    for (const [row, constraint] of Object.entries(violations))
      await expect(two.query(`INSERT INTO ${row}`), row).rejects.toMatchObject({ constraint });
  }
  const { rows } = await two.query(
    "INSERT INTO aged (k) VALUES (2) ON CONFLICT (n) DO UPDATE SET d = 'b' RETURNING k",
  );
  expect(rows).toEqual([{ k: '1' }]);
});

test('a table with too many indexes is refused in our words', async () => {
  const columns = Array.from({ length: 65 }, (_, at) => `c${String(at)} int UNIQUE`);
  await expect(pair.compute.query(`CREATE TABLE crowded (${columns.join(', ')})`)).rejects.toMatchObject({
    code: '54000',
    message: 'a table can have at most 64 indexes on a shard',
  });
});
