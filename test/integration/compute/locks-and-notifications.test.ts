import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { beforeAll, describe, expect, it } from 'vitest';
import {
  heardOn,
  isFree,
  metadataProxy,
  moveMetadata,
  outcomeOf,
  patiently,
  valueOf,
} from '../../support/clusters/cluster-messages.ts';
import { someoneWaits } from '../../support/clusters/lock-waits.ts';
import { blockersOf, expectTree, named } from '../../support/clusters/waiting-sessions.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

/** Advisory locks, notifications and deadlocks. test/long/lost-compute-node.test.ts has the failures of a compute node. */

let node: ComputeNode;
let other: SecondComputeNode;

beforeAll(async () => {
  node = await startComputeNode(22_481);
  await (
    await node.session()
  ).query(`CREATE TABLE one (id int PRIMARY KEY, n int) WITH (shard = 1);
    CREATE TABLE two (id int PRIMARY KEY, n int) WITH (shard = 2);
    INSERT INTO one VALUES (1, 0), (2, 0), (3, 0); INSERT INTO two VALUES (1, 0)`);
});

// pg_restore --jobs does this. The first statement must not take the index for a change of its own.
it('a partition gets an index in the middle of ALTER TABLE ONLY of its parent', async () => {
  const [a, b, gate] = [await node.session(), await node.session(), await node.session()];
  await a.query(`CREATE TABLE part (id int NOT NULL, made int) PARTITION BY RANGE (id);
    CREATE TABLE part_high PARTITION OF part DEFAULT`);
  await gate.query('BEGIN; LOCK pg_constraint IN SHARE MODE');
  // The partition is known to this session, which then needs no lock on the parent.
  await b.query('TABLE part_high');
  const key = outcomeOf(a.query('ALTER TABLE ONLY part ADD CONSTRAINT part_pkey PRIMARY KEY (id)'));
  const waiting =
    "SELECT count(*)::int FROM pg_locks WHERE relation = 'pg_constraint'::regclass AND NOT granted";
  await expect.poll(() => valueOf(gate, waiting), patiently).toBe(1);
  const index = await outcomeOf(
    b.query("SET lock_timeout = '20s'; CREATE INDEX part_high_made_idx ON part_high (made)"),
  );
  await gate.query('COMMIT');
  expect([index, await key]).toEqual(['done', 'done']);
});

const both = (): Promise<[Client, Client]> => Promise.all([node.session(), other.session()]);

const stored = async (table: string, condition = 'TRUE'): Promise<number> =>
  (await rowsAt(node, 'metadata', `SELECT 1 FROM kluster_all_${table} WHERE ${condition}`)).length;

const waitFor = (count: number): Promise<void> =>
  expect.poll(() => stored('advisory_locks', 'NOT is_granted'), patiently).toBe(count);

/** Runs the first statements in transactions, then the second ones at once. Returns how these have ended, sorted. */
async function crossed(...steps: (readonly [Client, string, string])[]): Promise<string[]> {
  for (const [session, first] of steps)
    await session.query(`BEGIN; SET LOCAL statement_timeout = '40s'; ${first}`);
  const outcomes = steps.map(async ([session, , second]) => {
    const outcome = await outcomeOf(session.query(second));
    await session.query('ROLLBACK');
    return outcome;
  });
  return (await Promise.all(outcomes)).toSorted();
}

const lock = (key: number): string => `SELECT pg_advisory_xact_lock(${String(key)})`;
const update = (table: string, id = 1): string => `UPDATE ${table} SET n = n + 1 WHERE id = ${String(id)}`;

describe('the only compute node', () => {
  it('needs no metadata server for locks and notifications', async () => {
    const [session, rival] = [await node.session(), await node.session()];
    const proxy = await metadataProxy(node);
    proxy.freeze();
    const heard = await heardOn(rival, 'news');
    await session.query("SELECT pg_advisory_lock(1), pg_notify('news', 'a'); NOTIFY news, 'b'");
    expect(await isFree(rival, 1)).toBe(false);
    await session.query('SELECT pg_advisory_unlock(1)');
    expect(await isFree(rival, 1)).toBe(true);
    expect(heard).toEqual(['a', 'b']);
    await moveMetadata(node, node.metadata);
    expect([await stored('turns'), await stored('leases')]).toEqual([0, 0]);
  });

  it('finds a deadlock between an advisory lock and a row', async () => {
    const [a, b] = [await node.session(), await node.session()];
    expect(await crossed([a, lock(1), update('one')], [b, update('one'), lock(1)])).toEqual([
      '40P01',
      'done',
    ]);
  });
});

