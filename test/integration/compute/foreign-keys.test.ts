import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { readShardedTables } from '../../../src/engines/postgres/sharded-tables.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { computeKeyAreas } from '../../support/sql/compute-key-areas.ts';
import {
  misplacedTables,
  openIntents,
  rowsAt,
  startSecondComputeNode,
} from '../../support/second-compute-node.ts';
import { startServerPair, type ServerPair } from '../../support/server-pair.ts';

/** Foreign keys that the compute node enforces, because no shard can. */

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

test('the shard enforces a key whenever it can, and has an index for the others', async () => {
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

test('a shard runs its cascades until a trigger must see them', async () => {
  const [early, other] = [await pair.node.session(), await pair.node.session()];
  await other.query(`CREATE TABLE team (id int PRIMARY KEY) WITH (shard = 1); INSERT INTO team VALUES (1), (2);
    CREATE TABLE player (team int REFERENCES team ON DELETE CASCADE); INSERT INTO player VALUES (1), (2);
    CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''%'', old; RETURN old; END';
    CREATE TRIGGER on_update BEFORE UPDATE ON player FOR EACH ROW EXECUTE FUNCTION tell()`);
  await early.query(
    'PREPARE leave (int) AS DELETE FROM team WHERE id = $1; SET plan_cache_mode = force_generic_plan',
  );
  const told: unknown[] = [];
  early.on('notice', ({ message }) => told.push(message));
  expect(JSON.stringify((await early.query('EXPLAIN EXECUTE leave (1)')).rows)).toContain('Foreign Delete');
  await early.query('EXECUTE leave (1)');
  await other.query('CREATE TRIGGER on_delete BEFORE DELETE ON player FOR EACH ROW EXECUTE FUNCTION tell()');
  await early.query('EXECUTE leave (2)');
  expect(told).toEqual(['(2)']);
  await other.query('DROP TABLE player, team; DROP FUNCTION tell');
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

// The row is not checked, so that it has no lock on the referenced row. A failover loses such locks too.
test('a DELETE waits for a referencing row that is not committed, with keys of every type', async () => {
  const [writer, deleter] = [await pair.node.session(), await pair.node.session()];
  await writer.query("CREATE TYPE mood AS ENUM ('calm'); CREATE DOMAIN positive AS int CHECK (VALUE > 0)");
  await writer.query('SET session_replication_role = replica');
  await deleter.query("SET statement_timeout = '200ms'");
  for (const [referenced, referencing, value] of keyTypes) {
    await pair.compute
      .query(`CREATE TABLE kept (id ${referenced} PRIMARY KEY) WITH (shard = 1); INSERT INTO kept VALUES (${value});
      CREATE TABLE keeper (id ${referencing} REFERENCES kept ON UPDATE SET NULL) WITH (shard = 2)`);
    await writer.query(`BEGIN; INSERT INTO keeper VALUES (${value})`);
    await expect(deleter.query('DELETE FROM kept'), referenced).rejects.toMatchObject({ code: '57014' });
    await writer.query('ROLLBACK');
    await pair.compute.query('DROP TABLE keeper, kept');
  }
  await writer.query('DROP TYPE mood; DROP DOMAIN positive');
});

const expectedCodes = new Set(['23503', '23505', '40P01']);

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
      // Different delays lead to each order of the two statements, and to their deadlock.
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
    'ALTER TABLE season DETACH PARTITION past; DROP TABLE past, game, season; CREATE TABLE last ()',
  );
  const second = await startSecondComputeNode(pair.node, 2, 25_623);
  const other = await eventually(() => second.session(), 60_000);
  await eventually(() => other.query('SELECT FROM last'), 60_000);
  await expect(other.query('INSERT INTO goal VALUES (3)')).rejects.toMatchObject({ code: '23503' });
  await expect(other.query('DELETE FROM team WHERE id = 1')).rejects.toMatchObject({ code: '23503' });
  await other.query('DELETE FROM team WHERE id = 2');
  expect((await other.query('SELECT id FROM player')).rows).toEqual([{ id: 1 }]);
  await other.query('DROP TABLE goal, player, team, last');
});
