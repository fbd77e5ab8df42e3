import { readFile } from 'node:fs/promises';
import type { Client } from 'pg';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { definitionsLock } from '../../../src/control/catalog/logs/definitions-lock.ts';
import { metadataProxy, moveMetadata, outcomeOf, valueOf } from '../../support/clusters/cluster-messages.ts';
import { whileFrozen } from '../../support/clusters/frozen-postgres.ts';
import {
  blockersOf,
  directly,
  expectTree,
  named,
  waitTree,
  warningsOf,
} from '../../support/clusters/waiting-sessions.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

/** The views of sessions and lock waits, and signals. The id of the second compute node gives the number that the first has. */

let node: ComputeNode;
let other: SecondComputeNode;
let admin: Client;

const otherName = 'comp1022001';
const password = 'Secret-1';
const patiently = { timeout: 20_000, interval: 50 };

const update = (table: string, id = 1): string => `UPDATE ${table} SET n = n + 1 WHERE id = ${String(id)}`;
const end = (session: number): string => `SELECT kluster.end_session(${String(session)})`;

const here = (name: string, first = '', user?: string) =>
  named(name, node.session('postgres', user === undefined ? undefined : { user, password }), first);
const there = (name: string, first = '', user?: string) =>
  named(name, other.session(user === undefined ? {} : { user, password }), first);

beforeAll(async () => {
  node = await startComputeNode(22_881, ['max_prepared_transactions=2']);
  admin = await node.session();
  await admin.query(`CREATE TABLE one (id int PRIMARY KEY, n int) WITH (shard = 1);
    CREATE SCHEMA "Other"; CREATE TABLE "Other"."tw o" (id int PRIMARY KEY, n int) WITH (shard = 2);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES one) WITH (shard = 2);
    CREATE ROLE ann LOGIN PASSWORD '${password}'; CREATE ROLE bob LOGIN PASSWORD '${password}';
    CREATE ROLE watcher LOGIN PASSWORD '${password}' IN ROLE pg_read_all_stats;
    CREATE ROLE operator LOGIN PASSWORD '${password}' IN ROLE pg_signal_backend;
    GRANT ALL ON one TO ann, bob`);
  await admin.query('CREATE DATABASE shop');
  await admin.query(
    'INSERT INTO one VALUES (1, 0), (2, 0), (3, 0); INSERT INTO "Other"."tw o" VALUES (1, 0)',
  );
});

describe('the only compute node', () => {
  it('shows and ends a wait without the metadata server', async () => {
    const [a, b] = [await here('a', `BEGIN; ${update('one')}`), await here('b')];
    const waiting = b.run(update('one'));
    await expect
      .poll(() => rowsAt(node, 'metadata', 'SELECT 1 FROM kluster_all_members WHERE alone'), patiently)
      .toHaveLength(1);
    (await metadataProxy(node)).freeze();
    await expectTree(admin, ['a', '  b | row lock | shard_1 | public.one']);
    expect(await warningsOf(admin, 'TABLE kluster.sessions')).toEqual([]);
    expect(await blockersOf(admin, b.pid)).toEqual([a.pid]);
    expect(await valueOf(admin, end(a.number))).toBe(true);
    expect(await waiting).toBe('done');
    await moveMetadata(node, node.metadata);
  });

  it('shows a wait for a row in pg_stat_activity, and no slow statement', async () => {
    const [a, b, slow] = [await here('a', `BEGIN; ${update('one')}`), await here('b'), await here('slow')];
    const waiting = [b.run(update('one')), slow.run("SELECT kluster.query_on_shard(1, 'SELECT SLEEP(4)')")];
    const locked = "SELECT array_agg(application_name) FROM pg_stat_activity WHERE wait_event_type = 'Lock'";
    await expect.poll(() => valueOf(admin, locked), patiently).toEqual(['b']);
    await a.run('ROLLBACK');
    expect(await Promise.all(waiting)).toEqual(['done', 'done']);
  });

  it('asks each shard once for all rows of pg_stat_activity', async () => {
    const a = await here('a', `BEGIN; ${update('one')}`);
    const waiters = await Promise.all(Array.from({ length: 8 }, () => here('b')));
    const waiting = waiters.map((each) => each.run(update('one')));
    await expectTree(admin, ['a', ...waiters.map(() => '  b | row lock | shard_1 | public.one')]);
    const rounds = async (): Promise<number> =>
      Number((await rowsAt(node, 2, "SHOW GLOBAL STATUS LIKE 'Com_xa_recover'"))[0]?.['Value']);
    const before = await rounds();
    const blocked = 'SELECT count(*)::int FROM pg_stat_activity WHERE cardinality(pg_blocking_pids(pid)) > 0';
    expect(await valueOf(admin, blocked)).toBe(8);
    expect((await rounds()) - before).toBe(1);
    await a.run('ROLLBACK');
    await Promise.all(waiting);
  });
});