describe('a compute node that is added', () => {
  let session: Client;
  let heard: readonly string[];

  beforeAll(async () => {
    session = await node.session();
    heard = await heardOn(await node.session(), 'news');
    await session.query('SELECT pg_advisory_lock(1), pg_advisory_lock_shared(2, 3)');
    await session.query(`BEGIN; ${lock(4)}`);
    other = await startSecondComputeNode(node, 2, 22_482);
  });

  it('finds the locks and listeners from before', async () => {
    const added = await other.session();
    const tries = async (): Promise<unknown[]> => [
      await isFree(added, 1),
      await isFree(added, '2, 3'),
      await isFree(added, 4),
    ];
    expect(await tries()).toEqual([false, false, false]);
    await added.query("NOTIFY news, 'joined'");
    await expect.poll(() => heard, patiently).toEqual(['joined']);
    await session.query('COMMIT');
    expect(await tries()).toEqual([false, false, true]);
    await session.query('SELECT pg_advisory_unlock_all()');
    expect(await tries()).toEqual([true, true, true]);
  });
});

/** test/long/compute/sessions.test.ts has all kinds of waits, the privileges and the failures. */
describe('a wait for a session of another compute node', () => {
  it('is shown, and ends with that session, also if this one waits itself', async () => {
    const a = await named('a', node.session(), `BEGIN; ${update('one')}`);
    const b = await named('b', other.session(), `BEGIN; ${update('one', 2)}`);
    const c = await named('c', node.session());
    const waiting = [b.run(update('one')), c.run(update('one', 2))];
    await expectTree(a.client, [
      'a',
      '  b | row lock | shard_1 | public.one',
      '    c | row lock | shard_1 | public.one',
    ]);
    expect(await blockersOf(a.client, c.pid)).toEqual([b.number]);
    await a.client.query('SELECT pg_terminate_backend($1)', [b.number]);
    expect(await Promise.all(waiting)).toEqual(['57P01', 'done']);
    await a.run('ROLLBACK');
  });
});

