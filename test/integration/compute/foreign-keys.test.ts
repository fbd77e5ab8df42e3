import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { readReferencingTables, readViolatedKeys } from '../../../src/base/engines/postgres/orphans.ts';
import { statementsWith } from '../../support/sql/statement-counts.ts';
import { readShardedTables } from '../../../src/base/engines/postgres/sharded-tables.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { computeKeyAreas } from '../../support/sql/compute-key-areas.ts';
import {
  misplacedTables,
  openIntents,
  rowsAt,
  startSecondComputeNode,
} from '../../support/second-compute-node.ts';
import { startServerPair, type ServerPair } from '../../support/server-pair.ts';

/** Foreign keys, within a shard and between shards. */

let pair: ServerPair;

beforeAll(async () => {
  pair = await startServerPair(25_621);
}, 180_000);

test.each(Object.entries(computeKeyAreas))('%s', { timeout: 120_000 }, async (_area, statements) => {
  const differences: string[] = [];
  for (const text of statements) {
    const found = await pair.compare({ text, ordered: false });
    if (found !== undefined) differences.push(found);
  }
  expect(differences.join('\n')).toBe('');
  expect(await misplacedTables(pair.node, pair.compute)).toEqual([]);
  expect(await openIntents(pair.node)).toBe(0);
});

const definitionAt = async (shard: number, table: string): Promise<string> =>
  JSON.stringify(await rowsAt(pair.node, shard, `SHOW CREATE TABLE \`postgres_$$_public\`.${table}`));

test('the shard gets a key whenever it can, and has an index for the others', async () => {
  const sql = pair.compute;
  await sql.query(`CREATE TABLE author (id int PRIMARY KEY) WITH (shard = 1);
    CREATE TABLE book (id int, author int CONSTRAINT written REFERENCES author) PARTITION BY LIST (id);
    CREATE TABLE near PARTITION OF book FOR VALUES IN (1); CREATE TABLE far PARTITION OF book DEFAULT WITH (shard = 2)`);
  expect(await definitionAt(1, 'near')).toContain('FOREIGN KEY');
  expect(await definitionAt(2, 'far')).toContain('KEY `$written` (`author`)');
  const tables = await readShardedTables(pair.node.address, AbortSignal.timeout(30_000));
  // Only the tables of a shard's key must move together.
  expect(tables.filter(({ linked }) => linked.length > 0).map(({ name }) => name)).toEqual([
    'author',
    'near',
  ]);
  await sql.query('ALTER TABLE author ALTER id TYPE bigint');
  expect(await definitionAt(1, 'near')).not.toContain('FOREIGN KEY');
  await sql.query('ALTER TABLE book ALTER author TYPE bigint; CREATE INDEX ON far (author, id)');
  expect(await definitionAt(1, 'near')).toContain('FOREIGN KEY');
  expect(await definitionAt(2, 'far')).not.toContain('$written');
  await sql.query('DROP TABLE book, author');
});

