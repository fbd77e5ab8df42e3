import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { definitionsLock } from '../../../src/control/catalog/logs/definitions-lock.ts';
import { heardOn, isFree, outcomeOf, patiently, valueOf } from '../../support/clusters/cluster-messages.ts';
import {
  connectsDuring,
  holdAtMetadata,
  numberAt,
  ofCluster,
  sessions,
} from '../../support/clusters/metadata-cost.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

/** Sessions and their connections to the metadata server. */

let node: ComputeNode;
let other: SecondComputeNode;

const many = 36;
const bothShards = 'SELECT ((SELECT count(*) FROM one) - (SELECT count(*) FROM two))::int';

beforeAll(async () => {
  node = await startComputeNode(22_575, ['max_connections=120']);
  other = await startSecondComputeNode(node, 2, 22_576, ['max_connections=120']);
  for (const where of [1, 2, 'metadata'] as const)
    await rowsAt(node, where, 'SET GLOBAL max_connections = 600');
  await (
    await node.session()
  ).query(`CREATE TABLE one (id int PRIMARY KEY) WITH (shard = 1);
    CREATE TABLE two (id int PRIMARY KEY) WITH (shard = 2); CREATE SEQUENCE numbers`);
});

beforeEach(async () => {
  await expect.poll(() => numberAt(node, 'SELECT COUNT(*) FROM kluster_all_lockers'), patiently).toBe(0);
});

let lastId = 0;
function transfer(): string {
  const id = String((lastId += 1));
  return `INSERT INTO one VALUES (${id}); INSERT INTO two VALUES (${id})`;
}

const running = (start: string): Promise<number> =>
  numberAt(node, `SELECT COUNT(*) ${ofCluster} AND INFO LIKE '${start}%'`);

async function impatientSession(): Promise<Client> {
  const session = await node.session();
  await session.query('SET kluster.failover_timeout = 1; SET kluster.connect_timeout = 3');
  return session;
}

/** As while a job switches tables. The result lets the DDL go on. */
async function letDefinitionsWait(): Promise<() => Promise<void>> {
  const all = await sessions(many, node);
  const password = node.topology.metadata?.password ?? '';
  const release = await holdAtMetadata(node, `DO GET_LOCK('${definitionsLock(password)}', 30)`);
  const ended = all.map((session, index) =>
    outcomeOf(session.query(`BEGIN; CREATE SCHEMA tenant${String(index)}; ROLLBACK`)),
  );
  const end = async (): Promise<void> => {
    await release();
    await Promise.all(ended);
  };
  onTestFinished(end);
  const waiting = () => running('SELECT GET_LOCK');
  await expect.poll(waiting, patiently).toBeGreaterThan(0);
  // Until no more arrive.
  for (let before = 0; before < (await waiting()); await sleep(1500)) before = await waiting();
  return end;
}

describe('while many sessions wait for a job with their DDL', () => {
  it.each(["SELECT nextval('numbers')", 'SELECT pg_try_advisory_lock(1)'])(
    'another one runs %s',
    async (statement) => {
      const session = await impatientSession();
      await letDefinitionsWait();
      expect(await outcomeOf(session.query(statement))).toBe('done');
    },
  );

  it('another one reads two shards', async () => {
    const session = await node.session();
    await session.query("SET statement_timeout = '8s'");
    await letDefinitionsWait();
    expect(await valueOf(session, bothShards)).toBe(0);
  });

  it('an advisory lock can be released', async () => {
    const [here, there] = [await node.session(), await other.session()];
    await here.query('SELECT pg_advisory_lock(2)');
    await letDefinitionsWait();
    await here.query('SELECT pg_advisory_unlock(2)');
    await expect.poll(() => isFree(there, 2), patiently).toBe(true);
  });

  it('a committed transaction keeps its notification', async () => {
    const [here, there] = [await impatientSession(), await other.session()];
    const heard = await heardOn(there, 'news');
    await here.query("NOTIFY news, 'first'");
    const release = await holdAtMetadata(node, 'SELECT 1 FROM kluster_all_turns WHERE id = 0 FOR UPDATE');
    const sent = here.query(`${transfer()}; NOTIFY news, 'second'`);
    await expect.poll(() => running('INSERT INTO kluster_turns'), patiently).toBe(1);
    const end = await letDefinitionsWait();
    await release();
    await sent;
    await end();
    await here.query("NOTIFY news, 'last'");
    await expect.poll(() => heard, patiently).toContain('last');
    expect(heard).toEqual(['first', 'second', 'last']);
  });

  it('a commit whose decision is slow has a known result', async () => {
    const session = await impatientSession();
    await letDefinitionsWait();
    const release = await holdAtMetadata(node, `LOCK TABLES commit_log_${node.topology.cluster_name} READ`);
    // There is no manager that would end it.
    onTestFinished(async () => {
      for (const { hostaddr, port } of node.shards)
        await withMysql(
          { hostaddr, port, ...node.topology.account },
          AbortSignal.timeout(30_000),
          async (shard) => {
            for (const row of await shard.query('XA RECOVER'))
              await shard.query(`XA COMMIT '${String(row['data'])}'`);
          },
        );
    });
    const outcome = outcomeOf(session.query(transfer()));
    await expect.poll(() => running('INSERT INTO%commit_log'), patiently).toBeGreaterThan(0);
    await sleep(3500);
    await release();
    expect(await outcome).toBe('done');
  });
});

