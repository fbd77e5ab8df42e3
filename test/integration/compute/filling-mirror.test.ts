import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { applyTopology } from '../../../src/base/engines/postgres/topology.ts';
import { someoneWaits } from '../../support/clusters/lock-waits.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { rowsAt } from '../../support/second-compute-node.ts';
import { outcomeOf } from '../../support/sql/isolation-cases.ts';

/** Changes of mirrored tables while a new shard has only a part of their rows. */

let node: ComputeNode;
let session: Client;

const stored = (table: string): string => `\`postgres_$$_public\`.${table}`;

beforeAll(async () => {
  node = await startComputeNode(22_451, ['autovacuum=off']);
  session = await node.session();
  await session.query(`CREATE TABLE city (id int PRIMARY KEY, code int UNIQUE, n int) WITH (shard = all);
    CREATE TABLE street (city int REFERENCES city ON UPDATE CASCADE ON DELETE CASCADE, id int, PRIMARY KEY (city, id)) WITH (shard = all)`);
  await rowsAt(node, 1, 'INSERT IGNORE INTO kunlun_sysdb.kluster_mirrors VALUES (2)');
  const shards = node.topology.shards.map((shard) => ({ ...shard, mirrors_only: shard.id === 2 }));
  await withPostgres(node.address, AbortSignal.timeout(30_000), (superuser) =>
    applyTopology(superuser, { ...node.topology, generation: 2, shards }),
  );
});

/** Returns the position for the next call. */
async function copy(table: string, after: string | null, rows: number): Promise<string | null> {
  const text = 'SELECT kluster.copy_mirrored($1::regclass, 2, $2, $3) AS position';
  const answer = await session.query<{ position: string | null }>(text, [table, after, rows]);
  return answer.rows[0]?.position ?? null;
}

async function expectWholeAfter(table: string, position: string | null): Promise<void> {
  for (let after = position; after !== null;) after = await copy(table, after, 100);
  const rows = `SELECT * FROM ${stored(table)} ORDER BY 1, 2`;
  expect(await rowsAt(node, 2, rows), table).toEqual(await rowsAt(node, 1, rows));
}

/** The new shard has the cities up to 50, and the streets of those up to 30, when the statement runs. */
async function outcomeDuringCopy(statement: string): Promise<string> {
  await session.query(`DELETE FROM city; INSERT INTO city SELECT i, i, 0 FROM generate_series(10, 90, 10) AS i;
    INSERT INTO street SELECT id, 1 FROM city WHERE id <> 20`);
  for (const table of ['street', 'city']) await rowsAt(node, 2, `DELETE FROM ${stored(table)}`);
  const positions = { city: await copy('city', null, 5), street: await copy('street', null, 2) };
  const outcome = await outcomeOf(session, statement);
  await session.query('COMMIT');
  for (const [table, position] of Object.entries(positions)) await expectWholeAfter(table, position);
  return outcome;
}

test.for([
  ['UPDATE city SET n = n + 1', '9'],
  ['UPDATE city SET code = code + 1 WHERE id IN (10, 90)', '2'],
  ['UPDATE city SET id = 95 WHERE id = 10', '1'],
  ['UPDATE city SET id = id, n = 1 WHERE id = 90', '1'],
  ['DELETE FROM city WHERE id = 90; INSERT INTO city VALUES (1, 90, 0)', '1'],
  ['INSERT INTO street VALUES (90, 2), (10, 2)', '2'],
  ['INSERT INTO city VALUES (1, 90, 0), (2, 2, 0) ON CONFLICT DO NOTHING', '1'],
  ['UPDATE city SET n = 1 WHERE id IN (SELECT city FROM street)', '8'],
  ['DELETE FROM city WHERE id NOT IN (SELECT city FROM street)', '1'],
] as const)('%s reaches the new shard', async ([statement, outcome]) => {
  expect(await outcomeDuringCopy(statement)).toBe(outcome);
});

test.for([
  'UPDATE city SET id = 1 WHERE id = 90',
  'UPDATE city SET id = id - 45 WHERE id > 40',
  'UPDATE city SET id = 1 WHERE id = 40',
  'UPDATE street SET city = 20 WHERE city = 90',
  'BEGIN ISOLATION LEVEL REPEATABLE READ; UPDATE street SET city = 20 WHERE city = 90',
  'INSERT INTO city VALUES (0, 90, 0) ON CONFLICT (code) DO UPDATE SET id = 1',
  'MERGE INTO city USING (VALUES (90)) AS s (id) ON s.id = city.id WHEN MATCHED THEN UPDATE SET id = 1',
])('%s is refused until the copy has passed its rows', async (statement) => {
  expect(await outcomeDuringCopy(statement)).toBe('error 40001');
  expect(await outcomeOf(session, statement)).not.toContain('error');
  await session.query('COMMIT');
});

/** Returns the position in a new table of nine rows, of which the new shard has five. */
async function halfCopied(table: string): Promise<string | null> {
  await session.query(`CREATE TABLE ${table} (id int PRIMARY KEY, wanted int) WITH (shard = all);
    INSERT INTO ${table} SELECT i, i FROM generate_series(10, 90, 10) AS i`);
  await rowsAt(node, 2, `DELETE FROM ${stored(table)}`);
  return copy(table, null, 5);
}

test('an update that changes the key only because of the writer for whom it has waited is refused too', async () => {
  const position = await halfCopied('awaited');
  await session.query('BEGIN; UPDATE awaited SET wanted = 1 WHERE id = 90');
  const outcome = outcomeOf(await node.session(), 'UPDATE awaited SET id = wanted WHERE id = 90');
  await someoneWaits(node, 1);
  await session.query('COMMIT');
  expect(await outcome).toBe('error 40001');
  await expectWholeAfter('awaited', position);
});

test('the copy begins again if the name of the key has passed to another column', async () => {
  const position = await halfCopied('renamed');
  await session.query('ALTER TABLE renamed RENAME id TO former_id; ALTER TABLE renamed ADD id bigint');
  await expectWholeAfter('renamed', position);
});
