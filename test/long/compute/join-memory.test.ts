import { readFile } from 'node:fs/promises';
import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { preloadVariable } from '../../support/sanitizer.ts';

/** The memory of a join between shards follows `work_mem`, not the number of rows or of partitions. */

const rows = 1_000_000;
const partitions = 16;
/** In kB. The rows of `sale` have a hundred times as much. */
const workMemory = 1024;
/** A hash table, two sorts, stored results, keys and answers can have one or two `work_mem` each. */
const mostGrowth = 8 * workMemory;

let node: ComputeNode;

beforeAll(async () => {
  node = await startComputeNode(25_961, ['autovacuum=off', 'jit=off', `work_mem=${String(workMemory)}kB`]);
  const session = await node.session();
  await session.query(
    'CREATE TABLE sale (id int PRIMARY KEY, item int NOT NULL, note varchar(100)) PARTITION BY HASH (id)',
  );
  for (let part = 0; part < partitions; part += 1)
    await session.query(`CREATE TABLE sale_${String(part)} PARTITION OF sale
      FOR VALUES WITH (MODULUS ${String(partitions)}, REMAINDER ${String(part)}) WITH (shard = ${String(1 + (part % 2))})`);
  await session.query(`CREATE TABLE item (id int PRIMARY KEY, code int, name varchar(40)) WITH (shard = 1);
    INSERT INTO sale SELECT g, g, repeat('n', 100) FROM generate_series(1, ${String(rows)}) AS g;
    INSERT INTO item SELECT g * 4, g * 4, md5(g::text) FROM generate_series(1, ${String(rows / 4)}) AS g;
    ANALYZE sale, item`);
}, 600_000);

/** In kB; the most that the process has had so far. */
async function peakOf(session: Client): Promise<number> {
  const found = await session.query<{ pid: number }>('SELECT pg_backend_pid() AS pid');
  const status = await readFile(`/proc/${String(found.rows[0]?.pid)}/status`, 'utf8');
  return Number(/^VmHWM:\s+(\d+) kB$/mu.exec(status)?.[1]);
}

const only = (method: string): string =>
  ['hashjoin', 'mergejoin', 'nestloop']
    .map((other) => `SET enable_${other} = ${String(other === method)}`)
    .join('; ');

/** The shards cannot compute `md5`, so the long values reach the compute node. */
const joined = (condition: string, order = ''): string =>
  `SELECT count(md5(note || name)) FROM (SELECT s.note, i.name FROM sale s JOIN item i ON ${condition} ${order} OFFSET 0) AS j`;

test.each([
  [
    'a hash join',
    `${only('hashjoin')}; SET kluster.key_filters = off`,
    joined('s.item = i.code'),
    /Batches: \d\d/,
  ],
  ['a hash join with a filter', only('hashjoin'), joined('s.item = i.code'), /bitmap of/],
  [
    'a merge join whose scans share their connections',
    `${only('mergejoin')}; SET enable_sort = off; SET kluster.key_filters = off`,
    joined('s.id = i.code', 'ORDER BY s.id'),
    /Merge Append/,
  ],
  ['a merge join with a filter', only('mergejoin'), joined('s.item = i.code'), /Key Filter/],
  ['lookups', only('nestloop'), joined('s.id = i.code + 0'), /Nested Loop/],
  [
    'lookups whose answers are too large',
    '',
    `SELECT sum((SELECT count(md5(note)) FROM sale WHERE id > k * 12500 AND id <= (k + 1) * 12500)) AS count
       FROM generate_series(0, 19) AS k`,
    /SubPlan/,
  ],
  [
    'a subquery with aggregates',
    '',
    'SELECT sum((SELECT count(*) FROM item WHERE id = i.code + k)) AS count FROM item i, generate_series(0, 0) AS k',
    /SubPlan/,
  ],
])('%s', { timeout: 600_000 }, async (name, settings, text, shown) => {
  const session = await node.session();
  await session.query(
    `${settings}; SELECT FROM sale WHERE id < 99; SELECT FROM item LIMIT 1; EXPLAIN ${text}`,
  );
  const before = await peakOf(session);
  const result = await session.query<{ count: string }>(text);
  const growth = (await peakOf(session)) - before;
  expect(Number(result.rows[0]?.count)).toBe(rows / 4);
  // AddressSanitizer keeps freed memory on purpose.
  if (process.env[preloadVariable] === undefined) expect.soft(growth).toBeLessThan(mostGrowth);
  const analyze = name.startsWith('a hash join') ? 'ANALYZE' : '';
  expect((await session.query({ text: `EXPLAIN ${analyze} ${text}`, rowMode: 'array' })).rows.join()).toMatch(
    shown,
  );
});
