import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { preparedBranches } from '../../../src/base/engines/mysql/replication/xa.ts';
import { numberOf, type SqlSession } from '../../../src/base/engines/sql.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';

let node: ComputeNode;
let session: Client;

beforeAll(async () => {
  node = await startComputeNode(22_410, ['autovacuum=off']);
  const first = await node.session();
  await first.query('CREATE TABLE one (id int PRIMARY KEY, note text) WITH (shard = 1)');
  await first.query('CREATE TABLE two (id int PRIMARY KEY, note text) WITH (shard = 2)');
  await first.query('CREATE ROLE plain LOGIN');
});

beforeEach(async () => {
  session = await node.session();
  await session.query('TRUNCATE one');
  await session.query('TRUNCATE two');
});

async function ids(table: 'one' | 'two', by = session): Promise<readonly number[]> {
  const { rows } = await by.query<{ id: number }>(`SELECT id FROM ${table} ORDER BY id`);
  return rows.map(({ id }) => id);
}

/** Runs statements directly on the server of a shard, as its administrator. */
function onShard<T>(shard: 1 | 2, run: (mysql: SqlSession) => Promise<T>): Promise<T> {
  const server = node.shards[shard - 1];
  if (server === undefined) throw new Error('no such shard');
  const { hostaddr, port, user, password } = server.options('mysql');
  return withMysql({ hostaddr, port, user, password }, AbortSignal.timeout(30_000), run);
}

async function openTransactions(): Promise<number> {
  let count = 0;
  for (const shard of [1, 2] as const) {
    count += await onShard(shard, async (mysql) => {
      const open = 'SELECT 1 FROM information_schema.INNODB_TRX WHERE trx_mysql_thread_id > 0';
      return (await mysql.query(open)).length + (await preparedBranches(mysql)).length;
    });
  }
  return count;
}

describe('commit and rollback', () => {
  it('count correctly with ON CONFLICT DO UPDATE in many sessions', async () => {
    await session.query('CREATE TABLE counts (id int PRIMARY KEY, n int)');
    const sessions = await Promise.all(Array.from({ length: 8 }, () => node.session()));
    for (let id = 0; id < 30; id += 1)
      await Promise.all(
        sessions.map((by) =>
          by.query(
            'INSERT INTO counts VALUES ($1, 1) ON CONFLICT (id) DO UPDATE SET n = counts.n + 1 RETURNING n',
            [id],
          ),
        ),
      );
    const { rows } = await session.query('SELECT n, count(*)::int AS ids FROM counts GROUP BY n');
    expect(rows).toEqual([{ n: 8, ids: 30 }]);
    await session.query('DROP TABLE counts');
  });

  it('end on both shards', async () => {
    await session.query('BEGIN');
    await session.query("INSERT INTO one VALUES (1, 'a')");
    await session.query("INSERT INTO two VALUES (1, 'a')");
    expect(await ids('one')).toEqual([1]);
    const other = await node.session();
    expect(await ids('one', other)).toEqual([]);
    await session.query('ROLLBACK');
    expect([await ids('one'), await ids('two')]).toEqual([[], []]);
    await session.query('BEGIN');
    await session.query("INSERT INTO one VALUES (2, 'a')");
    await session.query("INSERT INTO two VALUES (2, 'a')");
    await session.query('COMMIT');
    expect([await ids('one', other), await ids('two', other)]).toEqual([[2], [2]]);
    expect(await openTransactions()).toBe(0);
  });

  it('follow an error: the statement before it is undone as well', async () => {
    await session.query('BEGIN');
    await session.query("INSERT INTO one VALUES (1, 'a')");
    await expect(session.query("INSERT INTO one VALUES (2, 'b'), (1, 'c')")).rejects.toMatchObject({
      code: '23505',
    });
    await expect(session.query('SELECT 1')).rejects.toMatchObject({ code: '25P02' });
    expect(await session.query('COMMIT')).toMatchObject({ command: 'ROLLBACK' });
    expect(await ids('one')).toEqual([]);
    expect(await openTransactions()).toBe(0);
  });

  it('name the row that has caused an error, also if later rows were sent already', async () => {
    await session.query("INSERT INTO one VALUES (1, 'a')");
    await session.query("BEGIN; INSERT INTO one VALUES (2, 'b')");
    const large = session.query("INSERT INTO one VALUES (1, repeat('x', 1100000)), (3, 'c')");
    await expect(large).rejects.toMatchObject({ code: '23505', detail: 'Key (id)=(1) already exists.' });
    await session.query('ROLLBACK');
  });

  it('PREPARE TRANSACTION is refused by name', async () => {
    await session.query('BEGIN');
    await session.query("INSERT INTO one VALUES (1, 'a')");
    await expect(session.query("PREPARE TRANSACTION 'x'")).rejects.toMatchObject({ code: '0A000' });
    expect(await ids('one')).toEqual([]);
  });
});

