import type { Client } from 'pg';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { dieAt } from '../../support/clusters/dying-session.ts';
import { whileFrozen } from '../../support/clusters/frozen-postgres.ts';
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

const eventually = (look: () => Promise<unknown>) => expect.poll(look, { timeout: 30_000, interval: 20 });

const column = async (session: Client, statement: string): Promise<unknown[]> =>
  (await session.query<unknown[]>({ text: statement, rowMode: 'array' })).rows.map(([value]) => value);

const lockers = async (): Promise<number> =>
  (await rowsAt(node, 'metadata', 'SELECT token FROM kluster_all_lockers')).length;

/** A session, and another one of its compute node that sees whether it waits. */
async function actor(on: ComputeNode | SecondComputeNode) {
  const [session, watcher] = [await on.session(), await on.session()];
  const [pid] = await column(session, 'SELECT pg_backend_pid()');
  const waits = `SELECT wait_event_type FROM pg_stat_activity WHERE pid = ${String(pid)}`;
  return {
    run: (statement: string) => session.query(statement),
    column: (statement: string) => column(session, statement),
    /** Returns when the statement waits for a lock. `outcome` gives its first value, or its SQLSTATE. */
    async blockedIn(statement: string) {
      const outcome = column(session, statement).then(
        ([value]) => value ?? 'done',
        (error: unknown) => (error instanceof Error && 'code' in error ? error.code : error),
      );
      await eventually(() => column(watcher, waits)).toEqual(['Lock']);
      return { outcome };
    },
  };
}

/** It has locked a table while its node was alone. */
let early: Awaited<ReturnType<typeof actor>>;
let publishedAlone: number;

beforeAll(async () => {
  node = await startComputeNode(15_741, ['autovacuum=off']);
  early = await actor(node);
  await early.run('CREATE TABLE chore (id int PRIMARY KEY); CREATE TABLE spare (id int PRIMARY KEY)');
  await vi.waitUntil(
    async () => (await rowsAt(node, 'metadata', 'SELECT 1 FROM kluster_all_members WHERE alone')).length > 0,
    { timeout: 30_000 },
  );
  await early.run('TABLE spare; BEGIN; LOCK TABLE chore');
  publishedAlone = await lockers();
  other = await startSecondComputeNode(node, 2, 15_742, ['autovacuum=off']);
});

test('a node that is alone locks tables without the metadata server, and a new node waits for them', async () => {
  expect(publishedAlone).toBe(0);
  const a = early;
  const b = await actor(other);
  await eventually(() => b.column("SELECT to_regclass('spare')::text")).toEqual(['spare']);
  await b.run('INSERT INTO spare VALUES (1)');
  const insert = await b.blockedIn('INSERT INTO chore VALUES (1)');
  expect(await a.column('SELECT count(*)::int FROM chore')).toEqual([0]);
  await a.run('COMMIT');
  expect(await insert.outcome).toBe('done');
  expect(await lockers()).toBe(0);
});

test.each(['is cancelled just as it gets its lock', 'is terminated'])(
  'a holder that %s leaves no lock behind',
  async (how) => {
    const [reader, locker] = [await actor(node), await actor(other)];
    const holders = () =>
      reader.column(
        "SELECT pid FROM pg_locks WHERE relation = 'spare'::regclass AND mode = 'AccessExclusiveLock'",
      );
    await reader.run('BEGIN; TABLE spare');
    const locking = locker.run('BEGIN; LOCK TABLE spare');
    await eventually(holders).toHaveLength(1);
    const pid = Number((await holders())[0]);
    if (how !== 'is terminated') for (const signal of ['SIGSTOP', 'SIGINT']) process.kill(pid, signal);
    await reader.run('COMMIT').finally(() => process.kill(pid, 'SIGCONT'));
    await locking;
    if (how === 'is terminated') {
      await eventually(() =>
        reader.column(`SELECT xact_start FROM pg_stat_activity WHERE pid = ${String(pid)}`),
      ).toEqual([null]);
      process.kill(pid, 'SIGTERM');
    }
    await locker.run('COMMIT');
    await eventually(holders).toEqual([]);
    await eventually(() => reader.column('SELECT count(*) FROM spare WHERE id < 0').catch(() => [])).toEqual([
      '0',
    ]);
  },
);

