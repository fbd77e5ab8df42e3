import { beforeAll, expect, test, vi } from 'vitest';
import { rowsAt } from '../support/second-compute-node.ts';
import { startServerPair, type ServerPair } from '../support/server-pair.ts';
import { typedReferenceAreas } from '../support/sql/typed-reference-areas.ts';

/** Foreign keys whose columns a shard cannot compare or index. */

let pair: ServerPair;

beforeAll(async () => {
  pair = await startServerPair(15_955);
  await pair.run(`CREATE EXTENSION citext;
    CREATE COLLATION blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false)`);
}, 180_000);

test.each(Object.entries(typedReferenceAreas))('%s', async (_area, statements) => {
  const differences: string[] = [];
  for (const text of statements) {
    const found = await pair.compare({ text });
    if (found !== undefined) differences.push(found);
  }
  expect(differences.join('\n')).toBe('');
});

test('a referenced row cannot be deleted while the commit of a referencing row has reached only its shard', async () => {
  const [one, two] = [await pair.node.session(), await pair.node.session()];
  await one.query(`CREATE TABLE parent (k numeric PRIMARY KEY, n int) WITH (shard = 1);
    CREATE TABLE child (k numeric REFERENCES parent) WITH (shard = 2)`);
  await one.query('INSERT INTO parent VALUES (1), (2)');
  await one.query(`SET kluster.fault_point = 'during_commit:pause';
    BEGIN; UPDATE parent SET n = 1 WHERE k = 1; INSERT INTO child VALUES (1)`);
  const refused = expect(two.query('DELETE FROM parent WHERE k = 1')).rejects.toMatchObject({
    code: '23503',
  });
  const waits = 'SELECT 1 FROM performance_schema.data_lock_waits';
  await vi.waitUntil(async () => (await rowsAt(pair.node, 1, waits)).length > 0, { timeout: 20_000 });
  await one.query('COMMIT');
  await refused;
});
