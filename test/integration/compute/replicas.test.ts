import { Client } from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { applierBlockers } from '../../../src/base/engines/mysql/replication/lock-holders.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { startMetadataServer, type MetadataServer } from '../../support/metadata-server.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';
import { follow, processOf, runAt, withServer } from '../../support/shards/replicated-shard.ts';

/** Shard 1 has the primary 1 and the replicas 11 and 12. A read from a stopped replica shows itself by its old value. */

let node: ComputeNode;
let other: SecondComputeNode;
let primary: MetadataServer;
let first: MetadataServer;
let second: MetadataServer;
let admin: Client;
let generation = 1;

const patiently = { timeout: 20_000, interval: 20 };
const counter = 'SELECT n FROM counter WHERE id = 1';
const manyRows = 3000;

beforeAll(async () => {
  const hasLogs = true;
  [node, first, second] = await Promise.all([
    startComputeNode(15_981, ['autovacuum=off'], { hasLogs }),
    startMetadataServer({ hasLogs }),
    startMetadataServer({ hasLogs }),
  ]);
  primary = node.shards[0] ?? expect.unreachable();
  [other] = await Promise.all([
    startSecondComputeNode(node, 2, 15_982, ['autovacuum=off']),
    follow(first, primary),
    follow(second, primary),
  ]);
  admin = await node.session();
  await sendWeights({});
  // The wide rows do not fit into the buffers of a connection.
  await admin.query(`CREATE TABLE counter (id int PRIMARY KEY, n int) WITH (shard = 1);
    CREATE TABLE far (id int PRIMARY KEY, n int) WITH (shard = 2);
    CREATE TABLE wide (id int PRIMARY KEY, n int, filler text) WITH (shard = 1);
    CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY LIST (id);
    CREATE TABLE parts_1 PARTITION OF parts FOR VALUES IN (1) WITH (shard = 1);
    CREATE TABLE parts_2 PARTITION OF parts DEFAULT WITH (shard = 2);
    CREATE ROLE reporter LOGIN PASSWORD 'secret'; GRANT ALL ON counter TO reporter;
    ALTER ROLE reporter SET kluster.read_from = replicas; ALTER ROLE reporter SET kluster.max_replica_lag = '1h'`);
  await admin.query(`INSERT INTO counter VALUES (1, 0); INSERT INTO far VALUES (1, 0); INSERT INTO parts VALUES (1), (2);
    INSERT INTO wide SELECT id, 0, repeat('x', 5000) FROM generate_series(1, ${String(manyRows)}) AS id`);
});
afterAll(() => Promise.all([first.stop(), second.stop()]));

async function sendWeights(weights: Readonly<Record<number, number>>): Promise<void> {
  generation += 1;
  const nodes = Object.entries({ 1: primary, 11: first, 12: second }).map(
    ([id, { hostaddr: host, port }]) => {
      return { id: Number(id), host, port, primary: id === '1', ro_weight: weights[Number(id)] ?? 0 };
    },
  );
  const shards = node.topology.shards.map((shard) => (shard.id === 1 ? { ...shard, nodes } : shard));
  await admin.query('SELECT kluster.set_topology($1)', [
    JSON.stringify({ ...node.topology, generation, shards }),
  ]);
}

const column = async (session: Client, text: string): Promise<unknown[]> =>
  (await session.query({ text, rowMode: 'array' })).rows.map((row: unknown[]) => row[0]);
const value = async (session: Client, text = counter): Promise<unknown> => (await column(session, text))[0];
const objections = (session: Client): Promise<unknown[]> =>
  column(session, 'SELECT left_out FROM kluster.replicas WHERE NOT is_primary ORDER BY node_id');
const onReplicas = (statement: string): Promise<unknown> =>
  Promise.all([runAt(first, statement), runAt(second, statement)]);

async function reader(source = 'replicas'): Promise<Client> {
  const session = await node.session();
  await session.query(`SET kluster.read_from = '${source}'; SET kluster.max_replica_lag = '1h'`);
  return session;
}

/** The node that serves a read of the session. */
async function serverOf(session: Client): Promise<number> {
  const plan = (await column(session, `EXPLAIN ANALYZE ${counter}`)).join('\n');
  return Number(/Replica Node: (\d+)/u.exec(plan)?.[1] ?? 1);
}

