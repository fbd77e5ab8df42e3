import type { Client } from 'pg';
import { afterEach, beforeAll, expect, test } from 'vitest';
import { dieAt } from '../../support/clusters/dying-session.ts';
import { misplacedTables, openIntents, rowsAt, tablesAtShards } from '../../support/second-compute-node.ts';
import { startServerPair, type ServerPair } from '../../support/server-pair.ts';
import { atomicAreas } from '../../support/sql/atomic-areas.ts';
import { RandomMigrations } from '../../support/sql/random-migrations.ts';

/** Transactions with changes of rows and DDL are atomic, although MySQL commits the rows before the DDL. */

let pair: ServerPair;

beforeAll(async () => {
  pair = await startServerPair(25_731);
}, 180_000);

afterEach(async () => {
  expect(await misplacedTables(pair.node, await pair.node.session())).toEqual([]);
  expect(await openIntents(pair.node)).toBe(0);
});

const column = async (sql: Client, statement: string): Promise<unknown[]> =>
  (await sql.query({ text: statement, rowMode: 'array' })).rows.map((row: unknown[]) => row[0]);

/** Collects the warnings of the session. */
function warningsOf(sql: Client): readonly (string | undefined)[] {
  const warnings: (string | undefined)[] = [];
  sql.on('notice', ({ severity, message }) => {
    if (severity === 'WARNING') warnings.push(message);
  });
  return warnings;
}

const undoTables = async (): Promise<string[]> =>
  (await tablesAtShards(pair.node)).filter((name) => name.includes('.kluster_undo_'));

const counter = async (name: string): Promise<number> =>
  Number((await rowsAt(pair.node, 1, `SHOW GLOBAL STATUS LIKE '${name}'`))[0]?.['Value']);

const seed = Number(process.env['KLUSTER_TEST_SEED'] ?? 1);
const migrations = Number(process.env['KLUSTER_TEST_MIGRATIONS'] ?? 6);
const areas = { ...atomicAreas, 'random migrations': new RandomMigrations(seed).statements(migrations) };

test.each(Object.entries(areas))('%s', { timeout: 120_000 }, async (_area, statements) => {
  const warnings = warningsOf(pair.compute);
  const differences: string[] = [];
  for (const text of statements) differences.push((await pair.compare({ text })) ?? '');
  expect([...differences.filter((found) => found !== ''), ...warnings].join('\n')).toBe('');
});

test('others wait for the rows, and for those that their foreign keys need', async () => {
  const [sql, other] = [await pair.node.session(), await pair.node.session()];
  await sql.query(`CREATE TABLE owner (id int PRIMARY KEY); CREATE TABLE car (id int PRIMARY KEY, owner int REFERENCES owner);
    CREATE TABLE trip (car int REFERENCES car); CREATE TABLE claimed (id int); CREATE TABLE late (id int);
    INSERT INTO owner VALUES (1); INSERT INTO car VALUES (1, 1); INSERT INTO claimed VALUES (1)`);
  await sql.query(`BEGIN; DELETE FROM car; INSERT INTO car VALUES (2, NULL); SELECT FROM claimed FOR UPDATE;
    SAVEPOINT a; INSERT INTO late VALUES (1); ALTER TABLE car RENAME TO van; ROLLBACK TO a`);
  await other.query("SET lock_timeout = '50ms'");
  for (const statement of [
    'SELECT FROM car',
    'DELETE FROM owner',
    'INSERT INTO trip VALUES (2)',
    'SELECT FROM claimed FOR UPDATE',
  ])
    await expect(other.query(statement), statement).rejects.toMatchObject({ code: '55P03' });
  expect(await column(other, 'SELECT id FROM owner UNION ALL TABLE claimed UNION ALL TABLE late')).toEqual([
    1, 1,
  ]);
  const [pid] = await column(sql, 'SELECT pg_backend_pid()');
  await other.query(`RESET lock_timeout; SELECT pg_terminate_backend(${String(pid)})`);
  expect(await column(other, 'SELECT car::text FROM car')).toEqual(['(1,1)']);
  await other.query('DROP TABLE owner, car, trip, claimed, late');
});

test('only the changed rows are saved, and only if the DDL would wait for them', async () => {
  const [sql, other] = [await pair.node.session(), await pair.node.session()];
  await sql.query(`CREATE TABLE wide (id int PRIMARY KEY, v int) WITH (shard = 1); CREATE TABLE apart (id int) WITH (shard = 1);
    CREATE TABLE far (id int) WITH (shard = 2); INSERT INTO wide SELECT generate_series(1, 5000)`);
  await sql.query(`BEGIN; UPDATE wide SET v = 1 WHERE id < 4; INSERT INTO wide VALUES (0); INSERT INTO far VALUES (1);
    ALTER TABLE apart ADD v int`);
  expect(await column(other, 'SELECT count(v)::int FROM wide')).toEqual([0]);
  const before = await counter('Innodb_rows_read');
  // A lock of another table is no obstacle.
  await other.query('CREATE TABLE busy (id int) WITH (shard = 2)');
  await other.query('BEGIN; LOCK TABLE busy');
  await sql.query("SET LOCAL lock_timeout = '10s'; ALTER TABLE wide RENAME v TO w");
  await other.query('COMMIT');
  expect((await counter('Innodb_rows_read')) - before).toBeLessThan(1000);
  const saved = (await undoTables()).map((name) => name.replace(/^.*\./u, ''));
  expect(saved.length).toBe(1);
  expect((await rowsAt(pair.node, 1, `TABLE \`postgres_$$_public\`.${saved.join()}`)).length).toBe(4);
  expect(await column(other, 'TABLE far')).toEqual([]);
  await sql.query('ROLLBACK; DROP TABLE wide, apart, far, busy');
});