test('checks go with their writes, and in batches', async () => {
  const sql = await pair.node.session();
  await sql.query(`CREATE TABLE maker (id int PRIMARY KEY, code text UNIQUE) WITH (shard = 1);
    CREATE TABLE tool (id int PRIMARY KEY, maker int REFERENCES maker DEFERRABLE, code text REFERENCES maker (code), n int);
    CREATE TABLE shop (maker int REFERENCES maker) WITH (shard = 2);
    CREATE TABLE topic (org varchar(9), id int, PRIMARY KEY (org, id)) WITH (distribute_by = org, partitions = 2);
    CREATE TABLE reply (org varchar(9), topic bigint, FOREIGN KEY (org, topic) REFERENCES topic ON DELETE CASCADE) WITH (distribute_by = org, partitions = 2);
    INSERT INTO maker SELECT g, g FROM generate_series(1, 300) g; INSERT INTO topic SELECT 'a', id FROM maker`);
  const expected = {
    "INSERT INTO tool VALUES (1, 1, '2', 0)": 1,
    'INSERT INTO tool SELECT g, g, g FROM generate_series(2, 200) g': 2,
    'INSERT INTO shop VALUES (1)': 2,
    'INSERT INTO shop (maker) VALUES (1)': 1,
    "UPDATE tool SET maker = 1, code = '2', n = 1 WHERE id = 1": 1,
    "UPDATE tool SET n = 2, maker = 201, code = '2' WHERE id = 1": 4,
    'UPDATE tool SET maker = 202 WHERE id = 1': 2,
    "INSERT INTO reply SELECT 'a', generate_series(1, 50)": 1,
    "DELETE FROM topic WHERE org = 'a' AND id = 299": 2,
    "DELETE FROM topic WHERE org = 'a' AND id <= 50": 8,
    'SET CONSTRAINTS ALL DEFERRED': 0,
    'INSERT INTO tool (id, maker) VALUES (203, 203)': 1,
    'INSERT INTO tool (maker, id) VALUES (204, 204)': 1,
    'SET CONSTRAINTS tool_maker_fkey IMMEDIATE': 1,
  };
  // The first statements of a connection and of a transaction need more.
  await sql.query('BEGIN');
  await sql.query('DELETE FROM topic WHERE id = 300');
  const counted: Record<string, number> = {};
  const total = async (): Promise<number> =>
    (await statementsWith(pair.compute, ''))
      .filter(({ query }) => !query.startsWith('SELECT'))
      .reduce((sum, row) => sum + row.round_trips, 0);
  for (const text of Object.keys(expected)) {
    const before = await total();
    await sql.query(text);
    counted[text] = (await total()) - before;
  }
  await sql.query('COMMIT');
  await sql.query('DROP TABLE shop, tool, maker, reply, topic');
  expect(counted).toEqual(expected);
});

test('the partitions of a shard share their requests', async () => {
  const sql = await pair.node.session();
  await sql.query(`CREATE TABLE plan (id int PRIMARY KEY, org int, n int) WITH (distribute_by = org, partitions = 6);
    CREATE INDEX ON plan (n);
    CREATE TABLE step (org int, plan int REFERENCES plan) WITH (distribute_by = org, partitions = 6);
    INSERT INTO plan SELECT g, g % 20, g FROM generate_series(1, 100) g; ANALYZE plan`);
  /** The gate closes and opens, and each shard begins its snapshot. Only a change also counts their ends. */
  const snapshots = 4;
  const expected = {
    'SELECT * FROM plan WHERE n = 5': snapshots + 2,
    'SELECT * FROM plan ORDER BY n DESC LIMIT 3': snapshots + 2,
    'SELECT count(*) FROM plan': snapshots + 2,
    'SELECT * FROM plan WHERE id = 5': 2,
    'SELECT n FROM plan WHERE id = 500': 2 + snapshots + 2,
    'UPDATE plan SET n = 0 WHERE n = 5': snapshots + 2 + 2 + 1,
    'UPDATE plan SET n = 0 WHERE id = 6': 2 + 1,
    'INSERT INTO step VALUES (7, 7)': 1,
    // The partition beside the row is asked in vain, twice. Then both shards search, and one locks.
    'INSERT INTO step (org, plan) VALUES (7, 8)': 2 + 2 + 1,
  };
  const counted: Record<string, number> = {};
  const total = async (): Promise<number> =>
    (await statementsWith(pair.compute, ''))
      .filter(({ query }) => /\b(plan|step)\b/.test(query))
      .reduce((sum, row) => sum + row.round_trips, 0);
  for (const text of Object.keys(expected)) {
    // The planner asks the shards for sizes now and then.
    await sql.query(`BEGIN; EXPLAIN ${text}`);
    const before = await total();
    await sql.query(text);
    counted[text] = (await total()) - before;
    await sql.query('ROLLBACK');
  }
  await sql.query('DROP TABLE step, plan');
  expect(counted).toEqual(expected);
});