describe('savepoints', () => {
  it('roll back to where they were set, on every shard', async () => {
    await session.query('BEGIN');
    await session.query("INSERT INTO one VALUES (1, 'a')");
    await session.query('SAVEPOINT outer_one');
    await session.query("INSERT INTO one VALUES (2, 'a')");
    await session.query("INSERT INTO two VALUES (2, 'a')");
    await session.query('SAVEPOINT inner_one');
    await session.query("INSERT INTO two VALUES (3, 'a')");
    await session.query('ROLLBACK TO inner_one');
    await session.query("INSERT INTO two VALUES (4, 'a')");
    await session.query('RELEASE inner_one');
    expect([await ids('one'), await ids('two')]).toEqual([
      [1, 2],
      [2, 4],
    ]);
    await session.query('ROLLBACK TO outer_one');
    await session.query("INSERT INTO one VALUES (5, 'a')");
    await session.query('COMMIT');
    expect([await ids('one'), await ids('two')]).toEqual([[1, 5], []]);
  });

  it('keep the transaction after an error, also in a loop of PL/pgSQL', async () => {
    await session.query(`
      DO $$ BEGIN
        FOR i IN 1..20 LOOP
          BEGIN
            INSERT INTO one VALUES (i / 2, 'x');
          EXCEPTION WHEN unique_violation THEN
            INSERT INTO two VALUES (i, 'duplicate');
          END;
        END LOOP;
      END $$`);
    expect(await ids('one')).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    expect(await ids('two')).toEqual([3, 5, 7, 9, 11, 13, 15, 17, 19]);
  });

  it('survive a statement that is cancelled while it waits for more rows', async () => {
    const other = await node.session();
    // More rows than fit in one network packet come before the locked row.
    await session.query("INSERT INTO one SELECT i, repeat('x', 4000) FROM generate_series(1, 50) i");
    await other.query('BEGIN');
    await other.query("UPDATE one SET note = 'locked' WHERE id = 30");
    await session.query('BEGIN');
    await session.query("UPDATE one SET note = 'kept' WHERE id = 50");
    await session.query('SAVEPOINT before');
    await session.query("SET LOCAL statement_timeout = '1s'");
    await expect(
      session.query('SELECT id FROM one WHERE length(note) > 1 ORDER BY id FOR UPDATE'),
    ).rejects.toMatchObject({ code: '57014' });
    await session.query('ROLLBACK TO before');
    await session.query('COMMIT');
    await other.query('ROLLBACK');
    const { rows } = await session.query("SELECT id FROM one WHERE note = 'kept'");
    expect(rows).toEqual([{ id: 50 }]);
  });
});

