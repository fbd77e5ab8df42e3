import { readFile } from 'node:fs/promises';
import type { Client } from 'pg';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { applyTopology } from '../../../src/base/engines/postgres/topology.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { someoneWaits } from '../../support/clusters/lock-waits.ts';
import { rowsAt } from '../../support/second-compute-node.ts';
import { shardWork } from '../../support/shard-work.ts';
import { isolationCases, isolationTables, outcomeOf } from '../../support/sql/isolation-cases.ts';

let node: ComputeNode;

beforeAll(async () => {
  node = await startComputeNode(25_581, ['autovacuum=off']);
});

// Readers beside commits on several shards need a manager: see atomic-commit.test.ts.
describe('with kluster.consistent_reads', () => {
  const both = 'SELECT id FROM early UNION ALL SELECT id FROM late ORDER BY 1';
  const found = async (query: string): Promise<unknown[]> =>
    (await session.query({ text: query, rowMode: 'array' })).rows.flat();
  let session: Client;
  let other: Client;

  beforeAll(async () => {
    other = await node.session();
    await other.query(`CREATE TABLE early (id int PRIMARY KEY) WITH (shard = 1); CREATE TABLE late (id int PRIMARY KEY) WITH (shard = 2);
      CREATE FUNCTION last_late() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT max(id) FROM late); END';
      CREATE FUNCTION add_late(int) RETURNS int LANGUAGE sql AS 'INSERT INTO late VALUES ($1 + 100) RETURNING id'`);
  });

  beforeEach(async () => {
    await other.query('TRUNCATE early, late; INSERT INTO early VALUES (1); INSERT INTO late VALUES (2)');
    session = await node.session();
    await session.query('SET kluster.consistent_reads = on');
  });

  it('a query and its stable functions read the moment of its beginning; the next one sees newer rows', async () => {
    await other.query('SELECT pg_advisory_lock(7)');
    await session.query('BEGIN');
    const reading = found(`SELECT id, last_late(), (SELECT max(id) FROM late) FROM early
      WHERE pg_advisory_xact_lock(7 * id)::text = ''`);
    const waiting = 'SELECT FROM pg_locks WHERE NOT granted';
    await expect.poll(async () => (await other.query(waiting)).rowCount).toBe(1);
    await other.query('INSERT INTO late VALUES (3)');
    await other.query('SELECT pg_advisory_unlock(7)');
    expect(await reading).toEqual([1, 2, 2]);
    expect(await found('SELECT max(id) FROM late')).toEqual([3]);
    await session.query('COMMIT');
  });

  it('commits on several shards share the writes of their decisions, and an abort by the manager concerns only its own transaction', async () => {
    const sessions = await Promise.all(Array.from({ length: 8 }, () => node.session()));
    await other.query('TRUNCATE early, late');
    const log = `\`commit_log_${node.topology.cluster_name}\``;
    const insertsOfDecisions = `SELECT SUM(COUNT_STAR) AS n FROM performance_schema.events_statements_summary_by_digest
      WHERE DIGEST_TEXT LIKE 'INSERT %commit_log%'`;
    const inserts = async (): Promise<number> =>
      Number((await rowsAt(node, 'metadata', insertsOfDecisions))[0]?.['n']);
    const abort = async (by: Client): Promise<void> => {
      const { rows } = await by.query<{ name: string }>(
        'SELECT fields[1] AS name FROM kluster.query_on_shard(1, $1) AS fields',
        [
          'SELECT XID_GTRID FROM performance_schema.events_transactions_current WHERE THREAD_ID = PS_CURRENT_THREAD_ID()',
        ],
      );
      const [, seconds = 0n, local = 0n] = rows[0]?.name.split('-').map(BigInt) ?? [];
      const values = `(1, ${String((seconds << 32n) + local)}, 'abort', '[]')`;
      await rowsAt(
        node,
        'metadata',
        `INSERT INTO ${log} (comp_node_id, txn_id, next_txn_cmd, written_shards) VALUES ${values}`,
      );
    };
    const write = (round: number) =>
      Promise.all(
        sessions.map((by, index) => {
          const id = String(round * 10 + index);
          return by.query(`BEGIN; INSERT INTO early VALUES (${id}); INSERT INTO late VALUES (${id})`);
        }),
      );
    const commit = () => Promise.allSettled(sessions.map((by) => by.query('COMMIT')));
    for (const [round, by] of sessions.entries()) {
      await write(round);
      await abort(by);
      const outcomes = await commit();
      expect(outcomes.map(({ status }) => status)).toEqual(
        sessions.map((other) => (other === by ? 'rejected' : 'fulfilled')),
      );
      expect(outcomes[round]).toMatchObject({ reason: { code: '40001' } });
    }
    expect(await found('SELECT id FROM early ORDER BY 1')).toHaveLength(56);
    expect(await found('SELECT id FROM late ORDER BY 1')).toEqual(
      await found('SELECT id FROM early ORDER BY 1'),
    );
    let round = 10;
    const insertsOfRound = async (): Promise<number> => {
      await write((round += 1));
      const before = await inserts();
      await commit();
      return (await inserts()) - before;
    };
    await expect.poll(insertsOfRound, { timeout: 20_000 }).toBeLessThan(sessions.length);
    expect(await found('SELECT id FROM early ORDER BY 1')).toHaveLength(56 + (round - 10) * sessions.length);
    expect(await found('SELECT id FROM late ORDER BY 1')).toEqual(
      await found('SELECT id FROM early ORDER BY 1'),
    );
  });

  it('a row that moves between the shards is always found once by its global key', async () => {
    await other.query(`CREATE TABLE nomad (id int PRIMARY KEY, place int, n int) WITH (distribute_by = place, partitions = 4);
      INSERT INTO nomad VALUES (1, 0, 0)`);
    const rounds = Array.from({ length: 100 });
    const move = async (): Promise<void> => {
      for (const _ of rounds) await other.query('UPDATE nomad SET place = place + 1 WHERE id = 1');
    };
    const read = async (): Promise<void> => {
      for (const _ of [...rounds, ...rounds])
        expect(await found('SELECT id FROM nomad WHERE id = 1')).toEqual([1]);
    };
    await Promise.all([move(), read()]);
    expect(await found('SELECT place FROM nomad')).toEqual([rounds.length]);
  });

  it('a lookup by a global key costs each shard one query, and no snapshot', async () => {
    await session.query(`CREATE TABLE keyed (id int, n int UNIQUE) WITH (distribute_by = id, partitions = 4);
      INSERT INTO keyed SELECT g, g FROM generate_series(1, 20) g; ANALYZE keyed`);
    const lookUp = () => found('SELECT id FROM keyed WHERE n = 7');
    expect(await lookUp()).toEqual([7]);
    expect((await shardWork(session, lookUp)).statements).toBe(2);
  });

  it('a cursor keeps its rows while its transaction writes, and the transaction sees its own changes', async () => {
    await session.query(`BEGIN; DECLARE c CURSOR FOR ${both}`);
    await other.query('INSERT INTO late VALUES (3)');
    expect(await found(both)).toEqual([1, 2, 3]);
    await session.query('INSERT INTO early VALUES (4)');
    expect(await found(both)).toEqual([1, 2, 3, 4]);
    expect(await found('FETCH ALL c')).toEqual([1, 2]);
    await session.query('COMMIT');
  });

  it('a query can call a function that writes, and can fail', async () => {
    expect(await found(`SELECT add_late(id) FROM (${both}) AS found`)).toEqual([101, 102]);
    await session.query('BEGIN; SAVEPOINT a');
    await expect(session.query(`SELECT 1 / (id - 1) FROM (${both}) AS found`)).rejects.toThrow('by zero');
    await session.query('ROLLBACK TO a');
    await other.query('DELETE FROM late');
    expect(await found('SELECT id FROM late')).toEqual([]);
    await session.query('COMMIT');
  });

  it('REPEATABLE READ, READ ONLY takes the snapshots of all shards with its first read', async () => {
    await session.query(
      'BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; SAVEPOINT a; SELECT * FROM early; ROLLBACK TO a',
    );
    await other.query('INSERT INTO late VALUES (3)');
    expect(await found(both)).toEqual([1, 2]);
    await session.query('COMMIT');
  });

  it('a cursor that has failed starts no more scans', async () => {
    await session.query(`BEGIN; DECLARE c CURSOR FOR SELECT 1 / (id - 1), (SELECT max(id) FROM late WHERE id > 0) FROM early
      UNION ALL SELECT id, id FROM early; SAVEPOINT a`);
    await expect(session.query('FETCH ALL c')).rejects.toThrow('by zero');
    await session.query('ROLLBACK TO a');
    expect(await found(both)).toEqual([1, 2]);
    await session.query('COMMIT');
  });

  it('without it too, a rollback to a savepoint keeps the snapshots', async () => {
    await session.query('SET kluster.consistent_reads = off');
    await session.query(
      'BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; SAVEPOINT a; SELECT * FROM late; ROLLBACK TO a',
    );
    await other.query('INSERT INTO late VALUES (3)');
    expect(await found('SELECT id FROM late')).toEqual([2]);
    await session.query('COMMIT');
  });
});