test('a superuser can disable the keys at one table, and orphans are found', async () => {
  const [sql, other] = [await pair.node.session(), await pair.node.session()];
  await sql.query(`CREATE TABLE band (id int PRIMARY KEY); INSERT INTO band VALUES (1), (2), (3);
    CREATE TABLE fan (band int REFERENCES band ON DELETE CASCADE); INSERT INTO fan VALUES (1), (2), (3)`);
  await other.query('ALTER TABLE fan DISABLE TRIGGER ALL');
  await sql.query('INSERT INTO fan VALUES (9); DELETE FROM band WHERE id = 1');
  await other.query('ALTER TABLE fan ENABLE TRIGGER ALL; ALTER TABLE band DISABLE TRIGGER ALL');
  await expect(
    sql.query('INSERT INTO fan VALUES (2); DELETE FROM band; INSERT INTO fan VALUES (2)'),
  ).rejects.toMatchObject({ code: '23503' });
  await sql.query('DELETE FROM band WHERE id = 2; ALTER TABLE band ENABLE TRIGGER ALL');
  await sql.query('SET LOCAL session_replication_role = replica; DELETE FROM band');
  const { rows } = await sql.query("SELECT missing FROM kluster.orphans('fan') ORDER BY 1");
  expect(rows).toEqual(['2', '3', '9'].map((value) => ({ missing: `Key (band)=(${value})` })));
  await withPostgres(pair.node.address, AbortSignal.timeout(30_000), async (session) => {
    const table = (await readReferencingTables(session, 'postgres')).find(({ name }) => name === 'fan');
    expect(table && (await readViolatedKeys(session, table))).toEqual(['fan_band_fkey']);
  });
  await sql.query('DROP TABLE fan, band');
});

test('the shard still enforces its keys for other writers', async () => {
  const [sql, other] = [await pair.node.session(), await pair.node.session()];
  const direct = (text: string): string =>
    `SELECT kluster.execute_on_shard(1, '${text.replace('@', () => '`postgres_$$_public`.')}')`;
  await sql.query(`CREATE TABLE tag (id int PRIMARY KEY, code int UNIQUE) WITH (shard = 1);
    CREATE TABLE label (code int REFERENCES tag (code) INITIALLY DEFERRED);
    CREATE FOREIGN TABLE mapped (code int) SERVER kluster OPTIONS (shard '1', remote_table 'label'); INSERT INTO tag VALUES (1, 1)`);
  for (const text of [direct('INSERT INTO @label (code) VALUES (3)'), 'INSERT INTO mapped VALUES (3)'])
    await expect(sql.query(text)).rejects.toMatchObject({ code: '23503' });
  await sql.query('INSERT INTO label VALUES (3); INSERT INTO tag VALUES (3, 3)');
  await other.query(`BEGIN; ${direct('UPDATE @tag SET code = 9 WHERE id = 1')}`);
  await Promise.all([
    expect(sql.query('INSERT INTO label VALUES (1)')).rejects.toMatchObject({ code: '23503' }),
    other.query('SELECT pg_sleep(0.1); COMMIT'),
  ]);
  await sql.query('DROP FOREIGN TABLE mapped; DROP TABLE label, tag');
});

test('checks wait for rows whose commit has not reached their shard', async () => {
  const [sql, deleter, inserter] = [
    await pair.node.session(),
    await pair.node.session(),
    await pair.node.session(),
  ];
  await sql.query(`CREATE TABLE lake (id int PRIMARY KEY) WITH (shard = 1); INSERT INTO lake VALUES (1);
    CREATE TABLE boat (id int PRIMARY KEY, lake int REFERENCES lake) WITH (shard = 2); CREATE TABLE oar (boat int REFERENCES boat)`);
  await sql.query("SET kluster.fault_point = 'after_decision:pause'");
  const commit = sql.query('INSERT INTO boat VALUES (1, 1)');
  await eventually(async () => {
    expect((await deleter.query("SELECT kluster.query_on_shard(2, 'XA RECOVER')")).rows).toHaveLength(1);
  }, 10_000);
  await Promise.all([
    commit,
    expect(deleter.query('DELETE FROM lake')).rejects.toMatchObject({ code: '23503' }),
    inserter.query('INSERT INTO oar VALUES (1)'),
  ]);
  await deleter.query('DROP TABLE oar, boat, lake');
});