describe('two compute nodes', () => {
  beforeAll(async () => {
    other = await startSecondComputeNode(node, 1_022_001, 22_882, ['max_connections=20']);
    await vi.waitUntil(
      async () => (await rowsAt(node, 'metadata', 'SELECT 1 FROM kluster_all_leases')).length === 2,
      patiently,
    );
  });

  it('show the same chain over both shards, and cancel and end its sessions', async () => {
    const a = await there('a', `BEGIN; ${update('one')}`);
    const b = await here('b', `BEGIN; ${update('"Other"."tw o"')}`);
    const c = await there('c');
    const waiting = [b.run(update('one')), c.run(update('"Other"."tw o"'))];
    const tree = [
      'a',
      '  b | row lock | shard_1 | public.one',
      '    c | row lock | shard_2 | "Other"."tw o"',
    ];
    const remote = await other.session();
    await expectTree(admin, tree);
    await expectTree(remote, tree);
    const chain = `SELECT session, compute_node, pid, state, blocked_by, wait_start >= query_start AS is_timed
      FROM kluster.sessions WHERE application IN ('a', 'b', 'c') ORDER BY application`;
    const rows = [
      {
        session: a.number,
        compute_node: otherName,
        pid: a.pid,
        state: 'idle in transaction',
        blocked_by: [],
        is_timed: null,
      },
      {
        session: b.number,
        compute_node: 'comp1',
        pid: b.pid,
        state: 'active',
        blocked_by: [a.number],
        is_timed: true,
      },
      {
        session: c.number,
        compute_node: otherName,
        pid: c.pid,
        state: 'active',
        blocked_by: [b.number],
        is_timed: true,
      },
    ];
    expect([(await admin.query(chain)).rows, (await remote.query(chain)).rows]).toEqual([rows, rows]);
    expect([await blockersOf(admin, b.pid), await blockersOf(admin, c.number)]).toEqual([
      [a.number],
      [b.pid],
    ]);

    expect(await valueOf(admin, `SELECT pg_cancel_backend(${String(c.number)})`)).toBe(true);
    expect(await waiting[1]).toBe('57014');
    const endBlockers = `SELECT pg_terminate_backend(unnest(pg_blocking_pids(${String(b.pid)})), 20000)`;
    expect(await valueOf(admin, endBlockers)).toBe(true);
    expect(await waiting[0]).toBe('done');
    expect(await a.run('SELECT')).not.toBe('done');
    expect(await c.run('SELECT')).toBe('done');
    await expectTree(admin, []);
  });

  it('follow locks of tables through the processes that hold them for other nodes', async () => {
    const a = await there('a', 'BEGIN; TABLE one');
    const [b, c] = [await here('b'), await there('c')];
    const altering = b.run('ALTER TABLE one ADD extra int');
    const tree = ['a', `  b | table lock | ${otherName} | public.one`];
    await expectTree(admin, tree);
    const reading = c.run('TABLE one');
    await expectTree(admin, [...tree, `    c | table lock | ${otherName} | public.one`]);
    // A session counts as waiting for another node only after the time of a usual answer.
    await expect
      .poll(async () => [await blockersOf(admin, b.pid), await blockersOf(a.client, c.pid)])
      .toEqual([[a.number], [b.number]]);
    await a.run('COMMIT');
    expect([await altering, await reading]).toEqual(['done', 'done']);
  });

  it('name the tables of other databases, and show a waiter below each of its holders', async () => {
    const shop = () => other.session({ database: 'shop' });
    await (await shop()).query('CREATE TABLE item (id int PRIMARY KEY)');
    const readers = [
      await named('a', shop(), 'BEGIN; TABLE item'),
      await named('a', shop(), 'BEGIN; TABLE item'),
    ];
    const locking = (await named('b', shop())).run('BEGIN; LOCK item; COMMIT');
    const branch = ['a', `  b | table lock | ${otherName} | public.item`];
    await expectTree(admin, [...branch, ...branch]);
    for (const reader of readers) await reader.run('COMMIT');
    expect(await locking).toBe('done');
  });

  it('show advisory locks of both', async () => {
    const a = await there('a', 'SELECT pg_advisory_lock(-7)');
    const [b, c] = [await here('b'), await here('c')];
    const first = b.run('SELECT pg_advisory_xact_lock(-7)');
    const tree = ['a', `  b | advisory lock | ${otherName} | -7`];
    await expectTree(admin, tree);
    const second = c.run('SELECT pg_advisory_xact_lock(-7)');
    await expectTree(admin, [...tree, '    c | advisory lock | comp1 | -7']);
    expect(await blockersOf(admin, b.pid)).toEqual([a.number]);
    await admin.query(end(a.number));
    expect([await first, await second]).toEqual(['done', 'done']);
  });

  it('show the check of a foreign key between shards', async () => {
    const a = await there('a', 'BEGIN; DELETE FROM one WHERE id = 3');
    const inserting = (await here('b')).run('INSERT INTO child VALUES (1, 3)');
    await expectTree(admin, ['a', '  b | row lock | shard_1 | public.one']);
    await a.run('ROLLBACK');
    expect(await inserting).toBe('done');
  });
});

