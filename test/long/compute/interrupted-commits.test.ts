import type { Client } from 'pg';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import {
  misplacedTables,
  openIntents,
  rowsAt,
  startSecondComputeNode,
  type SecondComputeNode,
} from '../../support/second-compute-node.ts';

let node: ComputeNode;
let other: SecondComputeNode;
let admin: Client;

beforeAll(async () => {
  node = await startComputeNode(15_987, [], { hasLogs: true });
  other = await startSecondComputeNode(node, 2, 15_988);
  admin = await node.session();
  for (const shard of [1, 2])
    await admin.query(`CREATE TABLE on_${shard} (id int PRIMARY KEY) WITH (shard = ${shard})`);
});

const outcome = (session: Client, statement: string) =>
  session.query(statement).then(
    () => 'done',
    (error) => error.code,
  );

const cancel = (statement: string) =>
  admin.query("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE state = 'active' AND query = $1", [
    statement,
  ]);

/** Waits for a row, and returns its first value. */
const found = (server: number | 'metadata', query: string) =>
  vi.waitFor(
    async () => {
      const [row] = await rowsAt(node, server, query);
      expect(row).toBeDefined();
      return String(Object.values(row ?? {})[0]);
    },
    { timeout: 30_000 },
  );

/** Runs `work` while another session of shard 1 has what `statements` have locked. */
async function whileLocked(statements: string[], work: () => Promise<unknown>) {
  const [shard] = node.shards;
  if (shard === undefined) throw new Error('no shard');
  await withMysql(
    { hostaddr: shard.hostaddr, port: shard.port, ...node.topology.account },
    AbortSignal.timeout(60_000),
    async (session) => {
      for (const statement of statements) await session.query(statement);
      await work();
    },
  );
}

const committer = "SELECT ID FROM information_schema.PROCESSLIST WHERE INFO LIKE 'XA COMMIT%'";
const appender = `SELECT PROCESSLIST_ID FROM performance_schema.data_locks
  JOIN performance_schema.threads USING (THREAD_ID) WHERE OBJECT_NAME LIKE 'ddl_ops_log%'`;

test('a cancel during a commit on one shard does not report a failure', async () => {
  const session = await node.session();
  await session.query('BEGIN; INSERT INTO on_1 VALUES (1)');
  let committed: Promise<unknown> | undefined;
  await whileLocked(['FLUSH TABLES WITH READ LOCK'], async () => {
    committed = outcome(session, 'COMMIT');
    await found(1, committer);
    await cancel('COMMIT');
  });
  expect(await committed).toBe('done');
  expect((await session.query('SELECT FROM on_1 WHERE id = 1')).rowCount).toBe(1);
  expect(await outcome(session, 'SELECT pg_cancel_backend(pg_backend_pid()), pg_sleep(60)')).toBe('57014');
});

test('a cancel ends the wait for a commit that hangs, with an unknown result', async () => {
  const session = await node.session();
  await session.query('BEGIN; INSERT INTO on_1 VALUES (2)');
  await whileLocked(['FLUSH TABLES WITH READ LOCK'], async () => {
    const committed = outcome(session, 'COMMIT');
    await found(1, committer);
    await cancel('COMMIT');
    expect(await committed).toBe('08007');
  });
});

test('a cancel stops a loop of commits', async () => {
  const loop =
    'DO $$ BEGIN FOR i IN 1000..1000000 LOOP INSERT INTO on_1 VALUES (i); COMMIT; END LOOP; END $$';
  const ended = outcome(await node.session(), loop);
  await expect.poll(async () => (await admin.query('SELECT FROM on_1 WHERE id = 1010')).rowCount).toBe(1);
  await cancel(loop);
  expect(await ended).toBe('57014');
});

test('rows are not committed without the DDL of their transaction', async () => {
  const session = await node.session();
  await session.query(`BEGIN; CREATE TABLE lost (id int PRIMARY KEY) WITH (shard = 1);
    INSERT INTO lost VALUES (1); INSERT INTO on_2 VALUES (3); SET LOCAL kluster.fault_point = 'after_prepare:pause'`);
  const committed = outcome(session, 'COMMIT');
  const prepared = async () => (await admin.query("SELECT kluster.query_on_shard(2, 'XA RECOVER')")).rowCount;
  await expect.poll(prepared, { timeout: 30_000 }).toBe(1);
  await rowsAt(node, 'metadata', `KILL ${await found('metadata', appender)}`);
  expect(await committed).toBe('40001');
  await expect.poll(() => openIntents(node), { timeout: 30_000 }).toBe(0);
  expect((await admin.query('SELECT FROM on_2 WHERE id = 3')).rowCount).toBe(0);
  expect(await misplacedTables(node, admin)).toEqual([]);
});