test('errors name the constraint, and show values only to those who may read them', async () => {
  const sql = await pair.node.session();
  await sql.query(`CREATE TABLE team (id int PRIMARY KEY) WITH (shard = 1); INSERT INTO team VALUES (1);
    CREATE TABLE player (team int REFERENCES team) WITH (shard = 2); INSERT INTO player VALUES (1);
    CREATE ROLE blind; GRANT DELETE ON team TO blind`);
  await expect(sql.query("COPY player FROM PROGRAM 'seq 1 2'")).rejects.toMatchObject({
    code: '23503',
    constraint: 'player_team_fkey',
    table: 'player',
    detail: 'Key (team)=(2) is not present in table "team".',
  });
  await expect(sql.query('SET LOCAL ROLE blind; DELETE FROM team')).rejects.toMatchObject({
    message:
      'update or delete on table "team" violates foreign key constraint "player_team_fkey" on table "player"',
    detail: 'Key is still referenced from table "player".',
  });
  await sql.query('DROP TABLE player, team; DROP ROLE blind');
});

test('a session that has used a table without foreign keys enforces a new one', async () => {
  const [early, other] = [await pair.node.session(), await pair.node.session()];
  await other.query(`CREATE TABLE team (id int PRIMARY KEY) WITH (shard = 1); INSERT INTO team VALUES (1);
    CREATE TABLE player (team int) WITH (shard = 2)`);
  await early.query(
    'PREPARE leave (int) AS DELETE FROM team WHERE id = $1; SET plan_cache_mode = force_generic_plan',
  );
  await early.query('EXECUTE leave (2); INSERT INTO player VALUES (1)');
  await other.query('ALTER TABLE player ADD FOREIGN KEY (team) REFERENCES team');
  await expect(early.query('EXECUTE leave (1)')).rejects.toMatchObject({ code: '23503' });
  await expect(early.query('INSERT INTO player VALUES (2)')).rejects.toMatchObject({ code: '23503' });
  await other.query('DROP TABLE player, team');
});

test('an UPDATE cannot write a key back whose referenced row its own function has deleted', async () => {
  const sql = pair.compute;
  await sql.query(`CREATE TABLE team (id int PRIMARY KEY) WITH (shard = 1); INSERT INTO team VALUES (1);
    CREATE TABLE player (team int REFERENCES team ON DELETE SET NULL, n int) WITH (shard = 2); INSERT INTO player VALUES (1);
    CREATE FUNCTION disband(int) RETURNS int LANGUAGE sql AS 'DELETE FROM team WHERE id = $1 RETURNING 1'`);
  await expect(sql.query('UPDATE player SET team = team, n = disband(team)')).rejects.toMatchObject({
    code: '27000',
  });
  await sql.query('DROP TABLE player, team; DROP FUNCTION disband');
});

test('a partition cannot be detached from a deferred check of its rows', async () => {
  const sql = await pair.node.session();
  await sql.query(`CREATE TABLE team (id int PRIMARY KEY) WITH (shard = all); INSERT INTO team VALUES (1);
    CREATE TABLE player (team int REFERENCES team INITIALLY DEFERRED) PARTITION BY LIST (team);
    CREATE TABLE others PARTITION OF player DEFAULT; INSERT INTO player VALUES (1)`);
  const detach = 'ALTER TABLE player DETACH PARTITION others';
  await expect(sql.query(`DELETE FROM team; ${detach}`)).rejects.toMatchObject({ code: '55006' });
  await sql.query(`DELETE FROM team; INSERT INTO team VALUES (1); SET CONSTRAINTS ALL IMMEDIATE; ${detach}`);
  await sql.query('DROP TABLE others, player, team');
});

