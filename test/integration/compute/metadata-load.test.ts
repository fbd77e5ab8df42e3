import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { heardOn, patiently, valueOf } from '../../support/clusters/cluster-messages.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

/** What two compute nodes cost the metadata server. */

let node: ComputeNode;
let other: SecondComputeNode;

const quota = 32;
const workersOfNode = 7;
const soon = { ...patiently, interval: 2 };

beforeAll(async () => {
  node = await startComputeNode(22_571, ['max_connections=120']);
  other = await startSecondComputeNode(node, 2, 22_572, ['max_connections=120']);
  for (const shard of [1, 2]) await rowsAt(node, shard, 'SET GLOBAL max_connections = 600');
  await (
    await node.session()
  ).query(`CREATE TABLE one (id serial PRIMARY KEY) WITH (shard = 1);
    CREATE TABLE two (id int PRIMARY KEY) WITH (shard = 2)`);
});

const numberAt = async (sql: string): Promise<number> =>
  Number(Object.values((await rowsAt(node, 'metadata', sql))[0] ?? {})[0]);

const ofCluster = "FROM information_schema.PROCESSLIST WHERE USER = 'kluster_compute_1'";
const connections = (): Promise<number> => numberAt(`SELECT COUNT(*) ${ofCluster}`);
const sleepers = (): Promise<number> => numberAt(`SELECT COUNT(*) ${ofCluster} AND STATE = 'User sleep'`);

/** The statements of the compute nodes during the work, and `Connect` for each new connection. */
async function sentDuring(work: () => Promise<unknown>): Promise<string[]> {
  await rowsAt(node, 'metadata', 'TRUNCATE mysql.general_log');
  await rowsAt(node, 'metadata', "SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON");
  await work();
  await rowsAt(node, 'metadata', 'SET GLOBAL general_log = OFF');
  const rows = await rowsAt(
    node,
    'metadata',
    `SELECT IF(command_type = 'Query', CONVERT(LEFT(argument, 120) USING utf8mb4), 'Connect') AS text FROM mysql.general_log
      WHERE user_host LIKE '%kluster_compute%' AND command_type IN ('Query', 'Connect')`,
  );
  return rows.map((row) => String(row['text']));
}

/** For each node. */
async function statementsPerSecond(): Promise<number> {
  const begun = performance.now();
  const sent = await sentDuring(() => sleep(4000));
  return sent.includes('Connect') ? Infinity : sent.length / 2 / ((performance.now() - begun) / 1000);
}

const sessions = (count: number, at: { session(): Promise<Client> }): Promise<Client[]> =>
  Promise.all(Array.from({ length: count }, () => at.session()));

let lastId = 1000;
function transfer(session: Client): Promise<unknown> {
  const id = String((lastId += 1));
  return session.query(`INSERT INTO one VALUES (${id}); INSERT INTO two VALUES (${id})`);
}

async function freeze(session: Client, worker: string): Promise<void> {
  const pid = Number(
    await valueOf(session, `SELECT pid FROM pg_stat_activity WHERE backend_type = 'kluster ${worker}'`),
  );
  expect(pid).toBeGreaterThan(1);
  process.kill(pid, 'SIGSTOP');
  onTestFinished(() => void process.kill(pid, 'SIGCONT'));
}