describe('isolation', () => {
  it('READ COMMITTED sees new commits of others', async () => {
    const other = await node.session();
    await session.query('BEGIN');
    expect(await ids('one')).toEqual([]);
    await other.query("INSERT INTO one VALUES (1, 'a')");
    expect(await ids('one')).toEqual([1]);
    await session.query('COMMIT');
  });

  it('REPEATABLE READ READ ONLY does not see them, and blocks no other session', async () => {
    const other = await node.session();
    await session.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
    expect(await ids('one')).toEqual([]);
    await other.query("INSERT INTO one VALUES (1, 'a')");
    expect(await ids('one')).toEqual([]);
    await session.query('COMMIT');
    expect(await ids('one')).toEqual([1]);
  });

  it('SERIALIZABLE refuses write skew', async () => {
    const other = await node.session();
    await session.query("INSERT INTO one VALUES (1, 'on duty'), (2, 'on duty')");
    for (const doctor of [session, other])
      await doctor.query("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM one WHERE note = 'on duty'");
    const leave = async (doctor: Client, id: number): Promise<string> => {
      try {
        await doctor.query("UPDATE one SET note = 'away' WHERE id = $1", [id]);
        await doctor.query('COMMIT');
        return 'left';
      } catch (error) {
        await doctor.query('ROLLBACK');
        return String(Reflect.get(Object(error), 'code'));
      }
    };
    const outcomes = await Promise.all([leave(session, 1), leave(other, 2)]);
    expect(outcomes.toSorted()).toEqual(['40001', 'left']);
  });

  it('a deadlock ends one of the two with 40P01, also after a savepoint', async () => {
    const other = await node.session();
    await session.query("INSERT INTO one VALUES (1, 'a'), (2, 'a')");
    await session.query('BEGIN');
    await other.query('BEGIN');
    await session.query("UPDATE one SET note = 'b' WHERE id = 1");
    await other.query("UPDATE one SET note = 'c' WHERE id = 2");
    const change = async (client: Client, id: number): Promise<string> => {
      await client.query('SAVEPOINT before');
      try {
        await client.query("UPDATE one SET note = 'd' WHERE id = $1", [id]);
        await client.query('COMMIT');
        return 'committed';
      } catch (error) {
        await client.query('ROLLBACK TO before');
        const again = await client.query('SELECT * FROM one').then(
          () => 'lives',
          (lost: unknown) => String(Reflect.get(Object(lost), 'code')),
        );
        await client.query('ROLLBACK');
        return `${String(Reflect.get(Object(error), 'code'))}, then ${again}`;
      }
    };
    const outcomes = await Promise.all([change(session, 2), change(other, 1)]);
    expect(outcomes.toSorted()).toEqual(['40P01, then 40001', 'committed']);
    expect(await openTransactions()).toBe(0);
  });
});

describe('queues of jobs', () => {
  const next = 'ORDER BY id LIMIT 2 FOR UPDATE SKIP LOCKED';
  const taken = `SELECT id FROM jobs WHERE state = 'new' ${next}`;

  it.each([
    ['SELECT', taken],
    ['a condition that only PostgreSQL checks', `SELECT id FROM jobs WHERE upper(state) = 'NEW' ${next}`],
    ['DELETE', `DELETE FROM jobs WHERE id IN (${taken}) RETURNING id`],
    ['UPDATE', `UPDATE jobs SET state = 'done' WHERE id IN (${taken}) RETURNING id`],
    [
      'WITH',
      `WITH job AS (${taken}) UPDATE jobs SET state = 'done' FROM job WHERE job.id = jobs.id RETURNING job.id`,
    ],
    ['partitions', `SELECT id FROM parts WHERE state = 'new' ${next}`],
  ])('%s: each worker gets the next rows without waiting', async (_way, take) => {
    await session.query(`CREATE TABLE jobs (id int PRIMARY KEY, state text);
      CREATE TABLE parts (id int PRIMARY KEY, state text) PARTITION BY HASH (id);
      CREATE TABLE even PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
      CREATE TABLE odd PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1);
      INSERT INTO jobs SELECT i, 'new' FROM generate_series(1, 300) i; INSERT INTO parts SELECT * FROM jobs`);
    const workers = [session, await node.session(), await node.session()];
    const found: number[][] = [];
    for (const worker of workers) {
      await worker.query("BEGIN; SET LOCAL statement_timeout = '20s'");
      const { rows } = await worker.query<{ id: number }>(take);
      found.push(rows.map(({ id }) => id).toSorted((a, b) => a - b));
    }
    for (const worker of workers) await worker.query('ROLLBACK');
    await session.query('DROP TABLE jobs, parts');
    expect(found.flat()).toEqual([1, 2, 3, 4, 5, 6]);
  });

  it('a row that has changed during a lock wait is checked again', async () => {
    const other = await node.session();
    await session.query("INSERT INTO one VALUES (1, 'new'), (2, 'new')");
    await other.query("BEGIN; UPDATE one SET note = 'done' WHERE id = 1");
    const waiting = session.query("SELECT * FROM one WHERE note = 'new' ORDER BY id LIMIT 1 FOR UPDATE");
    await sleep(300);
    await other.query('COMMIT');
    expect((await waiting).rows).toEqual([{ id: 2, note: 'new' }]);
  });
});