/** Waits until both replicas have everything, and the compute node knows it. */
async function caughtUp(): Promise<void> {
  await onReplicas('START REPLICA');
  await admin.query('UPDATE counter SET n = 0');
  await expect.poll(() => objections(admin), patiently).toEqual([null, null]);
}

/** Afterwards the counter is 0 on the replicas, and 1 on the primary. */
async function stopReplicas(): Promise<void> {
  await caughtUp();
  await onReplicas('STOP REPLICA SQL_THREAD');
  await admin.query('UPDATE counter SET n = 1');
}

test('by default, nothing connects to a replica', async () => {
  expect(await serverOf(admin)).toBe(1);
  expect(await column(admin, 'SELECT ro_weight FROM pg_shard_node')).toEqual([0, 0, 0, 0]);
  expect(await column(admin, "SELECT pid FROM pg_stat_activity WHERE backend_type ~ 'watcher'")).toEqual([]);
  expect(await runAt(first, "SELECT ID FROM information_schema.PROCESSLIST WHERE USER = 'compute'")).toEqual(
    [],
  );
});

test('queries use a replica, and send nothing to the primary', async () => {
  await stopReplicas();
  const session = await reader();
  await session.query(`PREPARE lookup (int) AS SELECT n FROM counter WHERE id = $1`);
  const questions = "SELECT kluster.query_on_shard(1, $$SHOW SESSION STATUS LIKE 'Com_select'$$)";
  const joined =
    'SELECT sum(n)::int FROM generate_series(1, 50) AS g, LATERAL (SELECT n FROM counter WHERE id = g LIMIT 1) c';
  await value(session, joined);
  const before = await value(session, questions);
  for (let turn = 0; turn < 10; turn += 1) expect(await value(session, 'EXECUTE lookup(1)')).toBe(0);
  expect(await value(session, joined)).toBe(0);
  await session.query(`BEGIN; SAVEPOINT a; DECLARE rows CURSOR FOR ${counter}`);
  expect([await value(session, 'FETCH rows'), await value(session)]).toEqual([0, 0]);
  await session.query('COMMIT');
  await session.query(`DO $$ BEGIN ASSERT (${counter}) = 0; END $$`);
  expect(await value(session, questions)).toEqual(before);
  expect(await value(await node.session('postgres', { user: 'reporter', password: 'secret' }))).toBe(0);
});

test('statements that change, lock or need one moment read the primary', async () => {
  const session = await reader();
  await session.query(`CREATE TEMP TABLE seen (n int);
    CREATE FUNCTION pg_temp.count() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN (${counter}); END $$`);
  await stopReplicas();
  const both = `SELECT (${counter}) FROM far`;
  const cases: readonly (readonly [before: string, read: string, seen: number])[] = [
    ['', counter, 0],
    ['', 'SELECT pg_temp.count()', 0],
    ['SET LOCAL kluster.consistent_reads = off', both, 0],
    ['', both, 1],
    ['', `SELECT (${counter}) FROM parts WHERE id = 1`, 0],
    [both, counter, 1],
    ['SET TRANSACTION ISOLATION LEVEL REPEATABLE READ', counter, 1],
    ['', `INSERT INTO seen ${counter} RETURNING n`, 1],
    ['', 'UPDATE far SET n = pg_temp.count() RETURNING n', 1],
    ['SELECT FROM far FOR UPDATE', counter, 1],
    ['SELECT pg_advisory_xact_lock(1)', counter, 1],
    [`CREATE TEMP TABLE copied AS ${counter}`, 'TABLE copied', 1],
    ['', counter, 0],
    // Last, because a lock on this shard counts as a write.
    ['', `${counter} FOR SHARE`, 1],
  ];
  for (const [before, read, seen] of cases) {
    await session.query(`BEGIN; ${before}`);
    expect.soft(await value(session, read), `${before}; ${read}`).toBe(seen);
    await session.query('ROLLBACK');
  }
});

test('a session sees its own writes, also if it chooses replicas afterwards', async () => {
  await stopReplicas();
  const [single, double, late, stranger] = [
    await reader(),
    await reader(),
    await reader('primary'),
    await reader(),
  ];
  await single.query('UPDATE counter SET n = 2');
  expect(await value(single)).toBe(2);
  await double.query('UPDATE counter SET n = 3; UPDATE far SET n = 3');
  expect(await value(double)).toBe(3);
  await late.query('UPDATE counter SET n = 4');
  await late.query('SET kluster.read_from = replicas');
  expect(await value(late)).toBe(4);
  expect(await objections(late)).toEqual(Array(2).fill('it lacks rows that this session must see'));
  expect(await value(stranger)).toBe(0);
  await stranger.query('SET kluster.own_writes = role');
  expect(await value(stranger)).toBe(4);
  await caughtUp();
  for (const session of [single, double, late, stranger]) expect(await serverOf(session)).toBeGreaterThan(1);
});