describe('idle compute nodes', () => {
  it('send at most five statements a second, also with a listener and an advisory lock', async () => {
    const [here, there] = [await node.session(), await other.session()];
    await there.query('TABLE one; LISTEN news');
    await here.query('SELECT pg_advisory_lock(1)');
    await expect.poll(statementsPerSecond, patiently).toBeLessThanOrEqual(5);
  });

  it.each(["NOTIFY news, 'a'", 'BEGIN; LOCK one; COMMIT', "COMMENT ON TABLE one IS 'a'"])(
    'are woken by %s',
    async (statement) => {
      const here = await node.session();
      await expect.poll(sleepers, patiently).toBe(2);
      const sent = await sentDuring(async () => {
        for (let round = 0; round < 10; round += 1) {
          await here.query(statement);
          await expect.poll(sleepers, soon).toBe(2);
        }
      });
      expect(
        sent.filter((text) => text.startsWith("DO GET_LOCK(CONCAT_WS(' ', 'kluster sleep'")).length,
      ).toBeGreaterThan(4);
    },
  );

  it('get locks, DDL and notifications while a waker is frozen', async () => {
    const [here, there] = [await node.session(), await other.session()];
    const heard = await heardOn(there, 'news');
    await freeze(there, 'waker');
    await here.query("ALTER TABLE two ADD COLUMN n int; NOTIFY news, 'added'");
    await expect.poll(() => heard, patiently).toEqual(['added']);
    await there.query('ALTER TABLE two DROP COLUMN n');
    await expect(here.query('SELECT n FROM two')).rejects.toMatchObject({ code: '42703' });
  });
});

describe('sessions', () => {
  it('commit on two shards without a connection of their own', async () => {
    const all = [...(await sessions(40, node)), ...(await sessions(40, other))];
    const sent = await sentDuring(async () => {
      for (const session of all) await transfer(session);
    });
    expect(sent.filter((text) => text.includes('commit_log')).length).toBeGreaterThanOrEqual(all.length);
    // Those of the workers for statistics.
    expect(sent.filter((text) => text === 'Connect').length).toBeLessThan(8);
  });

  it('commit while the decision writer is frozen', async () => {
    const session = await node.session();
    await freeze(session, 'decision writer');
    await transfer(session);
    await transfer(session);
    expect(await valueOf(session, 'SELECT (SELECT max(id) FROM one) + (SELECT max(id) FROM two)')).toBe(
      2 * lastId,
    );
  });

  it('keep no connection when they are idle, also in a transaction or after an error', async () => {
    const all = await sessions(12, node);
    const work =
      "SELECT setval('one_id_seq', 1), pg_advisory_lock_shared(2), (SELECT count(*) FROM one JOIN two USING (id))";
    for (const [index, session] of all.entries()) {
      await session.query(index % 3 === 0 ? `${work}; NOTIFY news` : `BEGIN; ${work}`);
      if (index % 3 !== 2) continue;
      await expect(session.query('SELECT 1 / 0')).rejects.toMatchObject({ code: '22012' });
      await expect(session.query('SELECT 1')).rejects.toMatchObject({ code: '25P02' });
    }
    await expect.poll(connections, { timeout: 25_000 }).toBeLessThanOrEqual(2 * workersOfNode);
    for (const session of all) await session.query(`ROLLBACK; ${work}`);
  });

  it('wait for each other instead of exceeding the quota', async () => {
    const all = await sessions(60, node);
    const blocker = rowsAt(
      node,
      'metadata',
      'SELECT SLEEP(25) FROM kluster_all_turns WHERE id = 0 FOR UPDATE',
    ).catch(() => []);
    const blocking =
      "SELECT MAX(ID) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT SLEEP(25)%' AND STATE = 'User sleep'";
    await expect.poll(() => numberAt(blocking), patiently).toBeGreaterThan(0);
    const heard = await heardOn(await other.session(), 'news');
    const sent = Promise.all(all.map((session, index) => session.query(`NOTIFY news, '${String(index)}'`)));
    const waiting = () => numberAt(`SELECT COUNT(*) ${ofCluster} AND INFO LIKE 'INSERT INTO kluster_turns%'`);
    await expect.poll(waiting, patiently).toBeGreaterThanOrEqual(quota);
    await transfer(await node.session());
    expect(await waiting()).toBe(quota);
    await rowsAt(node, 'metadata', `KILL QUERY ${String(await numberAt(blocking))}`);
    await Promise.all([blocker, sent]);
    await expect.poll(() => heard.length, patiently).toBe(all.length);
  });
});
