import { expect, test } from 'vitest';
import { startComputeNode } from '../support/compute-node.ts';
import { startSecondComputeNode } from '../support/second-compute-node.ts';
import { shardWork } from '../support/shard-work.ts';

const partitions = 256;
const keys = Array.from({ length: 1000 }, (_, index) => index);

test('a statement for one of 256 partitions is planned once for it, and locks no other', async () => {
  const node = await startComputeNode(15_922, ['autovacuum=off']);
  const other = await startSecondComputeNode(node, 2, 15_923, ['autovacuum=off']);
  const [session, elsewhere] = [await node.session(), await other.session()];
  await session.query(`CREATE TABLE item (id int PRIMARY KEY, n int) WITH (distribute_by = id, partitions = ${String(partitions)});
    CREATE FUNCTION planned() RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'planned'; RETURN true; END $$`);
  const bounds = (remainder: number): string =>
    `FOR VALUES WITH (MODULUS ${String(partitions)}, REMAINDER ${String(remainder)})`;
  await session.query('INSERT INTO item SELECT id, id FROM unnest($1::int[]) AS id', [keys]);
  let plans = 0;
  session.on('notice', () => {
    plans += 1;
  });
  const run = async (text: string, id: number) =>
    (await session.query<{ n: number }>({ name: text.slice(0, 6), text, values: [id] })).rows;
  const read = (id: number) => run('SELECT n FROM item WHERE id = $1 AND planned()', id);

  for (const id of keys) {
    await run('UPDATE item SET n = n + 1 WHERE id = $1 AND planned()', id);
    expect(await read(id)).toEqual([{ n: id + 1 }]);
  }
  expect(plans).toBeLessThanOrEqual(2 * (partitions + 10));

  await session.query('BEGIN');
  await read(7);
  const locked = await session.query<{ name: string }>(`SELECT relname AS name FROM pg_locks
    JOIN pg_class ON oid = relation WHERE pid = pg_backend_pid() AND relname ~ '^item_p\\d+$'`);
  expect(locked.rows).toHaveLength(1);
  expect((await shardWork(session, () => read(7))).statements).toBe(1);
  await session.query('COMMIT');

  const name = locked.rows[0]?.name ?? '';
  await elsewhere.query(`ALTER TABLE item DETACH PARTITION ${name}`);
  expect(await read(7)).toEqual([]);
  await elsewhere.query(
    `CREATE TABLE item_new PARTITION OF item ${bounds(Number(name.slice('item_p'.length)))}`,
  );
  await elsewhere.query('INSERT INTO item VALUES (7, -1)');
  expect(await read(7)).toEqual([{ n: -1 }]);
}, 300_000);