describe('interruptions', () => {
  it('statement_timeout and cancel end a remote statement at once, and the transaction can continue', async () => {
    await session.query('BEGIN');
    await session.query("INSERT INTO one VALUES (1, 'a')");
    await session.query('SAVEPOINT before');
    await session.query("SET LOCAL statement_timeout = '300ms'");
    const slow = "SELECT * FROM kluster.query_on_shard(1, 'SELECT SLEEP(60)')";
    await expect(session.query(slow)).rejects.toMatchObject({ code: '57014' });
    await session.query('ROLLBACK TO before');
    const { rows } = await session.query<{ pid: number }>('SELECT pg_backend_pid() AS pid');
    const sleeping = session.query(slow).catch((error: unknown) => error);
    const other = await node.session();
    const asleep = "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT SLEEP(60)%'";
    await expect.poll(() => onShard(1, (mysql) => mysql.query(asleep))).toHaveLength(1);
    await other.query('SELECT pg_cancel_backend($1)', [rows[0]?.pid]);
    expect(await sleeping).toMatchObject({ code: '57014' });
    await session.query('ROLLBACK TO before');
    await session.query("INSERT INTO one VALUES (2, 'a')");
    await session.query('COMMIT');
    expect(await ids('one')).toEqual([1, 2]);
    expect(await openTransactions()).toBe(0);
  });

  it('a killed connection is one error in a transaction, and none outside of it', async () => {
    const killAll = () =>
      onShard(1, async (mysql) => {
        const rows = await mysql.query(
          "SELECT ID AS id FROM information_schema.PROCESSLIST WHERE USER = 'compute'",
        );
        for (const row of rows) await mysql.query(`KILL ${String(numberOf(row, 'id'))}`);
      });
    await session.query("INSERT INTO one VALUES (1, 'a')");
    await killAll();
    expect(await ids('one')).toEqual([1]);
    await session.query('BEGIN');
    await session.query("INSERT INTO one VALUES (2, 'a')");
    await killAll();
    await expect(session.query("INSERT INTO one VALUES (3, 'a')")).rejects.toMatchObject({ code: '08006' });
    await session.query('ROLLBACK');
    expect(await ids('one')).toEqual([1]);
  });

  it('an abandoned cursor over many rows does not delay later statements', async () => {
    await session.query("INSERT INTO one SELECT id, repeat('x', 200) FROM generate_series(1, 20000) AS id");
    await session.query('BEGIN');
    await session.query('DECLARE few CURSOR FOR SELECT * FROM one');
    expect((await session.query('FETCH 3 FROM few')).rows).toHaveLength(3);
    await session.query("INSERT INTO one VALUES (-1, 'between')");
    expect((await session.query('FETCH 3 FROM few')).rows).toHaveLength(3);
    await session.query('CLOSE few');
    await session.query('COMMIT');
    expect((await session.query('SELECT * FROM one LIMIT 1')).rows).toHaveLength(1);
    expect((await session.query<{ n: string }>('SELECT count(*) AS n FROM one')).rows[0]?.n).toBe('20001');
  });
});

describe('rows that are stored on disk temporarily', () => {
  it('come back as they were, and leave no file behind', async () => {
    const warnings: string[] = [];
    session.on('notice', ({ message }) => warnings.push(message ?? ''));
    await session.query(
      'INSERT INTO one SELECT id, repeat(md5(id::text), 10) FROM generate_series(1, 2000) AS id',
    );
    await session.query("SET work_mem = '64kB'");
    await session.query('BEGIN; DECLARE held CURSOR FOR SELECT id, note FROM one; FETCH 1 FROM held');
    // This statement needs the connection, so the remaining rows of the cursor are stored first.
    await session.query("UPDATE one SET note = '' WHERE id = -1");
    const { rows } = await session.query<{ id: number; note: string }>('FETCH ALL FROM held');
    expect(rows).toHaveLength(1999);
    const asTheyWere = ({ id, note }: { id: number; note: string }) =>
      note === createHash('md5').update(String(id)).digest('hex').repeat(10);
    expect(rows.filter((row) => !asTheyWere(row))).toEqual([]);
    await session.query('COMMIT');
    expect(warnings).toEqual([]);
  });
});