test.for(['kept', 'killed'])(
  'DDL is not undone if its commit is cancelled and its connection %s',
  async (fate) => {
    const session = await node.session();
    await session.query(`BEGIN; CREATE TABLE ${fate} (id int PRIMARY KEY)`);
    const delay = async (microseconds: number) => {
      await rowsAt(node, 'metadata', `SET GLOBAL binlog_group_commit_sync_delay = ${microseconds}`);
    };
    await delay(1_000_000);
    onTestFinished(() => delay(0));
    const committed = outcome(session, 'COMMIT');
    const connection = await found('metadata', `${appender} AND PROCESSLIST_INFO = 'COMMIT'`);
    if (fate === 'killed') await rowsAt(node, 'metadata', `KILL ${connection}`);
    await cancel('COMMIT');
    expect(fate === 'kept' ? ['done'] : ['08007', 'done']).toContain(await committed);
    await delay(0);
    for (const reader of [admin, await other.session()])
      await expect.poll(() => outcome(reader, `TABLE ${fate}`), { timeout: 30_000 }).toBe('done');
  },
);

test('a drop that is repeated later does not hit a new table of that name', async () => {
  const [dropper, creator] = [await node.session(), await other.session()];
  const [create, table] = [
    'CREATE TABLE again WITH (shard = 1) AS SELECT 1 AS id',
    '`postgres_$$_public`.again',
  ];
  await dropper.query(create);
  await creator.query('BEGIN; CREATE SCHEMA begun');
  await dropper.query("SET kluster.ddl_lock_timeout = '1s'");
  await whileLocked(['BEGIN', `SELECT * FROM ${table}`], () => dropper.query('DROP TABLE again'));
  // As if only the answer of the shard had been lost.
  await rowsAt(node, 1, `DROP TABLE ${table}`);
  expect(await outcome(creator, create)).toBe('40001');
  await creator.query('ROLLBACK');
  await creator.query(create);
  expect(await openIntents(node)).toBe(0);
  expect((await dropper.query('TABLE again')).rows).toEqual([{ id: 1 }]);
});

test.for([
  {
    name: 'a name before a generated one is freed',
    before: 'CREATE TABLE named (id int PRIMARY KEY); ALTER TABLE named RENAME TO former',
    first: 'DROP TABLE former',
    second: 'CREATE TABLE named (id int PRIMARY KEY)',
  },
  {
    name: 'the function of a new index becomes volatile',
    before: "CREATE FUNCTION same(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'",
    first: 'ALTER FUNCTION same VOLATILE',
    second: 'CREATE INDEX ON on_2 (same(id))',
  },
])('DDL fails if $name meanwhile', async ({ before, first, second }) => {
  const [one, two] = [await node.session(), await node.session()];
  await one.query(before);
  await one.query(`BEGIN; ${first}`);
  const ended = outcome(two, second);
  const waiting = async () => (await admin.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount;
  await expect.poll(waiting, { timeout: 30_000 }).toBe(1);
  await one.query('COMMIT');
  expect(await ended).toBe('40001');
});

test.for([
  {
    before: "CREATE TYPE grade AS ENUM ('low', 'high'); CREATE TYPE graderange AS RANGE (subtype = grade)",
    first: "CREATE VIEW graded AS SELECT '{[low,high]}'::grademultirange",
    second: "ALTER TYPE grade RENAME VALUE 'low' TO 'poor'",
  },
  {
    before: "CREATE TYPE state AS ENUM ('new'); CREATE MATERIALIZED VIEW states AS SELECT 'new'::state",
    first: 'REFRESH MATERIALIZED VIEW states',
    second: "ALTER TYPE state RENAME VALUE 'new' TO 'open'",
  },
])('$first is not committed after another node has renamed its label', async ({ before, first, second }) => {
  const [one, two] = [await node.session(), await other.session()];
  await one.query(before);
  await one.query(`BEGIN; ${first}`);
  await two.query("SET kluster.ddl_follow_timeout = '100ms'");
  await two.query(second);
  expect(await outcome(one, 'COMMIT')).toBe('40001');
});