describe('holders that are no session', () => {
  it('are a client of a shard, for a row and for a table', async () => {
    const b = await there('b');
    await directly(node, 1, async (client) => {
      await client.query('START TRANSACTION');
      await client.query(update('`postgres_$$_public`.one'));
      let waiting = b.run(update('one'));
      await expectTree(admin, ['MySQL client', '  b | row lock | shard_1 | public.one']);
      expect(await blockersOf(admin, b.number)).toEqual([0]);
      await client.query('ROLLBACK');
      await waiting;

      await client.query('LOCK TABLES `postgres_$$_public`.one WRITE');
      waiting = b.run('TABLE one');
      await expectTree(admin, ['MySQL client', '  b | metadata lock | shard_1 | public.one']);
      await client.query('UNLOCK TABLES');
      await waiting;

      await client.query('START TRANSACTION');
      await client.query('SELECT * FROM `postgres_$$_public`.one');
      waiting = b.run('ALTER TABLE one DROP extra, ADD more int');
      const tree = ['MySQL client', '  b | metadata lock | shard_1 | public.one'];
      await expectTree(admin, tree);
      // The statement asks for the lock only now and then.
      for (let look = 0; look < 5; look += 1) expect(await waitTree(admin)).toEqual(tree);
      await client.query('COMMIT');
      expect(await waiting).toBe('done');
    });
    await expectTree(admin, []);
  });

  it('are a prepared transaction, whatever its connection does afterwards', async () => {
    const b = await there('b');
    const holder = 'SELECT detail FROM kluster.lock_waits WHERE depth = 0';
    const tree = ['prepared transaction', '  b | row lock | shard_1 | public.one'];
    let waiting = Promise.resolve('');
    await directly(node, 1, async (client) => {
      for (const statement of [
        "XA START 'left'",
        update('`postgres_$$_public`.one'),
        "XA END 'left'",
        "XA PREPARE 'left'",
      ])
        await client.query(statement);
      waiting = b.run(update('one'));
      await expectTree(admin, tree);
      await client.query('START TRANSACTION');
      await client.query(update('`postgres_$$_public`.one', 2));
      expect(await waitTree(admin)).toEqual(tree);
    });
    expect(await valueOf(admin, holder)).toBe("XA transaction 'left' on shard_1");
    await directly(node, 1, (client) => client.query("XA ROLLBACK 'left'"));
    expect(await waiting).toBe('done');
  });

  it('are a commit that has reached only some shards', async () => {
    // No shard can compare these keys, so the compute node reads the referencing rows without locks.
    await admin.query(`CREATE TABLE span (length interval PRIMARY KEY) WITH (shard = 1); INSERT INTO span VALUES ('1 day');
      CREATE TABLE stay (id int PRIMARY KEY, length interval REFERENCES span) WITH (shard = 2)`);
    const name = "'77-1-1'";
    await directly(node, 2, async (client) => {
      for (const statement of [
        `XA START ${name}`,
        update('`postgres_$$_Other`.`tw o`'),
        `XA END ${name}`,
        `XA PREPARE ${name}`,
      ])
        await client.query(statement);
    });
    const deleting = (await there('b')).run('DELETE FROM span');
    try {
      await expectTree(admin, ['prepared transaction', '  b | commit | shard_2']);
    } finally {
      await directly(node, 2, (client) => client.query(`XA ROLLBACK ${name}`));
    }
    expect(await deleting).toBe('done');
  });

  it('are a job that keeps DDL out', async () => {
    const b = await there('b');
    let creating = Promise.resolve('');
    await directly(node, 'metadata', async (job) => {
      await job.rows('SELECT GET_LOCK(?, 10)', [definitionsLock(node.topology.metadata?.password ?? '')]);
      creating = b.run('CREATE TABLE late (id int PRIMARY KEY)');
      await expectTree(admin, ['job', '  b | definitions | metadata server']);
    });
    expect(await creating).toBe('done');
  });
});