test('a session gives way if it is in a deadlock with committed DDL of another node', async () => {
  const [a, b, bystander] = [await actor(other), await actor(node), await actor(node)];
  await a.run('CREATE TABLE above (id int PRIMARY KEY); CREATE TABLE below (id int)');
  // The other node locks `above` for the view only after the commit.
  await a.run('BEGIN; ALTER TABLE below ADD more int; CREATE VIEW sight AS TABLE above');
  // So its only check for a deadlock comes before the commit.
  await b.run("SET deadlock_timeout = '1ms'");
  await b.run('BEGIN; SET LOCAL kluster.local_ddl = on; ALTER TABLE above ADD unseen int');
  const victim = await b.blockedIn('TABLE below');
  const read = await bystander.blockedIn('SELECT count(more)::int FROM below');
  await a.run('COMMIT');
  expect(await victim.outcome).toBe('40P01');
  expect(await read.outcome).toBe(0);
  await b.run('ROLLBACK; DROP TABLE above, below CASCADE');
}, 60_000);

// The first node takes every lock before the other one, so the two directions differ.
describe.each(['first', 'second'])('with DDL on the %s node', (side) => {
  const pair = async () => {
    const sessions = [await actor(node), await actor(other)] as const;
    const [a, b] = side === 'first' ? sessions : ([sessions[1], sessions[0]] as const);
    for (const { run } of sessions) await run(`SET search_path = ${side}_node`);
    await a.run(`CREATE SCHEMA IF NOT EXISTS ${side}_node`);
    return [a, b] as const;
  };

  test('nobody reads a column while its type changes', async () => {
    const [a, b] = await pair();
    await a.run('CREATE TABLE visit (id int PRIMARY KEY, at timestamp NOT NULL)');
    await a.run("INSERT INTO visit VALUES (1, '2020-06-01')");
    await a.run("SET timezone = 'Europe/Berlin'; BEGIN; ALTER TABLE visit ALTER at TYPE timestamptz");
    const read = await b.blockedIn("SELECT pg_typeof(at) || ' ' || extract(year FROM at) FROM visit");
    await a.run('COMMIT');
    expect(await read.outcome).toBe('timestamp with time zone 2020');
  });

  test('nobody sees or needs rows that were committed for DDL', async () => {
    const [[a, b], [, c], [, early]] = [await pair(), await pair(), await pair()];
    await a.run(`CREATE TABLE owner (id int PRIMARY KEY); CREATE TABLE car (owner int REFERENCES owner);
      CREATE TABLE road (id int); INSERT INTO owner VALUES (1); INSERT INTO car VALUES (1)`);
    await a.run('BEGIN; DELETE FROM car; SAVEPOINT s; ALTER TABLE owner ADD name text; ROLLBACK TO s');
    await early.run('TABLE owner');
    await early.run('BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE road; TABLE owner');
    const read = await b.blockedIn('TABLE car');
    const deletion = await c.blockedIn('DELETE FROM owner');
    await a.run('ROLLBACK');
    expect([await read.outcome, await deletion.outcome]).toEqual([1, '23503']);
    await expect(early.run('TABLE car')).rejects.toMatchObject({ code: '40001' });
  });

  test('writes wait for DDL that is rolled back, and are kept', async () => {
    const [a, b] = await pair();
    await a.run("CREATE TABLE gauge (id int PRIMARY KEY, v text); INSERT INTO gauge VALUES (1, '1')");
    await a.run('BEGIN; ALTER TABLE gauge ALTER v TYPE int USING v::int');
    const update = await b.blockedIn("UPDATE gauge SET v = '99'");
    await a.run('ROLLBACK');
    await update.outcome;
    expect(await a.column('SELECT v FROM gauge')).toEqual(['99']);

    await a.run(`BEGIN; CREATE TABLE fresh (LIKE gauge INCLUDING ALL);
      ALTER TABLE gauge RENAME TO stale; ALTER TABLE fresh RENAME TO gauge`);
    const insert = await b.blockedIn("INSERT INTO gauge VALUES (2, '2')");
    await a.run('ROLLBACK');
    await insert.outcome;
    expect(await a.column('SELECT id FROM gauge ORDER BY id')).toEqual([1, 2]);
  });

  test('a write that has waited obeys the new constraint, also of a domain or a partitioned table', async () => {
    const [a, b] = await pair();
    await a.run(`CREATE DOMAIN amount AS int; CREATE TABLE dose (id int, mg amount) PARTITION BY HASH (id);
      CREATE TABLE dose_0 PARTITION OF dose FOR VALUES WITH (MODULUS 1, REMAINDER 0)`);
    for (const [definition, value] of [
      ['ALTER TABLE dose ADD CHECK (mg > 0)', -5],
      ['ALTER DOMAIN amount ADD CHECK (VALUE < 10)', 50],
    ] as const) {
      await a.run(`BEGIN; ${definition}`);
      const insert = await b.blockedIn(`INSERT INTO dose_0 VALUES (1, ${String(value)})`);
      await a.run('COMMIT');
      expect(await insert.outcome).toBe('23514');
    }
  });

  test('locks keep their modes, NOWAIT, lock_timeout and savepoints', async () => {
    const [a, b] = await pair();
    await a.run('CREATE TABLE desk (id int PRIMARY KEY); CREATE VIEW desks AS TABLE desk');
    await a.run('BEGIN; LOCK desk IN SHARE MODE');
    await b.run('BEGIN; LOCK desk IN SHARE MODE NOWAIT; TABLE desk; COMMIT');
    await expect(b.run('BEGIN; LOCK desk IN ROW EXCLUSIVE MODE NOWAIT')).rejects.toMatchObject({
      code: '55P03',
    });
    await a.run('COMMIT');
    await b.run('ROLLBACK; BEGIN; LOCK desk NOWAIT; COMMIT; BEGIN; TABLE desk');

    for (const statement of ['LOCK desks NOWAIT', 'TRUNCATE desk', 'ALTER TABLE desk ADD n int']) {
      await a.run("BEGIN; SET LOCAL lock_timeout = '150ms'; SAVEPOINT s");
      await expect(a.run(statement)).rejects.toMatchObject({ code: '55P03' });
      await a.run('ROLLBACK TO s');
      // The request has left the queue of the other node, although its transaction is open.
      await (await pair())[1].run('TABLE desk');
      await a.run('ROLLBACK');
    }
    const drop = await a.blockedIn('DROP TABLE desk CASCADE');
    await b.run('COMMIT');
    expect(await drop.outcome).toBe('done');
  });

  test('DDL on other objects runs beside an open transaction, and all nodes get the same', async () => {
    const [a, b] = await pair();
    const [c] = await pair();
    await a.run('CREATE TABLE slow (id serial PRIMARY KEY, v int); CREATE TABLE quick (id serial)');
    await a.run('BEGIN ISOLATION LEVEL REPEATABLE READ; CREATE INDEX ON slow (v)');
    for (const [index, session] of [b, c].entries()) {
      const name = `${side}_${String(index)}`;
      await session.run(`CREATE TABLE t_${name} (id int PRIMARY KEY); ALTER TABLE quick ADD c_${name} int`);
      await session.run(`CREATE FUNCTION f_${name}() RETURNS int RETURN 1; CREATE ROLE r_${name}`);
      await session.run(`GRANT SELECT ON quick TO r_${name}; DROP FUNCTION f_${name}; DROP TABLE t_${name}`);
      await session.run("SELECT setval('quick_id_seq', 500)");
    }
    await a.run('CREATE VIEW both_tables AS SELECT * FROM quick NATURAL JOIN slow; COMMIT');
    const catalog = `SELECT attrelid::regclass || '.' || attname FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
      WHERE relnamespace = '${side}_node'::regnamespace AND attnum > 0 ORDER BY 1`;
    expect(await b.column(catalog)).toEqual(await a.column(catalog));
    expect(await b.column(catalog)).toContain(`both_tables.c_${side}_1`);
  });

  test('migrations with rows run beside each other on different tables', async () => {
    const [a, b] = await pair();
    await a.run('CREATE TABLE north (id int PRIMARY KEY); CREATE TABLE south (id int PRIMARY KEY)');
    const migration = (table: string) => `BEGIN; INSERT INTO ${table} VALUES (1);
      ALTER TABLE ${table} ADD x int DEFAULT 7; CREATE INDEX ON ${table} (x)`;
    await a.run(migration('north'));
    await b.run(migration('south'));
    await b.run('COMMIT');
    await a.run('ROLLBACK');
    expect(await a.column('SELECT x FROM south UNION ALL SELECT id FROM north')).toEqual([7]);
  });

  test('two definitions of one name take turns', async () => {
    const [a, b] = await pair();
    for (const statement of [
      'CREATE TABLE IF NOT EXISTS twice (id int PRIMARY KEY, v int)',
      'CREATE INDEX IF NOT EXISTS twice_v ON twice (v)',
      'ALTER TABLE twice ADD IF NOT EXISTS w int',
      'CREATE OR REPLACE FUNCTION twice() RETURNS int RETURN 2',
      'GRANT SELECT ON twice TO PUBLIC',
      'DROP TABLE IF EXISTS twice',
    ]) {
      await a.run(`BEGIN; ${statement}`);
      const second = await b.blockedIn(statement);
      await a.run('COMMIT');
      expect([statement, await second.outcome]).toEqual([statement, 'done']);
    }
  });

  test('a definition never reaches the log after the loss of what it needs', async () => {
    const [a, b] = await pair();
    await b.run("SET kluster.ddl_follow_timeout = '50ms'");
    await a.run("CREATE FUNCTION one() RETURNS int RETURN 1; CREATE TYPE hue AS ENUM ('red')");
    for (const [needs, takes] of [
      ['CREATE VIEW ones AS SELECT one()', 'DROP FUNCTION one'],
      ['CREATE TABLE paint (h hue)', 'ALTER TYPE hue RENAME TO tint'],
    ] as const) {
      await a.run(`BEGIN; ${needs}`);
      await b.run(takes);
      await expect(a.run('COMMIT')).rejects.toMatchObject({ code: '40001' });
    }
    await a.run('BEGIN; CREATE TABLE paint (h tint)');
    const revoke = await b.blockedIn(`REVOKE CREATE ON SCHEMA ${side}_node FROM PUBLIC`);
    await a.run('COMMIT');
    expect(await revoke.outcome).toBe('done');
    expect(await misplacedTables(node, await other.session())).toEqual([]);
  });
});