test('TRUNCATE deletes no row of a large table, and needs no DDL for a small one', async () => {
  const sql = await pair.node.session();
  await sql.query(`CREATE TABLE large (id int) WITH (shard = 1); CREATE TABLE small (id int) WITH (shard = 1);
    INSERT INTO large SELECT generate_series(1, 3000); INSERT INTO small VALUES (1)`);
  const [deletes, creations] = [await counter('Com_delete'), await counter('Com_create_table')];
  await sql.query('TRUNCATE large');
  expect([await counter('Com_delete'), await counter('Com_create_table')]).toEqual([deletes, creations + 1]);
  await sql.query('TRUNCATE small');
  expect([await counter('Com_delete'), await counter('Com_create_table')]).toEqual([
    deletes + 1,
    creations + 1,
  ]);
  expect(await column(sql, 'TABLE large UNION ALL TABLE small')).toEqual([]);
  await sql.query('DROP TABLE large, small');
});

test('while changes are copied, TRUNCATE deletes rows; those of a moving table are not committed for DDL', async () => {
  const sql = await pair.node.session();
  await sql.query(`SET kluster.small_table_rows = 0; CREATE TABLE moving (id int PRIMARY KEY) WITH (shard = 1);
    CREATE TABLE moved (id int) WITH (shard = 1); CREATE TABLE parted (id int) PARTITION BY LIST (id);
    CREATE TABLE part PARTITION OF parted DEFAULT WITH (shard = 1); CREATE TABLE still (id int) WITH (shard = 1);
    INSERT INTO moving VALUES (1); INSERT INTO moved VALUES (1); INSERT INTO parted VALUES (1)`);
  const cluster = pair.node.topology.cluster_id;
  const tables = (table: string) => ({
    clusterId: cluster,
    tables: [{ database: 'postgres_$$_public', table }],
  });
  const parted = {
    from: { cluster, database: 'postgres' },
    tables: [{ from: { schema: 'public', name: 'parted' } }],
  };
  const onMetadata = (statement: string) => rowsAt(pair.node, 'metadata', statement);
  await onMetadata(`INSERT INTO kluster_jobs (job_id, job_type, prepared, phase, user_name, locks, sealed_paras, paras, notes, submitted_at)
    SELECT jobs.*, 'forward', 'test', '[]', '', '{}', '[]', UTC_TIMESTAMP(3) FROM (VALUES
      ROW(1, 'expand_cluster', '${JSON.stringify(tables('moving'))}'), ROW(2, 'repartition_tables', '${JSON.stringify(parted)}')) AS jobs`);
  await onMetadata(`INSERT INTO cluster_scheduler_jobs (job_id, cluster_id, job_type, memo, job_info)
    VALUES (3, ${String(cluster)}, 'end_way_back', '', '${JSON.stringify({ move: tables('moved') })}')`);
  const deletes = await counter('Com_delete');
  await sql.query('TRUNCATE moving, moved, parted');
  expect((await counter('Com_delete')) - deletes).toBe(3);
  await expect(
    sql.query('BEGIN; INSERT INTO moving VALUES (2); SAVEPOINT a; ALTER TABLE still ADD v int'),
  ).rejects.toMatchObject({
    code: '55006',
    message: expect.stringContaining('job 1 is moving table "moving"'),
  });
  await sql.query('ROLLBACK; ALTER TABLE moved ADD v int');
  expect(await column(sql, 'TABLE moving')).toEqual([]);
  await onMetadata('DELETE FROM kluster_jobs');
  await sql.query('DROP TABLE moving, moved, parted, still');
});