describe('secrets', () => {
  it('only the owner can read passwords or query shards directly', async () => {
    await session.query('SET ROLE plain');
    for (const forbidden of [
      'SELECT * FROM kluster.topology',
      "SELECT kluster.set_topology('{}')",
      "SELECT * FROM kluster.query_on_shard(1, 'SELECT 1')",
      "SELECT kluster.execute_on_shard(1, 'DELETE FROM x')",
      "SET kluster.fault_point = 'after_decision'",
    ])
      await expect(session.query(forbidden)).rejects.toMatchObject({ code: '42501' });
    expect((await session.query('SELECT * FROM kluster.shards()')).rows).toHaveLength(2);
  });

  it('the roles for all data neither read passwords nor change tables of the extension', async () => {
    await session.query('SET ROLE pg_read_all_data');
    await expect(session.query('TABLE kluster.topology')).rejects.toMatchObject({ code: '42501' });
    await session.query('SET ROLE pg_write_all_data');
    await expect(session.query('DELETE FROM kluster.sequences')).rejects.toMatchObject({ code: '42501' });
  });

  it('a topology that is rolled back to a savepoint does not count', async () => {
    const smaller = { ...node.topology, generation: 9, shards: node.topology.shards.slice(0, 1) };
    await session.query('BEGIN; SAVEPOINT before');
    await session.query('SELECT kluster.set_topology($1)', [smaller]);
    await session.query('ROLLBACK TO before; COMMIT');
    expect((await session.query('SELECT * FROM kluster.shards()')).rows).toHaveLength(2);
  });

  it('an older topology is refused; the error for an invalid one names the field', async () => {
    const older = JSON.stringify({ ...node.topology, generation: 0 });
    await expect(session.query('SELECT kluster.set_topology($1)', [older])).rejects.toMatchObject({
      code: '55000',
    });
    const broken = JSON.stringify({
      ...node.topology,
      generation: 9,
      shards: [{ id: 1, name: 'x', nodes: [{}] }],
    });
    await expect(session.query('SELECT kluster.set_topology($1)', [broken])).rejects.toThrow(
      'shards[0].nodes[0].id',
    );
    const same = await session.query<{ news: boolean }>('SELECT kluster.set_topology($1) AS news', [
      JSON.stringify(node.topology),
    ]);
    expect(same.rows).toEqual([{ news: false }]);
  });
});

describe('a table that has left for another shard, of which this compute node does not know yet', () => {
  it('ends the statement with the advice to repeat it, and a transaction goes on from its savepoint', async () => {
    await session.query('CREATE TABLE stays (id int PRIMARY KEY) WITH (shard = 1)');
    await session.query('CREATE TABLE ones (id int PRIMARY KEY) WITH (shard = 1)');
    await onShard(1, async (mysql) => {
      await mysql.query('CREATE DATABASE kluster_moved');
      await mysql.query('RENAME TABLE `postgres_$$_public`.one TO kluster_moved.m7_1_one');
      await mysql.query('DROP TABLE `postgres_$$_public`.ones');
    });
    const moving = { code: '40001', message: expect.stringContaining('moving to another shard') };
    await expect(session.query('SELECT FROM one')).rejects.toMatchObject(moving);
    // Its name only begins like that of the other one.
    await expect(session.query('SELECT FROM ones')).rejects.toMatchObject({ code: '42P01' });
    await session.query('BEGIN; INSERT INTO stays VALUES (1)');
    for (const statement of ['SELECT FROM one', 'DELETE FROM one', "INSERT INTO one VALUES (1, 'a')"]) {
      await session.query('SAVEPOINT before');
      await expect(session.query(`${statement}; SELECT FROM stays`)).rejects.toMatchObject(moving);
      await session.query('ROLLBACK TO before');
    }
    await session.query('INSERT INTO stays VALUES (2); COMMIT');
    expect((await session.query('SELECT id FROM stays ORDER BY id')).rows).toEqual([{ id: 1 }, { id: 2 }]);
    await onShard(1, (mysql) =>
      mysql.query('RENAME TABLE kluster_moved.m7_1_one TO `postgres_$$_public`.one'),
    );
  });
});
