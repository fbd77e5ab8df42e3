import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';

let node: ComputeNode;
let session: Client;

beforeAll(async () => {
  node = await startComputeNode(22_471, ['autovacuum=off']);
  const first = await node.session();
  await first.query(`CREATE TABLE one (id int PRIMARY KEY, note text) WITH (shard = 1);
    CREATE TABLE two (id int PRIMARY KEY, note text) WITH (shard = 2)`);
});

describe('a deadlock over two shards', () => {
  const update = (table: string, id: number): string =>
    `UPDATE ${table} SET note = 'b' WHERE id = ${String(id)}`;

  /** They must not keep a session from looking for deadlocks. */
  const frequentWakeUps = "SET LOCAL client_connection_check_interval = '100ms'";

  /** Begins a transaction with the first statement. The returned function runs the second one, and tells how it has ended. */
  async function begun(first: string, second: string): Promise<() => Promise<string>> {
    const client = await node.session();
    await client.query(`BEGIN; SET LOCAL statement_timeout = '30s'; ${frequentWakeUps}; ${first}`);
    return async () => {
      const outcome = await client.query(second).then(
        () => 'committed',
        (error: unknown) => String(Reflect.get(Object(error), 'code')),
      );
      await client.query('COMMIT');
      return outcome;
    };
  }

  beforeEach(async () => {
    session = await node.session();
    await session.query(`DELETE FROM one; DELETE FROM two;
      INSERT INTO one VALUES (1, 'a'), (2, 'a'); INSERT INTO two VALUES (1, 'a')`);
  });

  it.for([
    ['changed rows', update('one', 1), update('two', 1)],
    // InnoDB makes the lock of a new row only when another transaction asks for it.
    [
      'new rows',
      "INSERT INTO one VALUES (7, 'b') ON CONFLICT DO NOTHING",
      "INSERT INTO two VALUES (7, 'b') ON CONFLICT DO NOTHING",
    ],
  ] as const)('with %s ends the younger transaction with 40P01', async ([, onOne, onTwo]) => {
    const [older, younger] = [await begun(onOne, onTwo), await begun(onTwo, onOne)];
    expect(await Promise.all([older(), younger()])).toEqual(['committed', '40P01']);
  });

  it('is found when it leads through a transaction on one shard', async () => {
    const all = [
      await begun(update('one', 1), update('two', 1)),
      await begun(update('two', 1), update('one', 2)),
      await begun(update('one', 2), update('one', 1)),
    ];
    expect(await Promise.all(all.map((end) => end()))).toEqual(['committed', '40P01', 'committed']);
  });

  it('is found while partitions are read at the same time', async () => {
    await session.query(`CREATE TABLE both_shards (id int) PARTITION BY LIST (id);
      CREATE TABLE both_1 PARTITION OF both_shards FOR VALUES IN (1) WITH (shard = 1);
      CREATE TABLE both_2 PARTITION OF both_shards FOR VALUES IN (2) WITH (shard = 2);
      INSERT INTO both_shards VALUES (1), (2)`);
    const older = await begun('DELETE FROM both_1', update('two', 1));
    const younger = await begun(update('two', 1), 'SELECT * FROM both_shards FOR SHARE');
    expect(await Promise.all([older(), younger()])).toEqual(['committed', '40P01']);
  });

  it('is not reported for long waits on both shards without a cycle', async () => {
    await session.query(`BEGIN; ${update('one', 1)}`);
    const ending = [
      await begun(update('two', 1), update('one', 1)),
      await begun(update('one', 2), update('two', 1)),
    ].map((end) => end());
    const detector = "SELECT FROM pg_stat_activity WHERE backend_type = 'kluster deadlock detector'";
    const other = await node.session();
    await expect.poll(async () => (await other.query(detector)).rowCount, { timeout: 20_000 }).toBe(1);
    await sleep(1500);
    await session.query('COMMIT');
    expect(await Promise.all(ending)).toEqual(['committed', 'committed']);
  });
});

it('lock_timeout and NOWAIT end the wait for a row, in the words of PostgreSQL', async () => {
  const waiter = await node.session();
  await waiter.query("SET lock_timeout = '100ms'; SET statement_timeout = '20s'");
  session = await node.session();
  await session.query("DELETE FROM one; INSERT INTO one VALUES (1, 'a')");
  await session.query('BEGIN');
  await session.query("UPDATE one SET note = 'b' WHERE id = 1");
  await expect(waiter.query("UPDATE one SET note = 'c' WHERE id = 1")).rejects.toMatchObject({
    code: '55P03',
    message: 'canceling statement due to lock timeout',
  });
  await expect(waiter.query('SELECT FROM one FOR UPDATE NOWAIT')).rejects.toMatchObject({
    code: '55P03',
    message: 'could not obtain lock on row',
  });
  await waiter.query("RESET lock_timeout; SET statement_timeout = '1500ms'");
  await expect(waiter.query('DELETE FROM one')).rejects.toMatchObject({ code: '57014' });
  await waiter.query('RESET statement_timeout');
  await session.query('COMMIT');
  expect(await waiter.query("UPDATE one SET note = 'c' WHERE id = 1")).toMatchObject({ rowCount: 1 });
});
