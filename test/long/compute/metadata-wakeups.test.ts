import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import {
  metadataProxy,
  moveMetadata,
  heardOn,
  outcomeOf,
  patiently,
  valueOf,
} from '../../support/clusters/cluster-messages.ts';
import {
  connectsDuring,
  numberAt,
  ofCluster,
  sentDuring,
  sessions,
} from '../../support/clusters/metadata-cost.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

/** Compute nodes miss no change, and are quiet while nothing changes. The cluster grows from one node to three. */

let node: ComputeNode;
let other: SecondComputeNode;
let third: SecondComputeNode;

beforeAll(async () => {
  node = await startComputeNode(22_573);
  await (await node.session()).query('CREATE TABLE one (id int PRIMARY KEY); CREATE SEQUENCE numbers');
});

/** Statements a second for each node, while locks are held or awaited. */
const withLocks = 10;

async function expectQuiet(nodes: number, most = 5): Promise<void> {
  let perSecond = Infinity;
  for (let round = 0; round < 8 && perSecond > most; round += 1) {
    const sent = await sentDuring(node, () => sleep(4000));
    perSecond = sent.length / nodes / 4;
  }
  expect(perSecond).toBeLessThanOrEqual(most);
}

const pair = (): Promise<[Client, Client]> => Promise.all([node.session(), other.session()]);

/** A notification, a lock and DDL reach the second session. */
async function expectInStep(here: Client, there: Client): Promise<void> {
  const heard = await heardOn(there, 'news');
  await here.query("ALTER TABLE one ADD n int; NOTIFY news, 'added'");
  await expect.poll(() => heard, patiently).toEqual(['added']);
  await there.query('ALTER TABLE one DROP n');
  expect(await outcomeOf(here.query('SELECT n FROM one'))).toBe('42703');
}

/** Those of the statements in docs/tasks/failures.md that work while the metadata server refuses connections. */
async function workWithoutMetadata(): Promise<string[]> {
  const session = await node.session();
  await session.query(`CREATE TABLE IF NOT EXISTS left_part (n int) WITH (shard = 1);
      CREATE TABLE IF NOT EXISTS right_part (n int) WITH (shard = 2); CREATE SEQUENCE IF NOT EXISTS held`);
  await session.query("SELECT nextval('held') FROM generate_series(1, 20); SET kluster.failover_timeout = 1");
  onTestFinished(() => moveMetadata(node, node.metadata));
  await (await metadataProxy(node)).stop();
  await sleep(1500);
  const statements = {
    'one shard': 'INSERT INTO left_part VALUES (1)',
    query: 'TABLE left_part UNION TABLE right_part',
    nextval: "SELECT nextval('held')",
    'two shards': 'INSERT INTO left_part VALUES (2); INSERT INTO right_part VALUES (2)',
    notify: 'NOTIFY news',
    advisory: 'SELECT pg_advisory_xact_lock(9)',
    lock: 'SELECT 1; LOCK left_part',
    setval: "SELECT setval('held', 1)",
    ddl: 'CREATE TABLE never (n int)',
  };
  const working: string[] = [];
  for (const [name, statement] of Object.entries(statements)) {
    const outcome = await outcomeOf(session.query(statement));
    expect(outcome, name).toMatch(/^(done|08001|08006)$/);
    if (outcome === 'done') working.push(name);
  }
  expect(await valueOf(session, 'SELECT max(n) FROM left_part')).toBe(1);
  return working;
}

describe('one compute node', () => {
  it('does much without the metadata server', async () => {
    expect(await workWithoutMetadata()).toEqual([
      'one shard',
      'query',
      'nextval',
      'notify',
      'advisory',
      'lock',
    ]);
  });

  it('is quiet', () => expectQuiet(1));
});