describe('an advisory lock', () => {
  it.for([
    ['', '7'],
    ['', '-9223372036854775807'],
    ['', '-1, 2'],
    ['_shared', '7'],
    ['_shared', '7, -8'],
  ])('in mode lock%s with key %s holds on the other compute node', async ([mode = '', key = '']) => {
    const [a, b] = await both();
    for (const kind of ['advisory', 'try_advisory', 'advisory_xact', 'try_advisory_xact']) {
      await a.query(`BEGIN; SELECT pg_${kind}_lock${mode}(${key})`);
      expect([await isFree(b, key), await isFree(b, key, '_shared')], kind).toEqual([false, mode !== '']);
      await a.query('COMMIT');
      expect(await isFree(b, key), kind).toBe(kind.endsWith('xact'));
      expect(await valueOf(a, `SELECT pg_advisory_unlock${mode}(${key})`)).toBe(!kind.endsWith('xact'));
      expect(await isFree(b, key), kind).toBe(true);
    }
  });

  it('is counted, and follows savepoints, as in PostgreSQL', async () => {
    const [a, b] = await both();
    const steps = [
      ['SELECT pg_advisory_lock(1), pg_advisory_lock(1); SELECT pg_advisory_unlock(1)', false],
      [`BEGIN; ${lock(1)}; SELECT pg_advisory_unlock(1)`, false],
      ['ROLLBACK', true],
      [`BEGIN; SAVEPOINT s; ${lock(1)}`, false],
      ['ROLLBACK TO s', true],
      [
        `${lock(1)}; RELEASE s; SAVEPOINT t; ${lock(1)}; ROLLBACK TO t; SELECT pg_advisory_unlock_all()`,
        false,
      ],
      ['SELECT pg_advisory_lock(1); ROLLBACK', false],
      ['DISCARD ALL', true],
      [`DO $$ BEGIN PERFORM pg_advisory_lock(1); RAISE 'no'; EXCEPTION WHEN OTHERS THEN END $$`, false],
      ['SELECT pg_advisory_lock_shared(1), pg_advisory_unlock(1)', false],
      ['SELECT pg_advisory_unlock_shared(1)', true],
    ] as const;
    for (const [statement, expected] of steps) {
      await a.query(statement);
      expect(await isFree(b, 1), statement).toBe(expected);
    }
    expect(await stored('advisory_locks')).toBe(0);
  });

  it('belongs to its database and its form of key, and ends with its session', async () => {
    const [a, b] = await both();
    await a.query('SELECT pg_advisory_lock(1)');
    expect([
      await isFree(b, '0, 1'),
      await isFree(await other.session({ database: 'template1' }), 1),
    ]).toEqual([true, true]);
    const waiting = b.query('SELECT pg_advisory_lock(1)');
    await waitFor(1);
    await a.end();
    await waiting;
  });

  it.for(['SELECT pg_advisory_lock(1)', `BEGIN; ${lock(1)}`])(
    'is free when the connection is closed: %s',
    async (statement) => {
      const [a, b] = await both();
      const messenger = Number(
        await valueOf(a, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'kluster messenger'"),
      );
      expect(messenger).toBeGreaterThan(1);
      await a.query(statement);
      process.kill(messenger, 'SIGSTOP');
      const [free] = await Promise.all([
        a.end().then(() => isFree(b, 1)),
        sleep(200).then(() => process.kill(messenger, 'SIGCONT')),
      ]);
      expect(free).toBe(true);
    },
  );

  it('is taken for each row, also by views and functions', async () => {
    const [a, b] = await both();
    await a.query(`CREATE VIEW claimed AS SELECT id FROM one WHERE pg_try_advisory_lock(id);
      CREATE FUNCTION claim(k int) RETURNS bool LANGUAGE sql AS 'SELECT pg_try_advisory_lock(k)'`);
    await b.query('SELECT * FROM claim(2)');
    expect(await valueOf(a, 'SELECT array_agg(id ORDER BY id) FROM claimed')).toEqual([1, 3]);
    await a.query('SELECT pg_advisory_lock(g) FROM generate_series(10, 309) g');
    const free = 'SELECT count(*)::int FROM generate_series(1, 309) g WHERE pg_try_advisory_xact_lock(g)';
    expect(await valueOf(b, free)).toBe(7);
    await a.query('SELECT pg_advisory_unlock_all()');
    expect(await valueOf(b, free)).toBe(309);
  });

  it('goes to exactly one of those who try at once, and keeps the others out', async () => {
    const sessions = [...(await both()), ...(await both())];
    for (let key = 1000; key < 1020; key += 1) {
      const got = await Promise.all(
        sessions.map((session) => valueOf(session, `SELECT pg_try_advisory_lock(${String(key)})`)),
      );
      expect(got.filter(Boolean)).toHaveLength(1);
    }
    const addOne = `${lock(5)}; UPDATE two SET n = (SELECT max(n) + 1 FROM two)`;
    await Promise.all(
      sessions.map(async (session) => {
        for (let round = 0; round < 15; round += 1) await session.query(addOne);
      }),
    );
    expect(await valueOf(await node.session(), 'SELECT n FROM two')).toBe(60);
  });

  it('is waited for in turn, until lock_timeout or a cancel', async () => {
    const [[a, b], c] = [await both(), await node.session()];
    await a.query('SELECT pg_advisory_lock_shared(1)');
    expect(await outcomeOf(b.query(`SET lock_timeout = 50; SELECT pg_advisory_lock(1)`))).toBe('55P03');
    await b.query('RESET lock_timeout; SET statement_timeout = 200');
    expect(await outcomeOf(b.query('SELECT pg_advisory_lock(1)'))).toBe('57014');
    await b.query('RESET statement_timeout');
    expect(await valueOf(b, "SELECT count(*)::int FROM pg_locks WHERE locktype = 'advisory'")).toBe(0);
    await waitFor(0);
    const waiting = b.query('SELECT pg_advisory_lock(1)');
    await waitFor(1);
    expect(await isFree(c, 1, '_shared')).toBe(false);
    await a.query('SELECT pg_advisory_lock(1); SELECT pg_advisory_unlock_all()');
    await waiting;
  });

  it('survives a failover of the metadata server, as do notifications', async () => {
    const [[a, b], c] = [await both(), await node.session()];
    const heard = await heardOn(c, 'news');
    const proxy = await metadataProxy(node);
    await a.query('SELECT pg_advisory_lock(1), pg_advisory_lock(2)');
    proxy.freeze();
    await b.query("NOTIFY news, 'meanwhile'");
    const sent = a.query("SELECT pg_advisory_unlock(2), pg_advisory_lock(3), pg_notify('news', 'own')");
    await sleep(300);
    await moveMetadata(node, node.metadata);
    await sent;
    await expect.poll(() => isFree(b, 2), patiently).toBe(true);
    expect([await isFree(b, 1), await isFree(b, 3)]).toEqual([false, false]);
    await expect.poll(() => heard, patiently).toEqual(['meanwhile', 'own']);
  });

  it('needs the privilege for the function of PostgreSQL, and cannot be prepared', async () => {
    const session = await node.session();
    await session.query(
      'BEGIN; REVOKE ALL ON FUNCTION pg_advisory_lock(bigint) FROM PUBLIC; SET ROLE pg_monitor',
    );
    expect(await outcomeOf(session.query('SELECT pg_advisory_lock(1)'))).toBe('42501');
    await session.query('ROLLBACK');
    expect(await outcomeOf(session.query(`BEGIN; ${lock(77)}; PREPARE TRANSACTION 'p'`))).toBe('0A000');
  });
});

describe('a notification', () => {
  it('reaches all listeners of its database once, after the commit only', async () => {
    const [[a, b], sender] = [await both(), await node.session()];
    await sender.query("NOTIFY news, 'too early'");
    const lists = [await heardOn(a, 'news'), await heardOn(b, 'news')];
    const elsewhere = await heardOn(await other.session({ database: 'template1' }), 'news');
    await sender.query("BEGIN; NOTIFY news, 'rolled back'; ROLLBACK");
    await sender.query(`BEGIN; NOTIFY news, 'ä''\\'; NOTIFY news; SAVEPOINT s; NOTIFY news; NOTIFY news, 'undone'; ROLLBACK TO s;
      SELECT pg_notify('news', NULL), pg_notify('olds', 'x'), pg_notify('news', repeat('x', 7999))`);
    await b.query("NOTIFY news, 'first'");
    await sender.query('COMMIT');
    await sender.query('NOTIFY news');
    await sender.query('NOTIFY news');
    for (const heard of lists)
      await expect.poll(() => heard, patiently).toEqual(['first', "ä'\\", '', 'x'.repeat(7999), '', '']);
    expect(elsewhere).toEqual([]);
    for (const wrong of ["'', 'x'", "repeat('c', 64), 'x'", "'news', repeat('x', 8000)"])
      expect(await outcomeOf(sender.query(`SELECT pg_notify(${wrong})`))).toBe('22023');
  });

  it('is not sent by a transaction whose commit fails', async () => {
    const [a, b] = await both();
    const heard = await heardOn(b, 'news');
    await a.query(`BEGIN; ${update('one')}; NOTIFY news, 'failed'`);
    const [branch] = await rowsAt(
      node,
      1,
      'SELECT trx_mysql_thread_id AS id FROM information_schema.INNODB_TRX WHERE trx_rows_modified > 0 AND trx_mysql_thread_id > 0',
    );
    await rowsAt(node, 1, `KILL ${String(branch?.['id'])}`);
    expect(await outcomeOf(a.query('COMMIT'))).toMatch(/^08/u);
    await a.query(`BEGIN; NOTIFY news, 'failed by ON COMMIT';
      CREATE TEMP TABLE head (id int PRIMARY KEY) ON COMMIT DELETE ROWS; CREATE TEMP TABLE line (id int REFERENCES head)`);
    expect(await outcomeOf(a.query('COMMIT'))).toBe('0A000');
    await a.query("NOTIFY news, 'next'");
    await expect.poll(() => heard, patiently).toEqual(['next']);
  });

  it('from the trigger of tcn reaches the other compute node', async () => {
    const [a, b] = await both();
    const heard = await heardOn(b, 'tcn');
    await a.query(`CREATE EXTENSION tcn; CREATE TABLE told (id int PRIMARY KEY);
      CREATE TRIGGER tell AFTER INSERT ON told FOR EACH ROW EXECUTE FUNCTION triggered_change_notification()`);
    await a.query('INSERT INTO told VALUES (1)');
    await expect.poll(() => heard, patiently).toEqual([`"told",I,"id"='1'`]);
  });

  it('comes in the order of the commits, and after their rows', async () => {
    const [senders, listeners] = [[...(await both()), ...(await both())], await both()];
    const lists = await Promise.all(listeners.map((session) => heardOn(session, 'counted')));
    const reader = await other.session();
    let misses = Promise.resolve(0);
    listeners[1].on('notification', ({ payload }) => {
      const lacking = `SELECT count(*)::int FROM one WHERE id = 3 AND n < ${String(payload)}`;
      misses = misses.then(async (before) => before + Number(await valueOf(reader, lacking)));
    });
    await Promise.all(
      senders.map(async (session) => {
        for (let round = 0; round < 25; round += 1)
          await session.query(
            `${update('one', 3)}; SELECT pg_notify('counted', n::text) FROM one WHERE id = 3`,
          );
      }),
    );
    const expected = Array.from({ length: 100 }, (_, index) => String(index + 1));
    for (const heard of lists) await expect.poll(() => heard, patiently).toEqual(expected);
    expect(await misses).toBe(0);
  });

  it('may be one of very many, and is removed when all compute nodes have it', async () => {
    const [a, b] = await both();
    const heard = await heardOn(b, 'many');
    await a.query("SELECT pg_notify('many', g::text) FROM generate_series(1, 20000) g");
    await expect.poll(() => heard.length, patiently).toBe(20_000);
    expect(heard.every((payload, index) => payload === String(index + 1))).toBe(true);
    const tooMuch = "SELECT pg_notify('many', g || repeat('x', 7900)) FROM generate_series(1, 4000) g";
    expect(await outcomeOf(a.query(tooMuch))).toBe('54000');
    await expect.poll(() => stored('notifications'), patiently).toBe(0);
  });
});

describe('a deadlock over two compute nodes ends one transaction', () => {
  it.for([
    ['advisory locks', lock(1), lock(2), lock(2), lock(1)],
    ['an advisory lock and a row', lock(1), update('one'), update('one'), lock(1)],
    ['table locks', 'LOCK one', 'LOCK two', 'LOCK two', 'LOCK one'],
    ['a table lock and a row', update('one'), 'LOCK two', 'TABLE two', update('one')],
  ])('with %s', async ([, first = '', second = '', otherFirst = '', otherSecond = '']) => {
    const [a, b] = await both();
    expect(await crossed([a, first, second], [b, otherFirst, otherSecond])).toEqual(['40P01', 'done']);
  });

  it.for([
    ['COMMIT', '23505'],
    ['ROLLBACK', 'done'],
  ])(
    'but none if a second migrator waits for the row of the first, which ends with %s',
    async ([end = '', expected]) => {
      const [a, b] = await both();
      await a.query(
        'SET kluster.default_shard = 1; CREATE TABLE applied (id int PRIMARY KEY); CREATE TABLE migrated (id int PRIMARY KEY)',
      );
      await a.query('BEGIN; INSERT INTO applied VALUES (1); INSERT INTO migrated VALUES (1)');
      const second = outcomeOf(b.query('INSERT INTO applied VALUES (1)'));
      await someoneWaits(node, 1);
      await a.query(`ALTER TABLE migrated ADD n int; ${end}`);
      expect(await second).toBe(expected);
      await a.query('DROP TABLE applied, migrated');
    },
  );

  it('but none if they only wait for long', async () => {
    const [[a, b], [c, d]] = [await both(), await both()];
    await a.query(`BEGIN; ${lock(1)}`);
    const ending = crossed([b, update('one'), lock(1)], [c, lock(2), update('one')], [d, 'SELECT', lock(2)]);
    await expect.poll(() => stored('waits', 'seen > NOW(3) - INTERVAL 1 SECOND'), patiently).toBe(2);
    await sleep(2000);
    await a.query('COMMIT');
    expect(await ending).toEqual(['done', 'done', 'done']);
  });
});

it.for([
  ['LOCK one', 'ACCESS SHARE'],
  ['LOCK one IN SHARE MODE', 'ROW EXCLUSIVE'],
  ['ALTER TABLE one ADD more int', 'ACCESS SHARE'],
] as const)('a closed connection keeps no lock of %s on the other compute node', async ([held, wanted]) => {
  const b = await other.session();
  for (let round = 0; round < 5; round += 1) {
    const a = await node.session();
    await a.query(`BEGIN; ${held}`);
    await a.end();
    expect(await outcomeOf(b.query(`BEGIN; LOCK one IN ${wanted} MODE NOWAIT; COMMIT`))).toBe('done');
  }
});