test('on the socket of poolers, a session sees the writes of its role', async () => {
  await stopReplicas();
  const login = { user: 'reporter', password: 'secret' };
  const host = String(await value(admin, 'SHOW unix_socket_directories'));
  const pooled = new Client({ host, port: node.address.port, database: 'postgres', ...login });
  await pooled.connect();
  onTestFinished(() => pooled.end());
  expect(await value(pooled)).toBe(0);
  await (await node.session('postgres', login)).query('UPDATE counter SET n = 2');
  expect([await value(pooled), await value(await node.session('postgres', login))]).toEqual([2, 0]);
});

test('a replica is left out while it lags, also behind a commit that is only prepared', async () => {
  await stopReplicas();
  const session = await reader();
  await session.query('SET kluster.max_replica_lag = 200');
  const lagging = Array(2).fill('its lag is above kluster.max_replica_lag');
  await expect.poll(() => objections(session), patiently).toEqual(lagging);
  expect(await value(session)).toBe(1);
  await caughtUp();
  await expect.poll(() => serverOf(session), patiently).toBeGreaterThan(1);
  const change = 'UPDATE `postgres_$$_public`.counter SET n = 5';
  await runAt(primary, "XA START '1-2-3'", change, "XA END '1-2-3'", "XA PREPARE '1-2-3'");
  await expect.poll(() => objections(session), patiently).toEqual(lagging);
  await runAt(primary, "XA COMMIT '1-2-3'");
  expect(await value(session)).toBe(5);
});

test.each([
  ['here', 'ALTER TABLE counter ADD more int'],
  ['there', 'ALTER TABLE counter DROP more'],
  ['there', 'BEGIN; TRUNCATE counter; ROLLBACK'],
  ['here', "SET LOCAL kluster.local_ddl = on; ALTER FOREIGN TABLE counter OPTIONS (SET shard '1')"],
])('replicas are left out until they have DDL from %s: %s', async (where, statement) => {
  await stopReplicas();
  expect(await value(await reader())).toBe(0);
  await (await (where === 'here' ? node : other).session()).query(statement);
  const session = await reader();
  expect(await value(session)).toBe(1);
  expect(await objections(session)).toEqual(Array(2).fill('it lacks recent DDL'));
});

test('sessions are spread by the weights, and follow their changes', async () => {
  const sessions: Client[] = [];
  for (let count = 0; count < 12; count += 1) sessions.push(await reader('any'));
  const spread = async (): Promise<number[]> => {
    const servers = await Promise.all(sessions.map(serverOf));
    return [1, 11, 12].map((id) => servers.filter((server) => server === id).length);
  };
  const isNear = async (wanted: readonly number[]): Promise<boolean> =>
    (await spread()).every(
      (count, at) => Math.abs(count - (wanted[at] ?? 0)) <= Math.min(wanted[at] ?? 0, 1),
    );
  onTestFinished(() => sendWeights({}));
  await caughtUp();
  await expect.poll(() => isNear([4, 4, 4]), patiently).toBe(true);
  await sendWeights({ 11: 3, 12: 1 });
  await expect.poll(() => isNear([0, 9, 3]), patiently).toBe(true);
  await sendWeights({ 11: -1 });
  await expect.poll(() => isNear([6, 0, 6]), patiently).toBe(true);
  expect(await objections(admin)).toEqual(['its weight gives it no reads', null]);
});