describe('many open transactions', () => {
  it.each([
    'TABLE kluster.table_changes',
    'SELECT count(*) FROM kluster.statements()',
    "SELECT nextval('numbers'), pg_advisory_xact_lock_shared(3)",
    'CREATE TABLE plain_# (id int PRIMARY KEY)',
    'CREATE TABLE whole_# (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE part_# PARTITION OF whole_# FOR VALUES IN (#)',
  ])('can have run %s', async (statement) => {
    let done = 0;
    for (let index = 0; index < many && done === index; index += 1) {
      const session = await impatientSession();
      const text = `BEGIN; ${statement.replaceAll('#', String(index))}`;
      if ((await outcomeOf(session.query(text))) === 'done') done += 1;
    }
    expect(done).toBe(many);
    // A new group of partitions has a user lock until the commit.
    const kept = statement.includes('PARTITION') ? many : 0;
    const holders = statement.includes('CREATE') ? many : 0;
    await expect
      .poll(() => numberAt(node, `SELECT COUNT(*) ${ofCluster}`), patiently)
      .toBeLessThanOrEqual(20 + kept + holders);
  });
});

describe('a pool of 50 sessions', () => {
  it.each([bothShards, 'SELECT pg_advisory_xact_lock(pg_backend_pid())'])(
    'does not connect for each %s',
    async (statement) => {
      const all = await sessions(50, node);
      const connects = await connectsDuring(node, () =>
        Promise.all(
          all.map(async (session) => {
            for (let round = 0; round < 20; round += 1) await session.query(statement);
          }),
        ),
      );
      expect(connects).toBeLessThanOrEqual(4 * all.length);
    },
  );

  it('waits at the limit of the account', async () => {
    const limit = (count: number) =>
      rowsAt(node, 'metadata', `ALTER USER kluster_compute_1 WITH MAX_USER_CONNECTIONS ${String(count)}`);
    await limit(20);
    onTestFinished(async () => {
      await limit(0);
    });
    const outcomes = (await sessions(50, node)).map((session) =>
      outcomeOf(session.query("SELECT setval('numbers', 1)")),
    );
    expect(new Set(await Promise.all(outcomes))).toEqual(new Set(['done']));
  });

  it('does not connect again and again while it waits for an advisory lock', async () => {
    const holder = await other.session();
    await holder.query('SELECT pg_advisory_lock(4)');
    const all = await sessions(50, node);
    const granted = Promise.all(
      all.map((session) => session.query('SELECT pg_advisory_xact_lock_shared(4)')),
    );
    const claims = 'SELECT COUNT(*) FROM kluster_all_advisory_locks WHERE NOT is_granted';
    await expect.poll(() => numberAt(node, claims), patiently).toBe(all.length);
    await sleep(15_000);
    const connects = await connectsDuring(node, () => sleep(5000));
    await holder.query('SELECT pg_advisory_unlock(4)');
    await granted;
    expect(connects).toBeLessThanOrEqual(all.length);
  });

  it('is no longer counted when it is terminated', async () => {
    const admin = await impatientSession();
    await admin.query('NOTIFY news');
    const release = await holdAtMetadata(node, 'SELECT 1 FROM kluster_all_turns WHERE id = 0 FOR UPDATE');
    const ended = (await sessions(50, node)).map((session) => outcomeOf(session.query('NOTIFY pool')));
    await expect.poll(() => running('INSERT INTO kluster_turns'), patiently).toBeGreaterThanOrEqual(32);
    await admin.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query = 'NOTIFY pool'");
    await release();
    await Promise.all(ended);
    const connects = await connectsDuring(node, async () => {
      for (let round = 0; round < 20; round += 1) await admin.query('NOTIFY news');
    });
    expect(connects).toBeLessThan(10);
  });
});

describe('a connection that has rested', () => {
  it('leaves a transaction its DDL, values, locks and notifications', async () => {
    const [here, there] = [await node.session(), await other.session()];
    const heard = await heardOn(there, 'rested');
    await here.query(`BEGIN; CREATE TABLE late (id serial PRIMARY KEY); INSERT INTO late DEFAULT VALUES;
      SELECT pg_advisory_xact_lock(5); NOTIFY rested, 'a'; SAVEPOINT s; ALTER TABLE late ADD n int; SELECT pg_sleep(2.5)`);
    expect(await isFree(there, 5)).toBe(false);
    await here.query(`ROLLBACK TO s; INSERT INTO late DEFAULT VALUES; ${transfer()}; COMMIT`);
    expect((await there.query('TABLE late ORDER BY id')).rows).toEqual([{ id: 1 }, { id: 2 }]);
    await expect.poll(() => heard, patiently).toEqual(['a']);
  });

  it('can be needed at the moment of its end', async () => {
    const work = "SELECT setval('numbers', 1), pg_advisory_lock_shared(6), pg_advisory_unlock_shared(6)";
    const outcomes = await Promise.all(
      (await sessions(12, node)).map((session, index) =>
        outcomeOf(session.query(`${work}; SELECT pg_sleep(${String(0.992 + index / 1000)}); ${work}`)),
      ),
    );
    expect(new Set(outcomes)).toEqual(new Set(['done']));
  });
});

describe('commits on two shards', () => {
  it.each(['pg_terminate_backend', 'pg_cancel_backend'])(
    'all succeed during %s of the decision writer',
    async (signal) => {
      const admin = await node.session();
      const before = Number(await valueOf(admin, 'SELECT count(*) FROM one'));
      await Promise.all(
        (await sessions(6, node)).map(async (session, index) => {
          for (let round = 0; round < 40; round += 1) {
            await session.query(transfer());
            if (index === 0 && round % 5 === 4)
              await admin.query(
                `SELECT ${signal}(pid) FROM pg_stat_activity WHERE backend_type = 'kluster decision writer'`,
              );
          }
        }),
      );
      expect(await valueOf(admin, 'SELECT count(*)::int FROM one JOIN two USING (id)')).toBe(before + 240);
    },
  );
});