const keyTypes = [
  ['bigint', 'int', '1'],
  ['text', 'varchar(9)', "'a'"],
  ['char(3)', 'char(5)', "'a'"],
  ['mood', 'mood', "'calm'"],
  ['uuid', 'uuid', "'00000000-0000-0000-0000-000000000001'"],
  ['numeric(9,2)', 'numeric(5,1)', '1.5'],
  ['money', 'money', '1'],
  ['timestamptz', 'timestamptz(3)', "'2020-01-01'"],
  ['bytea', 'bytea', "'a'"],
  ['positive', 'positive', '1'],
] as const;

test('a DELETE waits for a referencing row that is not committed, with keys of every type', async () => {
  const [writer, deleter] = [await pair.node.session(), await pair.node.session()];
  await writer.query("CREATE TYPE mood AS ENUM ('calm'); CREATE DOMAIN positive AS int CHECK (VALUE > 0)");
  await deleter.query("SET statement_timeout = '200ms'");
  for (const [referenced, referencing, value] of keyTypes) {
    await pair.compute
      .query(`CREATE TABLE kept (id ${referenced} PRIMARY KEY) WITH (shard = 1); INSERT INTO kept VALUES (${value});
      CREATE TABLE keeper (id ${referencing} REFERENCES kept ON UPDATE SET NULL) WITH (shard = 2)`);
    await writer.query(`BEGIN; INSERT INTO keeper VALUES (${value})`);
    await expect(deleter.query('DELETE FROM kept'), referenced).rejects.toMatchObject({ code: '57014' });
    await writer.query('COMMIT');
    await expect(writer.query('DELETE FROM kept'), referenced).rejects.toMatchObject({ code: '23503' });
    await pair.compute.query('DROP TABLE keeper, kept');
  }
  await writer.query('DROP TYPE mood; DROP DOMAIN positive');
});

const expectedCodes = new Set(['23503', '23505']);

async function attempt(session: Client, statement: string): Promise<boolean> {
  try {
    return ((await session.query(statement)).rowCount ?? 0) > 0;
  } catch (error) {
    if (error instanceof Error && 'code' in error && expectedCodes.has(String(error.code))) return false;
    throw error;
  }
}

const actions = [
  ['NO ACTION', 2],
  ['CASCADE', 2],
  ['SET NULL', 2],
  ['CASCADE', 1],
  ['SET NULL', 1],
] as const;
test.for(actions)(
  'concurrent sessions leave no row without its referenced row: %s, from shard %i',
  { timeout: 120_000 },
  async ([action, shard]) => {
    const sql = pair.compute;
    await sql.query(`CREATE TABLE shelf (id int PRIMARY KEY) WITH (shard = 1);
    CREATE TABLE box (shelf int REFERENCES shelf ON DELETE ${action}) WITH (shard = ${String(shard)});
    CREATE TRIGGER watch AFTER DELETE OR UPDATE ON box FOR EACH ROW WHEN (false) EXECUTE FUNCTION suppress_redundant_updates_trigger();
    INSERT INTO shelf SELECT generate_series(1, 12)`);
    const [writer, deleter] = [await pair.node.session(), await pair.node.session()];
    for (let shelf = 1; shelf <= 12; shelf += 1) {
      // Different delays lead to each order of the two statements.
      const after = (steps: number): string =>
        `(SELECT ${String(shelf)} FROM pg_sleep(${String(steps * 0.002)}))`;
      const done = await Promise.all([
        attempt(writer, `INSERT INTO box ${after(shelf % 3)}`),
        attempt(deleter, `DELETE FROM shelf WHERE id = ${after(shelf % 4)}`),
      ]);
      expect(done).toContain(true);
    }
    const { rows } = await sql.query(
      'SELECT * FROM box WHERE shelf IS NOT NULL AND shelf NOT IN (SELECT id FROM shelf)',
    );
    expect(rows).toEqual([]);
    await sql.query('DROP TABLE box, shelf');
  },
);

