import type { Client } from 'pg';
import { beforeAll, describe, expect, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { near, value } from '../../support/sql/estimates.ts';
import { statementsWith } from '../../support/sql/statement-counts.ts';

/** Which calls kluster.statements() measures on the shards. */

let node: ComputeNode;
let admin: Client;

beforeAll(async () => {
  node = await startComputeNode(15_997, ['kluster.default_shard=1']);
  admin = await node.session();
  await admin.query(`CREATE TABLE item (id int PRIMARY KEY, n int);
    INSERT INTO item SELECT n, n FROM generate_series(1, 50000) AS n`);
  await admin.query(`CREATE TABLE part (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
    CREATE TABLE part_1 PARTITION OF part FOR VALUES FROM (0) TO (5000) WITH (shard = 1);
    CREATE TABLE part_2 PARTITION OF part FOR VALUES FROM (5000) TO (10001) WITH (shard = 2);
    INSERT INTO part SELECT n, n FROM generate_series(1, 10000) AS n`);
  await admin.query('ANALYZE item, part');
});

describe('rows on the shards', () => {
  test('are exact for a rare statement among frequent ones, whose rows are estimated', async () => {
    const session = await node.session();
    const read = (id: number) =>
      session.query('SELECT count(*) AS frequent FROM item WHERE id BETWEEN $1 AND $1 + 19', [id]);
    for (let id = 1; id <= 500; id += 1) await read(id);
    await session.query('SELECT id AS rare FROM item WHERE n = 5');
    await session.query('SELECT id AS topmost FROM part ORDER BY n LIMIT 3');
    expect(await statementsWith(admin, 'frequent')).toMatchObject([
      {
        calls: 500,
        shard_rows_read: near(10_500, 1.2),
        round_trips: near(500, 1.02),
        reads_too_much: false,
        shard_rows_estimated: true,
      },
    ]);
    expect(await statementsWith(admin, 'rare')).toMatchObject([
      { shard_rows_read: near(50_000, 1.001), reads_too_much: true, shard_rows_estimated: false },
    ]);
    expect(await statementsWith(admin, 'topmost')).toMatchObject([
      { shard_rows_read: near(10_000, 1.05), reads_too_much: true },
    ]);
  });

  test('are found for a single slow call of a frequent statement', async () => {
    const session = await node.session();
    const read = (last: number) =>
      session.query('SELECT sum(n), pg_sleep($2) AS outlier FROM item WHERE id <= $1', [
        last,
        last > 1 ? 1 : 0,
      ]);
    for (let turn = 0; turn < 100; turn += 1) await read(1);
    await read(50_000);
    expect(await statementsWith(admin, 'outlier')).toMatchObject([{ shard_rows_read: near(50_200, 1.05) }]);
  });

  test('are not asked for at each call of a statement that only waits', async () => {
    const session = await node.session();
    const status = "SHOW SESSION STATUS LIKE 'Com_show_status'";
    const questions = async () =>
      Number(await value(session, `SELECT (kluster.query_on_shard(1, $$${status}$$))[2]`));
    const read = () => session.query('SELECT n, pg_sleep(0.1) AS dawdling FROM item WHERE id = 1');
    for (let turn = 0; turn < 10; turn += 1) await read();
    const before = await questions();
    for (let turn = 0; turn < 40; turn += 1) await read();
    expect((await questions()) - before).toBeLessThan(30);
    expect(await statementsWith(admin, 'dawdling')).toMatchObject([
      { calls: 50, shard_rows_read: near(50, 2) },
    ]);
  });
});