test('UPDATE pg_shard_node gives the weights to the manager with its commit', async () => {
  const stored = async (): Promise<unknown[]> =>
    (await rowsAt(node, 'metadata', 'SELECT ro_weight FROM shard_nodes ORDER BY id')).map(
      (row) => row['ro_weight'],
    );
  await runAt(
    node.metadata,
    `USE ${node.metadata.currentDatabase}`,
    'SET foreign_key_checks = 0',
    `INSERT INTO shard_nodes (id, hostaddr, port, user_name, passwd, shard_id, db_cluster_id, svr_node_id)
       VALUES (1, 'a', 1, '', '', 1, 2, 1), (11, 'a', 11, '', '', 1, 1, 1), (12, 'a', 12, '', '', 1, 1, 1)`,
    'INSERT INTO kluster_topology (cluster_id, generation) VALUES (1, 5)',
  );
  onTestFinished(() => sendWeights({}));
  const session = await node.session();
  await session.query('BEGIN; UPDATE pg_shard_node SET ro_weight = 9; ROLLBACK');
  // In the metadata, this node belongs to another cluster.
  await expect(session.query('UPDATE pg_shard_node SET ro_weight = 9 WHERE id = 1')).rejects.toThrow(
    'keeps no',
  );
  const reporter = await node.session('postgres', { user: 'reporter', password: 'secret' });
  await expect(reporter.query('UPDATE pg_shard_node SET ro_weight = 9')).rejects.toThrow('permission denied');
  const updating = session.query('UPDATE pg_shard_node SET ro_weight = 23 - 2 * id::int WHERE id > 10');
  await expect.poll(stored, patiently).toEqual([0, 1, -1]);
  await sendWeights({ 11: 1, 12: -1 });
  await updating;
  expect(await column(session, 'SELECT ro_weight FROM pg_shard_node ORDER BY id')).toEqual([0, 0, 1, -1]);
  expect(await rowsAt(node, 'metadata', 'SELECT 1 FROM kluster_topology WHERE generation = 6')).toHaveLength(
    1,
  );
});

/** A session on the first replica, whose cursor has returned 10 rows. */
async function readerInResult(): Promise<Client> {
  await sendWeights({ 11: 1 });
  const session = await reader();
  await admin.query('UPDATE counter SET n = 0');
  await session.query('SET kluster.own_writes = role');
  await expect.poll(() => serverOf(session), patiently).toBe(11);
  await session.query(
    'BEGIN; DECLARE rows CURSOR FOR SELECT id, n, filler FROM wide ORDER BY id; MOVE 10 IN rows',
  );
  return session;
}

const restOfRows = Array.from({ length: manyRows - 10 }, (_, index) => index + 11);

test('a result goes on when its replica disconnects it for DDL, unless its rows have changed', async () => {
  const [lucky, unlucky] = [await readerInResult(), await readerInResult()];
  await runAt(primary, 'ALTER TABLE `postgres_$$_public`.wide ALTER n SET DEFAULT 1');
  const blockers = () => withServer(first, applierBlockers);
  await expect.poll(blockers, patiently).toMatchObject([{ user: 'compute' }, { user: 'compute' }]);
  for (const { connection } of await blockers()) await runAt(first, `KILL ${String(connection)}`);
  await lucky.query('DELETE FROM counter');
  expect(await column(lucky, 'FETCH ALL rows')).toEqual(restOfRows);
  await admin.query('UPDATE wide SET n = 1 WHERE id = 1');
  await expect(unlucky.query('MOVE ALL IN rows')).rejects.toMatchObject({ code: '40001' });
});

test('reads go on when their replica freezes', async () => {
  const inResult = await readerInResult();
  const [single, parallel] = [await reader(), await reader()];
  await parallel.query('SET kluster.consistent_reads = off');
  for (let turn = 0; turn < 6; turn += 1) await value(single);
  expect([await serverOf(single), await serverOf(parallel)]).toEqual([11, 11]);
  const unconnected = await reader();
  const pid = await processOf(first);
  process.kill(pid, 'SIGSTOP');
  onTestFinished(() => void process.kill(pid, 'SIGCONT'));
  expect(
    await Promise.all([
      column(inResult, 'FETCH ALL rows'),
      value(single),
      value(unconnected),
      value(parallel, 'SELECT sum(id)::int FROM (SELECT id FROM parts OFFSET 0) AS ids'),
    ]),
  ).toEqual([restOfRows, 0, 0, 3]);
  expect(await objections(admin)).toContain('it does not answer');
});

test('a dead replica, and one with transactions of its own, are left out', async () => {
  const inResult = await readerInResult();
  process.kill(await processOf(first), 'SIGKILL');
  expect(await column(inResult, 'FETCH ALL rows')).toEqual(restOfRows);
  await sendWeights({});
  const session = await reader();
  await expect.poll(() => serverOf(session), patiently).toBe(12);
  await runAt(second, 'UPDATE `postgres_$$_public`.counter SET n = 99');
  await expect
    .poll(() => objections(session), patiently)
    .toEqual(['it cannot be reached', 'it has transactions that the primary lacks']);
  expect(await value(session)).toBe(0);
});