describe('the compute nodes', () => {
  it('show statements only to their role and to pg_read_all_stats, and leave none on the metadata server', async () => {
    const statement = "SELECT 'my secret'";
    const a = await there('a', statement, 'ann');
    const seen = async (user: string): Promise<unknown> => {
      const question = `SELECT role, state, query FROM kluster.sessions WHERE session = ${String(a.number)}`;
      return (await (await node.session('postgres', { user, password })).query(question)).rows;
    };
    const whole = [{ role: 'ann', state: 'idle', query: statement }];
    expect([await seen('ann'), await seen('watcher')]).toEqual([whole, whole]);
    expect(await seen('bob')).toEqual([{ role: 'ann', state: null, query: '<insufficient privilege>' }]);
    expect(await rowsAt(node, 'metadata', 'SELECT 1 FROM kluster_all_questions')).toEqual([]);
  });

  it.for([
    ['the other', there],
    ['the same', here],
  ] as const)('signal sessions of %s node by the rules of PostgreSQL', async ([, target]) => {
    const [ann, root] = [await target('a', '', 'ann'), await target('root')];
    const cancel = async (user: string, session: number): Promise<string[]> => {
      const sender = await here('sender', '', user);
      return [
        await sender.run(`SELECT kluster.cancel_session(${String(session)})`),
        await sender.run(`SELECT pg_cancel_backend(${String(session)})`),
      ];
    };
    const [allowed, refused] = [
      ['done', 'done'],
      ['42501', '42501'],
    ];
    expect([await cancel('ann', ann.number), await cancel('operator', ann.number)]).toEqual([
      allowed,
      allowed,
    ]);
    expect([await cancel('bob', ann.number), await cancel('watcher', ann.number)]).toEqual([
      refused,
      refused,
    ]);
    expect(await cancel('operator', root.number)).toEqual(refused);
    const worker = await valueOf(
      root.client,
      "SELECT pid FROM pg_stat_activity WHERE backend_type = 'kluster member worker'",
    );
    expect(await outcomeOf(admin.query(end(root.number - root.pid + Number(worker))))).toBe('42501');
  });

  it('end no session that began at another time, and none for a number that nobody has', async () => {
    const a = await there('a');
    const started = await valueOf(
      a.client,
      'SELECT backend_start FROM pg_stat_activity WHERE pid = pg_backend_pid()',
    );
    const ends = async (session: number | null, time: unknown): Promise<unknown> =>
      (await admin.query<{ done: unknown }>('SELECT kluster.end_session($1, $2) AS done', [session, time]))
        .rows[0]?.done;
    for (const time of ['2000-01-01 00:00+00', '2020-01-01', 'infinity', '-infinity'])
      expect(await ends(a.number, time)).toBe(false);
    for (const session of [0, -1, -(2 ** 31), 2 ** 22, 2 ** 31 - 1])
      expect(await ends(session, null)).toBe(false);
    expect(await ends(null, null)).toBeNull();
    expect(await a.run('SELECT')).toBe('done');
    expect(await ends(a.number, started)).toBe(true);
  });

  it('reach a node without free connections', async () => {
    const a = await there('a', `BEGIN; ${update('one')}`, 'ann');
    await expect(Promise.all(Array.from({ length: 20 }, () => other.session()))).rejects.toThrow(
      'too many clients',
    );
    const waiting = (await here('b')).run(update('one'));
    await expectTree(admin, ['a', '  b | row lock | shard_1 | public.one']);
    await admin.query(end(a.number));
    expect(await waiting).toBe('done');
  });

  it('say that a frozen shard is missing, and show the others', async () => {
    const a = await there('a', `BEGIN; ${update('one')}`);
    const waiting = (await here('b')).run(update('one'));
    const [server] = await rowsAt(node, 2, 'SELECT @@pid_file AS file');
    await whileFrozen(Number(await readFile(String(server?.['file']), 'utf8')), async () => {
      await expectTree(admin, ['a', '  b | row lock | shard_1 | public.one']);
      expect(await warningsOf(admin, 'TABLE kluster.sessions')).toEqual([
        '01K01 shard shard_2 is missing: it does not answer',
      ]);
    });
    await a.run('ROLLBACK');
    await waiting;
  });

  it('say that a node with the earlier extension is missing', async () => {
    const setVersion = (version: string) =>
      rowsAt(
        node,
        'metadata',
        `UPDATE kluster_all_ddl_progress SET extension_version = '${version}' WHERE comp_id > 1`,
      );
    await expect
      .poll(async () => setVersion('1.5').then(() => warningsOf(admin, 'TABLE kluster.sessions')), patiently)
      .toEqual(['01K01 compute node 1022001 is missing: it has an earlier version of the extension']);
    await setVersion('1.7');
  });

  it('name the holder on a frozen node, and send it no signal afterwards', async () => {
    const a = await there('a', `BEGIN; ${update('one')}`);
    const b = await here('b');
    const waiting = b.run(update('one'));
    await whileFrozen(other.postgres.pid, async () => {
      await expectTree(admin, ['session', '  b | row lock | shard_1 | public.one']);
      expect(await warningsOf(admin, 'TABLE kluster.sessions')).toEqual([
        '01K01 compute node 1022001 is missing: it does not answer',
      ]);
      expect(await warningsOf(admin, 'SELECT kluster.local_sessions()')).toEqual([]);
      expect(await blockersOf(admin, b.pid)).toEqual([a.number]);
      expect(await outcomeOf(admin.query(end(a.number)))).toBe('08006');
    });
    await expectTree(admin, ['a', '  b | row lock | shard_1 | public.one']);
    expect([await a.run('COMMIT'), await waiting]).toEqual(['done', 'done']);
  });
});