test('what cannot be undone is refused, unless the session lets DDL commit its rows', async () => {
  const sql = await pair.node.session();
  const warnings = warningsOf(sql);
  await sql.query(`CREATE TABLE old (id int PRIMARY KEY, a text NOT NULL, b int UNIQUE) WITH (shard = 1)`);
  const direct =
    "SELECT kluster.execute_on_shard(1, 'INSERT INTO `postgres_$$_public`.old VALUES (1, ''x'', 1)')";
  await expect(sql.query(`BEGIN; ${direct}; ALTER TABLE old ADD c int`)).rejects.toMatchObject({
    code: '55006',
    hint: expect.stringContaining('kluster.autocommit_before_ddl'),
  });
  await sql.query('ROLLBACK; SET kluster.autocommit_before_ddl = on');
  await sql.query(`BEGIN; ALTER TABLE old ALTER a DROP NOT NULL; ${direct}; INSERT INTO old VALUES (2, NULL, 2);
    ALTER TABLE old ADD c int; INSERT INTO old VALUES (3, 'y', 3); ROLLBACK`);
  expect(warnings).toEqual(['the rows that this transaction has changed so far are committed now']);
  expect(await column(sql, 'SELECT old::text FROM old ORDER BY id')).toEqual(['(1,x,1)', '(2,"",2)']);
  await sql.query('BEGIN; ALTER TABLE old DROP CONSTRAINT old_b_key; UPDATE old SET b = 1');
  await expect(sql.query('ALTER TABLE old ADD c int')).rejects.toMatchObject({
    detail: expect.stringContaining('has dropped a key'),
  });
  await sql.query('ROLLBACK; DROP TABLE old');
});

const migration = `BEGIN; UPDATE fee SET amount = amount * 100; SAVEPOINT a; INSERT INTO fee VALUES (2, 5);
  UPDATE fee SET amount = amount + 1; ALTER TABLE fee ADD cents int; DELETE FROM fee WHERE id = 2; COMMIT`;

test('a transaction that loses its shard while the rows are saved cannot go on', async () => {
  const [sql, other] = [await pair.node.session(), await pair.node.session()];
  await sql.query(
    'CREATE TABLE fee (id int PRIMARY KEY, amount int) WITH (shard = 1); INSERT INTO fee VALUES (1, 10)',
  );
  const messages: unknown[] = [];
  sql.on('notice', ({ message }) => messages.push(message));
  await sql.query("SET kluster.fault_point = 'rows_saved:pause'; SET client_min_messages = log");
  const failed = expect(sql.query(migration)).rejects.toMatchObject({ code: '08006' });
  // Until then, the session that saves the rows has a transaction too.
  await expect.poll(() => messages, { timeout: 30_000 }).toContain('paused at rows_saved');
  expect(await undoTables()).toHaveLength(2);
  const branches =
    'SELECT trx_mysql_thread_id AS id FROM information_schema.INNODB_TRX WHERE trx_rows_modified > 0 AND trx_mysql_thread_id > 0';
  for (const { id } of await rowsAt(pair.node, 1, branches)) await rowsAt(pair.node, 1, `KILL ${String(id)}`);
  await failed;
  await expect(sql.query('ROLLBACK TO a; COMMIT')).rejects.toMatchObject({ code: '40001' });
  expect(await column(other, 'SELECT fee::text FROM fee')).toEqual(['(1,10)']);
  await other.query('DROP TABLE fee');
});

// Last, because they end all sessions.
test.each([
  ['rows_committed', '(1,10)'],
  ['ddl_before_log', '(1,10)'],
  ['ddl_after_log', '(1,1001,)'],
])('killed at %s, a migration has happened completely or not at all', async (point, row) => {
  const sql = await pair.node.session();
  await sql.query('CREATE TABLE fee (id int PRIMARY KEY, amount int); INSERT INTO fee VALUES (1, 10)');
  const after = await dieAt(
    pair.node,
    point,
    migration.replace('DELETE FROM fee WHERE id = 2', '$&; CREATE INDEX ON fee (cents)'),
  );
  expect(await column(after, 'SELECT fee::text FROM fee')).toEqual([row]);
  await after.query('DROP TABLE fee');
});

test('killed before its commit, TRUNCATE leaves a large table with its rows and keys', async () => {
  const sql = await pair.node.session();
  await sql.query(`CREATE TABLE large (id int PRIMARY KEY); CREATE TABLE below (id int REFERENCES large);
    INSERT INTO large SELECT generate_series(1, 3000); INSERT INTO below VALUES (1)`);
  const after = await dieAt(pair.node, 'ddl_before_log', 'TRUNCATE large CASCADE');
  expect(await column(after, 'SELECT count(*)::int FROM large UNION ALL TABLE below')).toEqual([3000, 1]);
  expect(await misplacedTables(pair.node, after)).toEqual([]);
  await after.query('DROP TABLE large, below');
});

test('signals to a session do not cost it a transaction', async () => {
  const sql = await pair.node.session();
  const pid = Number((await column(sql, 'SELECT pg_backend_pid()'))[0]);
  await sql.query('CREATE TABLE signalled (id int)');
  // PostgreSQL sends this signal itself, for example when catalogs have changed.
  let next = setImmediate(function send() {
    for (let count = 0; count < 5; count++) process.kill(pid, 'SIGUSR1');
    next = setImmediate(send);
  });
  try {
    for (let round = 0; round < 50; round++)
      await sql.query("BEGIN; COMMENT ON TABLE signalled IS 'a'; INSERT INTO signalled VALUES (1); COMMIT");
  } finally {
    clearImmediate(next);
  }
  expect(await column(sql, 'SELECT count(*)::int FROM signalled')).toEqual([50]);
  await sql.query('DROP TABLE signalled');
});
