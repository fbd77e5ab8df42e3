import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { heardOn, patiently, valueOf } from '../../support/clusters/cluster-messages.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';
import { numberAt, ofCluster, sentDuring, sessions } from '../../support/clusters/metadata-cost.ts';

/** What two compute nodes cost the metadata server. */

let node: ComputeNode;
let other: SecondComputeNode;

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

const connections = (): Promise<number> => numberAt(node, `SELECT COUNT(*) ${ofCluster}`);
const sleepers = (): Promise<number> =>
  numberAt(node, `SELECT COUNT(*) ${ofCluster} AND STATE = 'User sleep'`);

/** For each node. */
async function statementsPerSecond(): Promise<number> {
  const sent = await sentDuring(node, () => sleep(4000));
  return sent.includes('Connect') ? Infinity : sent.length / 2 / 4;
}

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
      const sent = await sentDuring(node, async () => {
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
    const sent = await sentDuring(node, async () => {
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
});