describe('two compute nodes', () => {
  beforeAll(async () => {
    other = await startSecondComputeNode(node, 2, 22_574);
  });

  it('read the summary rarely without news, and are still woken', async () => {
    const summaries = async (): Promise<number> =>
      (await sentDuring(node, () => sleep(4000))).filter((text) => text === 'EXECUTE summary').length;
    await expect.poll(summaries, patiently).toBe(2);
    await expectInStep(...(await pair()));
  });

  it.each(['LOCK one', 'CREATE TABLE unfinished (id int)'])(
    'are quiet in a transaction after %s',
    async (statement) => {
      const [here] = await pair();
      await here.query(`BEGIN; ${statement}`);
      await expectQuiet(2, withLocks);
    },
  );

  it.each([
    ['the same', 1],
    ['the other', 1],
    ['the other', 10],
  ])('are quiet while sessions wait for an advisory lock of %s node: %i', async (where, count) => {
    const waiters = await sessions(count, node);
    const holder = await (where === 'the same' ? node : other).session();
    await holder.query('SELECT pg_advisory_lock(1)');
    const granted = waiters.map((session) =>
      outcomeOf(session.query('SELECT pg_advisory_xact_lock_shared(1)')),
    );
    await expectQuiet(2, withLocks);
    await holder.query('SELECT pg_advisory_unlock(1)');
    expect(new Set(await Promise.all(granted))).toEqual(new Set(['done']));
  });

  it('only read, and write to one shard, without the metadata server', async () => {
    const there = await other.session();
    await expect.poll(() => outcomeOf(there.query('TABLE one')), patiently).toBe('done');
    expect(await workWithoutMetadata()).toEqual(['one shard', 'query']);
  });

  it('find a deadlock with a wait that has settled', async () => {
    const [here, there] = await pair();
    await here.query('BEGIN; SELECT pg_advisory_xact_lock(2)');
    await there.query("SET statement_timeout = '30s'; BEGIN; SELECT pg_advisory_xact_lock(3)");
    const first = outcomeOf(here.query('SELECT pg_advisory_xact_lock(3)'));
    await sleep(8000);
    const second = outcomeOf(there.query('SELECT pg_advisory_xact_lock(2)'));
    expect((await Promise.all([first, second])).sort()).toEqual(['40P01', 'done']);
  });

  it('draw the values of a sequence in the order of the calls', async () => {
    const [here, there] = await pair();
    const last = [];
    for (const session of [here, there, here, there])
      last.push(await valueOf(session, "SELECT max(nextval('numbers'))::int FROM generate_series(1, 200)"));
    expect(last).toEqual([200, 400, 600, 800]);
  });

  it('see the sessions of each other', async () => {
    const [here, there] = await pair();
    await there.query('BEGIN; SELECT 42');
    const found = "SELECT count(*)::int FROM kluster.sessions WHERE query = 'BEGIN; SELECT 42'";
    await expect.poll(() => valueOf(here, found), patiently).toBe(1);
  });

  it('share statistics', async () => {
    const [here, there] = await pair();
    await here.query('INSERT INTO one SELECT generate_series(1, 30)');
    await here.query('ANALYZE one');
    // Less than the pause between two readings without a wake-up.
    await expect
      .poll(() => valueOf(there, "SELECT reltuples FROM pg_class WHERE relname = 'one'"), { timeout: 15_000 })
      .toBe(30);
  });

  it('deliver the notifications of both in one order', async () => {
    const lists = await Promise.all((await pair()).map((session) => heardOn(session, 'news')));
    await Promise.all(
      (await pair()).map(async (session, index) => {
        for (let round = 0; round < 50; round += 1)
          await session.query(`NOTIFY news, '${String(2 * round + index)}'`);
      }),
    );
    await expect.poll(() => lists.map((heard) => heard.length), patiently).toEqual([100, 100]);
    expect(lists[0]).toEqual(lists[1]);
  });

  it.each(['waker', 'member worker', 'messenger', 'definitions launcher'])(
    'stay in step when a %s is terminated',
    async (worker) => {
      const [here, there] = await pair();
      const end = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'kluster ${worker}'`;
      expect(await valueOf(there, end)).toBe(true);
      await expectInStep(here, there);
    },
  );

  it('stay in step when the metadata server has closed all connections', async () => {
    const [here, there] = await pair();
    for (const row of await rowsAt(node, 'metadata', `SELECT ID ${ofCluster}`))
      await outcomeOf(rowsAt(node, 'metadata', `KILL ${String(row['ID'])}`));
    await expectInStep(here, there);
    await expect
      .poll(() => numberAt(node, `SELECT COUNT(*) ${ofCluster} AND STATE = 'User sleep'`), patiently)
      .toBe(2);
  });

  it('notify with a long lease that the metadata server has lost', async () => {
    const here = await node.session();
    const configure = async (value: string): Promise<void> => {
      await here.query(`ALTER SYSTEM SET kluster.advisory_lock_lease = ${value}`);
      await here.query('SELECT pg_reload_conf()');
    };
    onTestFinished(() => configure('DEFAULT'));
    await configure('600');
    await expect
      .poll(() => numberAt(node, 'SELECT MAX(seconds) FROM kluster_all_leases'), patiently)
      .toBe(600);
    await rowsAt(node, 'metadata', 'DELETE FROM kluster_all_leases WHERE comp_id = 1');
    await here.query('SET kluster.failover_timeout = 8');
    expect(await outcomeOf(here.query('NOTIFY news'))).toBe('done');
  });

  it('keep their connections with a manager that has no table for questions', async () => {
    await rowsAt(node, 'metadata', 'RENAME TABLE kluster_questions TO hidden_questions');
    onTestFinished(async () => {
      await rowsAt(node, 'metadata', 'RENAME TABLE hidden_questions TO kluster_questions');
    });
    await Promise.all([node.postgres.restart(), other.postgres.restart()]);
    await expectInStep(...(await pair()));
    expect(await connectsDuring(node, () => sleep(4000))).toBeLessThan(10);
  });
});

describe('three compute nodes', () => {
  beforeAll(async () => {
    third = await startSecondComputeNode(node, 3, 22_577);
  });

  it('are in step', async () => expectInStep(await third.session(), await other.session()));

  it('are quiet', () => expectQuiet(3));

  it('get a lock without a stopped node, and are quiet then', async () => {
    await third.postgres.stop();
    await (await node.session()).query('BEGIN; LOCK one; COMMIT');
    await expectQuiet(2);
  });
});