describe('snapshot isolation', () => {
  const begin = 'BEGIN ISOLATION LEVEL REPEATABLE READ';
  let a: Client;
  let b: Client;

  beforeAll(async () => {
    await (await node.session()).query(isolationTables.create);
  });

  beforeEach(async () => {
    [a, b] = [await node.session(), await node.session()];
    await a.query(isolationTables.fill);
    // No step of a case may wait for the other session.
    for (const session of [a, b]) await session.query("SET lock_timeout = '3s'");
  });

  it.each(Object.entries(isolationCases))('%s', async (_, steps) => {
    const outcomes: string[] = [];
    for (const step of steps) {
      const [request = ''] = step.split(' => ');
      const outcome = await outcomeOf(request.startsWith('B: ') ? b : a, request.replace('B: ', ''));
      outcomes.push(step.includes(' => ') || outcome.startsWith('error') ? `${request} => ${outcome}` : step);
    }
    expect(outcomes).toEqual(steps);
  });

  it.each([
    ['COMMIT', 'error 40001'],
    ['ROLLBACK', '1'],
  ])('a writer that has waited for the %s of another one ends with %s', async (end, outcome) => {
    await b.query('BEGIN; UPDATE seat SET n = 5 WHERE id = 1');
    const waiting = outcomeOf(a, `${begin}; UPDATE seat SET n = n + 1 WHERE id = 1`);
    await someoneWaits(node, 1);
    await b.query(end);
    expect(await waiting).toBe(outcome);
  });

  it.each([1, 2])(
    'in SERIALIZABLE, the first of two dependent transactions to commit wins (%i)',
    async (id) => {
      const [first, second] = id === 1 ? [a, b] : [b, a];
      for (const [index, session] of [a, b].entries())
        await session.query(`BEGIN ISOLATION LEVEL SERIALIZABLE; UPDATE seat SET n = 1 WHERE id = ${String(index + 1)};
        SELECT sum(n) FROM seat`);
      await first.query('COMMIT');
      expect(await outcomeOf(second, 'COMMIT')).toBe('error 40001');
      expect(await outcomeOf(a, 'SELECT id FROM seat WHERE n = 1')).toBe(String(id));
    },
  );

  it.each(['near_child', 'far_child'])(
    'of two that add a row to %s and update its parent, one gets 40001',
    async (child) => {
      for (const [id, session] of [a, b].entries())
        await session.query(`${begin}; INSERT INTO ${child} VALUES (${String(id)}, 1)`);
      const update = async (session: Client): Promise<string> => {
        const outcome = await outcomeOf(session, 'UPDATE parent SET n = n + 1 WHERE id = 1');
        await session.query('COMMIT');
        return outcome;
      };
      expect((await Promise.all([a, b].map(update))).toSorted()).toEqual(['1', 'error 40001']);
    },
  );

  it('loses no update when sessions write what they have read', async () => {
    const add = async (session: Client): Promise<void> => {
      for (let done = 0; done < 10;) {
        const next = await outcomeOf(session, `${begin}; SELECT n + 1 FROM seat WHERE id = 1`);
        const outcome = await outcomeOf(
          session,
          `UPDATE seat SET n = ${next} WHERE id = 1; UPDATE far SET n = n + 1`,
        );
        await session.query('COMMIT');
        if (outcome !== 'error 40001') done += 1;
      }
    };
    await Promise.all([a, b, await node.session()].map(add));
    expect(await outcomeOf(a, 'SELECT seat.n, far.n FROM seat JOIN far USING (id)')).toBe('30|30');
  });

  it('by default, a query reads two shards at one moment, and takes no snapshot for one scan', async () => {
    const begun = async (): Promise<unknown> =>
      (await rowsAt(node, 1, "SHOW GLOBAL STATUS LIKE 'Com_xa_start'"))[0]?.['Value'];
    const before = await begun();
    await a.query('SELECT max(n) FROM seat');
    expect(await begun()).toBe(before);
    await a.query(
      'BEGIN; DECLARE c CURSOR FOR SELECT n FROM seat UNION ALL SELECT n FROM far UNION ALL SELECT n FROM far',
    );
    await b.query('UPDATE far SET n = 7');
    expect(await outcomeOf(a, 'FETCH ALL c')).toBe('0 0 0 0 0');
  });

  /** Stops the process of a server until the returned function is called, or the test ends. */
  async function freeze(server: number | 'metadata'): Promise<() => void> {
    const [row] = await rowsAt(node, server, 'SELECT @@pid_file AS file');
    const pid = Number(await readFile(String(row?.['file']), 'utf8'));
    const thaw = (): void => void process.kill(pid, 'SIGCONT');
    onTestFinished(thaw);
    process.kill(pid, 'SIGSTOP');
    return thaw;
  }

  it('goes on while an unused shard is frozen, and never reads that shard at a later moment', async () => {
    const thaw = await freeze(2);
    expect(await outcomeOf(a, `${begin}; UPDATE seat SET n = 1; COMMIT; SELECT sum(n) FROM seat`)).toBe('3');
    await a.query(`${begin}; SELECT FROM seat`);
    thaw();
    expect(await outcomeOf(a, 'SELECT n FROM far')).toBe('error 40001');
    expect(await outcomeOf(a, `ROLLBACK; ${begin}; SELECT FROM seat; SELECT n FROM far`)).toBe('0');
  });

  // After the others, because the compute node then does without this server for some seconds.
  it('goes on while the metadata server is frozen', async () => {
    await freeze('metadata');
    for (const level of ['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE']) {
      await a.query(
        `BEGIN ISOLATION LEVEL ${level}; SELECT FROM seat, far; UPDATE seat SET n = n + 1; COMMIT`,
      );
    }
    expect(await outcomeOf(a, 'SELECT sum(n) FROM seat')).toBe('9');
  });

  it('does not read without a snapshot from the new shard of a split', async () => {
    const shards = node.topology.shards.map((shard) => ({ ...shard, mirrors_only: shard.id === 2 }));
    await withPostgres(node.address, AbortSignal.timeout(30_000), (session) =>
      applyTopology(session, { ...node.topology, generation: 2, shards }),
    );
    for (const statement of ['SELECT FROM far', 'DELETE FROM far']) {
      await a.query(`${begin}; SELECT FROM seat`);
      expect(await outcomeOf(a, statement)).toBe('error 40001');
      await a.query('ROLLBACK');
    }
  });

  it('with one shard, the first statement brings the snapshot along', async () => {
    const topology = { ...node.topology, generation: 3, shards: node.topology.shards.slice(0, 1) };
    await withPostgres(node.address, AbortSignal.timeout(30_000), (session) =>
      applyTopology(session, topology),
    );
    for (const first of [
      'SELECT 1',
      'INSERT INTO heap VALUES (3)',
      'SAVEPOINT s; SELECT FROM heap; ROLLBACK TO s',
    ]) {
      await a.query(`${begin}; ${first}`);
      await b.query('UPDATE seat SET n = 1');
      expect(await outcomeOf(a, 'SELECT sum(n) FROM seat')).toBe('0');
      expect(await outcomeOf(a, 'DELETE FROM seat')).toBe('error 40001');
      await a.query('ROLLBACK; UPDATE seat SET n = 0');
    }
  });
});