test('a transaction that adds a row and its partition lets others read the referenced table', async () => {
  const [sql, other] = [await pair.node.session(), await pair.node.session()];
  await sql.query(`CREATE TABLE line (name text PRIMARY KEY) WITH (shard = 1); INSERT INTO line VALUES ('old');
    CREATE TABLE task (line text, n int) PARTITION BY LIST (line)`);
  await sql.query(`BEGIN; INSERT INTO line VALUES ('new'); CREATE TABLE new_task (LIKE task) WITH (shard = 1);
    ALTER TABLE new_task ADD FOREIGN KEY (line) REFERENCES line DEFERRABLE; ALTER TABLE new_task ADD CHECK (line = 'new');
    CREATE INDEX ON new_task (n); ALTER TABLE task ATTACH PARTITION new_task FOR VALUES IN ('new')`);
  await other.query("SET lock_timeout = '50ms'");
  expect((await other.query('TABLE line')).rows).toEqual([{ name: 'old' }]);
  await sql.query("COMMIT; INSERT INTO task VALUES ('new', 1)");
  await expect(sql.query('DELETE FROM line')).rejects.toMatchObject({ code: '23503' });
  await sql.query('DROP TABLE task, line');
});

test('a locked row that a unique key finds, but that does not match, makes nobody wait', async () => {
  const [sql, other] = [await pair.node.session(), await pair.node.session()];
  await sql.query(`CREATE TABLE holder (name int, token int, UNIQUE (name, token)) WITH (shard = 1);
    CREATE TABLE latch (name int UNIQUE, token bigint, FOREIGN KEY (name, token) REFERENCES holder (name, token)) WITH (shard = 1);
    INSERT INTO holder VALUES (1, 1), (1, 2); INSERT INTO latch VALUES (1, 1)`);
  await sql.query('BEGIN; SELECT FROM latch FOR UPDATE');
  await other.query("SET lock_timeout = '1s'");
  expect((await other.query('SELECT FROM latch WHERE name = 1 AND token = 2 FOR UPDATE')).rowCount).toBe(0);
  expect((await other.query('DELETE FROM holder WHERE name = 1 AND token = 2')).rowCount).toBe(1);
  await sql.query('COMMIT');
  await expect(other.query('DELETE FROM holder')).rejects.toMatchObject({ code: '23503' });
  await sql.query('DROP TABLE latch, holder');
});

test('a compute node that comes later enforces the same keys', { timeout: 120_000 }, async () => {
  await pair.compute
    .query(`CREATE TABLE team (id int PRIMARY KEY) WITH (shard = 1); INSERT INTO team VALUES (1), (2);
    CREATE TABLE player (id int PRIMARY KEY, team int REFERENCES team ON DELETE CASCADE);
    CREATE TABLE goal (player int REFERENCES player) WITH (shard = 2);
    INSERT INTO player VALUES (1, 1), (2, 2); INSERT INTO goal VALUES (1)`);
  await pair.compute.query(`CREATE TABLE season (id int PRIMARY KEY) PARTITION BY LIST (id);
    CREATE TABLE past PARTITION OF season FOR VALUES IN (1); CREATE TABLE game (season int REFERENCES season)`);
  await pair.compute.query(
    'ALTER TABLE season DETACH PARTITION past; DROP TABLE past, game, season; ALTER TABLE goal DISABLE TRIGGER ALL; CREATE TABLE last ()',
  );
  const second = await startSecondComputeNode(pair.node, 2, 25_623);
  const other = await eventually(() => second.session(), 60_000);
  await eventually(() => other.query('SELECT FROM last'), 60_000);
  await other.query('INSERT INTO goal VALUES (4); ALTER TABLE goal ENABLE TRIGGER ALL');
  await expect(other.query('INSERT INTO goal VALUES (3)')).rejects.toMatchObject({ code: '23503' });
  await expect(other.query('DELETE FROM team WHERE id = 1')).rejects.toMatchObject({ code: '23503' });
  await other.query('DELETE FROM team WHERE id = 2');
  expect((await other.query('SELECT id FROM player')).rows).toEqual([{ id: 1 }]);
  await other.query('DROP TABLE goal, player, team, last');
});
