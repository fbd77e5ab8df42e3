import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { shardWork } from '../../support/shard-work.ts';

let node: ComputeNode;
let one: Client;

beforeAll(async () => {
  node = await startComputeNode(15_901);
  one = await node.session();
});

test('a lookup by the primary key reads one row', async () => {
  await one.query('CREATE TABLE plain (id int PRIMARY KEY, n int) WITH (shard = 1)');
  await one.query('INSERT INTO plain SELECT id, id FROM generate_series(1, 1000) AS id');
  expect(await shardWork(one, () => one.query('SELECT n FROM plain WHERE id = 5'))).toEqual({
    rowsRead: 1,
    statements: 1,
  });
});
