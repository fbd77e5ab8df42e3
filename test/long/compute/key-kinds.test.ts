import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { rowsAt } from '../../support/second-compute-node.ts';
import { startServerPair, type ServerPair } from '../../support/server-pair.ts';
import { typedReferenceAreas } from '../../support/sql/typed-reference-areas.ts';
import { rarerKeyAreas } from '../../support/sql/unique-key-areas.ts';

/** Unique and foreign keys whose columns a shard cannot compare or index. */

let pair: ServerPair;

beforeAll(async () => {
  pair = await startServerPair(15_955);
  await pair.run(`CREATE EXTENSION citext;
    CREATE COLLATION blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false)`);
}, 180_000);

test.each(Object.entries({ ...rarerKeyAreas, ...typedReferenceAreas }))('%s', async (_area, statements) => {
  const differences: string[] = [];
  for (const text of statements) {
    const found = await pair.compare({ text });
    if (found !== undefined) differences.push(found);
  }
  expect(differences.join('\n')).toBe('');
});

// The order in which the shards commit is not defined.
test.for([1, 2])(
  'a referenced row on shard %d stays while a commit has reached only one shard',
  async (shard) => {
    const [one, two] = [await pair.node.session(), await pair.node.session()];
    await one.query(`CREATE TABLE parent (k numeric PRIMARY KEY, n int) WITH (shard = ${String(shard)});
    CREATE TABLE child (k numeric REFERENCES parent) WITH (shard = ${String(3 - shard)})`);
    onTestFinished(async () => {
      await two.query('DROP TABLE child, parent');
    });
    await one.query('INSERT INTO parent VALUES (1), (2)');
    await one.query(`SET kluster.fault_point = 'during_commit:pause';
    BEGIN; UPDATE parent SET n = 1 WHERE k = 1; INSERT INTO child VALUES (1)`);
    const refused = expect(two.query('DELETE FROM parent WHERE k = 1')).rejects.toMatchObject({
      code: '23503',
    });
    const waits = 'SELECT 1 FROM performance_schema.data_lock_waits';
    await vi.waitUntil(async () => (await rowsAt(pair.node, shard, waits)).length > 0, { timeout: 20_000 });
    await one.query('COMMIT');
    await refused;
  },
);

test('with an index, checks and actions lock only their own rows', async () => {
  const [one, two] = [await pair.node.session(), await pair.node.session()];
  await one.query(`CREATE TABLE high (k numeric PRIMARY KEY);
    CREATE TABLE low (id int PRIMARY KEY, k numeric REFERENCES high ON DELETE CASCADE, n int); CREATE INDEX ON low (k)`);
  await one.query('INSERT INTO high VALUES (1), (2), (3); INSERT INTO low VALUES (1, 1), (2, 2)');
  onTestFinished(async () => {
    await one.query('ROLLBACK; DROP TABLE low, high');
  });
  await one.query('BEGIN; INSERT INTO low VALUES (3, 1); DELETE FROM high WHERE k = 1');
  await two.query("SET lock_timeout = '2s'");
  await expect(two.query('UPDATE low SET n = 1 WHERE id = 2')).resolves.toMatchObject({ rowCount: 1 });
  await expect(two.query('INSERT INTO low VALUES (4, 2)')).resolves.toMatchObject({ rowCount: 1 });
  await expect(two.query('DELETE FROM high WHERE k = 3')).resolves.toMatchObject({ rowCount: 1 });
});
