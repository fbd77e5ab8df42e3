import type { Client } from 'pg';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';

// Readers beside commits on several shards need a manager: see atomic-commit.test.ts.
describe('with kluster.consistent_reads', () => {
  const both = 'SELECT id FROM early UNION ALL SELECT id FROM late ORDER BY 1';
  const found = async (query: string): Promise<unknown[]> =>
    (await session.query({ text: query, rowMode: 'array' })).rows.flat();
  let node: ComputeNode;
  let session: Client;
  let other: Client;

  beforeAll(async () => {
    node = await startComputeNode(25_581);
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

  it('without it too, a rollback to a savepoint keeps the snapshot of a shard', async () => {
    await session.query('RESET kluster.consistent_reads');
    await session.query(
      'BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; SAVEPOINT a; SELECT * FROM late; ROLLBACK TO a',
    );
    await other.query('INSERT INTO late VALUES (3)');
    expect(await found('SELECT id FROM late')).toEqual([2]);
    await session.query('COMMIT');
  });
});
