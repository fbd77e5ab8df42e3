import { expect, test } from 'vitest';
import { startComputeNode } from '../../support/compute-node.ts';
import { sizeQuestions } from '../../support/sql/size-questions.ts';

test('the sizes of 2,000 tables and their indexes take two questions to a shard', async () => {
  const node = await startComputeNode(25_951, ['autovacuum=off']);
  const sql = await node.session();
  for (let first = 0; first < 2000; first += 50) {
    const names = Array.from({ length: 50 }, (_, index) => `t${String(first + index)}`);
    await sql.query(
      names.map((name) => `CREATE TABLE ${name} (id int PRIMARY KEY, n int UNIQUE)`).join('; '),
    );
  }
  expect(await sizeQuestions(node, sql)).toBe(2);
  const { rows } = await sql.query('SELECT count(*)::int FROM kluster.table_sizes WHERE index_bytes > 0');
  expect(rows).toEqual([{ count: 2000 }]);
}, 900_000);
