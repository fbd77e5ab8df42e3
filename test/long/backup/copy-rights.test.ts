import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { tableCopy } from '../../support/fakes/table-copy.ts';
import { asRole, both, copyScene, filled, spread } from './copy-scene.ts';

/** A logical restore where rights are narrow: row level security, and closed databases and schemas. */

let node: ComputeNode;

async function run(database: string, ...statements: readonly string[]): Promise<void> {
  const session = await node.session(database);
  await session.query('SET ROLE NONE');
  for (const statement of statements) await session.query(statement);
}

beforeAll(async () => {
  node = await startComputeNode(15_671, ['autovacuum=off']);
  const roles = ['ann', 'bob', 'boss SUPERUSER', 'deputy IN ROLE boss'];
  await run('postgres', 'CREATE DATABASE past', ...roles.map((role) => `CREATE ROLE ${role}`));
});

// First, while the database has nothing else.
test("a superuser's column can call a function in another restored schema", async () => {
  await run(
    'past',
    'CREATE SCHEMA util AUTHORIZATION ann',
    ...filled('util.t'),
    'ALTER TABLE util.t OWNER TO ann',
    "CREATE FUNCTION util.clean(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower($1)'",
    "CREATE FUNCTION slug(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT util.clean($1)'",
    'CREATE TABLE u (v text, g text GENERATED ALWAYS AS (slug(v)) STORED)',
    "INSERT INTO u VALUES ('A')",
  );
  const restore = await tableCopy(node.address, { schema: null, table: null });
  expect(await restore()).toBe('done');
  expect((await (await node.session()).query('TABLE u')).rows).toEqual([{ v: 'A', g: 'a' }]);
});

const secured = (table: string, condition: string, clause = ''): string[] => [
  ...filled(table, clause),
  `ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY`,
  `CREATE POLICY shown ON ${table} USING (${condition})`,
  `GRANT SELECT ON ${table} TO bob`,
];

test("the load of a superuser's member does not lock that superuser's table", async () => {
  const { restore, rows } = await copyScene(node, [
    ...asRole('deputy', ...filled('a')),
    ...asRole('boss', ...secured('b', 'true')),
  ]);
  expect([await restore(), await rows('a'), await rows('b')]).toEqual(['done', both, both]);
});

const ownedBy = (table: string, role: string): string => `ALTER TABLE ${table} OWNER TO ${role}`;
const partitioned = [
  'CREATE TABLE a (id int PRIMARY KEY, v text) PARTITION BY LIST (id)',
  'CREATE TABLE part PARTITION OF a DEFAULT',
  ...secured('a', 'id = 1').slice(1),
];

test.each([
  ['a superuser', secured('a', 'id = 1')],
  ['a superuser, distributed', secured('a', 'id = 1', spread)],
  ['another role', [...secured('a', 'id = 1'), ownedBy('a', 'ann')]],
  ['a role without partitions', [...partitioned, ownedBy('a', 'ann')]],
  ['a predefined role, partitioned', [...partitioned, ownedBy('a', 'pg_database_owner')]],
])('no row shows before the policies exist: the table of %s', async (_, definitions) => {
  const scene = await copyScene(node, [...asRole('bob'), ...definitions]);
  const ofBob = async (): Promise<string> => {
    await scene.run('SET ROLE bob');
    return scene.rows('a').finally(() => scene.run('RESET ROLE'));
  };
  const seen: string[] = [];
  const result = await scene.restore({ afterRows: async () => seen.push(await ofBob()) });
  expect([result, seen, await ofBob(), await scene.rows('a')]).toEqual(['done', [''], '(1,a)', both]);
});

const view = 'CREATE MATERIALIZED VIEW m AS TABLE a';
const forced = 'ALTER TABLE a FORCE ROW LEVEL SECURITY';

test.each([
  ['a superuser', [...secured('a', 'id = 1'), ...asRole('bob', view)]],
  ['another role', [...asRole('ann', ...secured('a', 'id = 1')), ...asRole('bob', view)]],
  [
    'another role, distributed',
    [...asRole('ann', ...secured('a', 'id = 1', spread)), ...asRole('bob', view)],
  ],
  ['its owner, forced', asRole('ann', ...secured('a', 'id = 1'), forced, view)],
])('a materialized view gets no row that a policy hides: the table of %s', async (_, definitions) => {
  const { restore, rows } = await copyScene(node, [
    ...definitions,
    'CREATE UNIQUE INDEX ON m (id)',
    'CREATE MATERIALIZED VIEW later AS TABLE m',
    'CREATE MATERIALIZED VIEW unfilled AS TABLE m WITH NO DATA',
  ]);
  expect([await restore(), await rows('a'), await rows('m'), await rows('later')]).toEqual([
    'done',
    both,
    '(1,a)',
    '(1,a)',
  ]);
  await expect(rows('unfilled')).rejects.toMatchObject({ code: '55000' });
});

test.each([
  ['REVOKE CONNECT ON DATABASE postgres FROM PUBLIC', 'GRANT CONNECT ON DATABASE postgres TO PUBLIC'],
  ['ALTER DATABASE postgres SET role = ann', 'ALTER DATABASE postgres RESET role'],
  ['ALTER DATABASE past SET role = ann', 'ALTER DATABASE past RESET role'],
])('tables are restored after %s', async (change, undo) => {
  const { restore, rows } = await copyScene(node, [...asRole('bob', ...filled('a')), ...filled('b')]);
  await run('postgres', change);
  onTestFinished(() => run('postgres', undo));
  expect([await restore(), await rows('a'), await rows('b')]).toEqual(['done', both, both]);
  expect(await rows("(SELECT rolname FROM pg_roles WHERE rolname ~ '^kluster_load')")).toBe('');
});