test('the locks of a killed node last until its DDL is undone', async () => {
  const b = await actor(other);
  await b.run("CREATE TABLE meter (id int PRIMARY KEY, v text); INSERT INTO meter VALUES (1, 'one')");
  const migration = "UPDATE meter SET v = 'two'; ALTER TABLE meter RENAME v TO w";
  const restarted = await dieAt(node, 'ddl_before_log', migration);
  expect(await b.column('SELECT v FROM meter')).toEqual(['one']);
  expect(await column(restarted, 'SELECT v FROM meter')).toEqual(['one']);
  await eventually(lockers).toBe(0);
  expect(await openIntents(node)).toBe(0);
});

test('a node that restarts takes the locks again before it uses a table', async () => {
  const a = await actor(node);
  await a.run('BEGIN; ALTER TABLE meter RENAME v TO w');
  await other.postgres.crash();
  const b = await actor(other);
  await b.run('TABLE spare');
  const read = await b.blockedIn('SELECT w FROM meter');
  await a.run('COMMIT');
  expect(await read.outcome).toBe('one');
});

test('the others go on without a frozen node, which keeps no lock and writes nothing outdated', async () => {
  const [a, writer, definer, locker] = [
    await actor(node),
    await actor(other),
    await actor(other),
    await actor(other),
  ];
  await a.run('CREATE TABLE kept (id int PRIMARY KEY, v int); INSERT INTO kept VALUES (1, 1)');
  await writer.run('BEGIN; INSERT INTO kept VALUES (2, -2)');
  await definer.run('BEGIN; ALTER TABLE meter RENAME w TO x');
  await locker.run('BEGIN; LOCK chore');
  const idle = await actor(other);
  await idle.run('TABLE kept');

  const late = await whileFrozen(other.postgres.pid, async () => {
    // It starts with the former definition, as soon as its node continues.
    const insert = idle.run('INSERT INTO kept VALUES (3, -3)').catch((error: unknown) => error);
    await a.run('ALTER TABLE kept ADD CHECK (v > 0)');
    expect(await a.column('SELECT w FROM meter')).toEqual(['one']);
    await a.run('INSERT INTO chore VALUES (2)');
    return { insert };
  });
  expect(await late.insert).toBeInstanceOf(Error);
  for (const session of [writer, definer, locker])
    await expect(session.run('TABLE spare; COMMIT')).rejects.toThrow();

  const b = await actor(other);
  await b.run('TABLE spare');
  await expect(b.run('INSERT INTO kept VALUES (4, -4)')).rejects.toMatchObject({ code: '23514' });
  expect(await b.column('SELECT id FROM kept')).toEqual([1]);
  await b.run('BEGIN; TABLE kept');
  await expect(a.run('BEGIN; LOCK kept NOWAIT')).rejects.toMatchObject({ code: '55P03' });
  await a.run('ROLLBACK');
  expect([await lockers(), await openIntents(node)]).toEqual([0, 0]);
});
