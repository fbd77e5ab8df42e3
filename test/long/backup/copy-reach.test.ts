import { beforeAll, expect, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { asRole, both, copyScene, filled, spread } from './copy-scene.ts';

/** What the load of a logical restore reads and writes beside its own rows: views, and the tables of other owners and servers. */

let node: ComputeNode;

beforeAll(async () => {
  node = await startComputeNode(15_671, ['autovacuum=off']);
  const session = await node.session();
  for (const statement of ['CREATE DATABASE past', 'CREATE ROLE ann', 'CREATE ROLE bob'])
    await session.query(statement);
});

const scene = (definitions: readonly string[], table?: string) => copyScene(node, definitions, table);
const check = (body: string, kind = ''): string =>
  `CREATE FUNCTION ok(x int) RETURNS boolean LANGUAGE plpgsql ${kind} SET search_path FROM CURRENT AS $$ BEGIN ${body}; END $$`;
const checked = ['CREATE TABLE u (id int CHECK (ok(id)))', 'INSERT INTO u VALUES (1)'];

const grouped = [...filled('t'), 'CREATE VIEW w AS SELECT id, v FROM t GROUP BY id'];
const undefinedView = 'has not defined this view';

test('a view that needs a key has no row before it is defined', async () => {
  const { restore, rows } = await scene(grouped);
  const afterRows = () => expect(rows('w')).rejects.toThrow(undefinedView);
  expect([await restore({ afterRows }), await rows('w')]).toEqual(['done', both]);
});

test('a view whose definition fails gives no row to anything', async () => {
  const { restore, run, rows } = await scene([
    ...grouped,
    'CREATE MATERIALIZED VIEW m AS TABLE w',
    'CREATE TABLE u AS SELECT w FROM w',
  ]);
  const afterRows = () => run('ALTER TABLE t ADD CONSTRAINT t_pkey UNIQUE (id, v)');
  expect(await restore({ afterRows })).toContain('CREATE OR REPLACE VIEW');
  for (const read of ['w', '(SELECT FROM w WHERE id = 1)'])
    await expect(rows(read)).rejects.toThrow(undefinedView);
  await expect(rows('m')).rejects.toMatchObject({ code: '55000' });
  await run('CREATE OR REPLACE VIEW w AS TABLE t');
  expect([await rows('w'), await rows('u')]).toEqual([both, '("(1,a)")("(2,b)")']);
});

test('a constraint can read a view that needs a key', async () => {
  const { restore, run, rows } = await scene([
    ...grouped,
    `CREATE FUNCTION is_free(x int) RETURNS boolean LANGUAGE sql SECURITY DEFINER SET search_path FROM CURRENT
       AS 'SELECT NOT EXISTS (SELECT FROM w WHERE id = x)'`,
    'CREATE TABLE u (id int CHECK (is_free(id)))',
    'INSERT INTO u VALUES (7)',
  ]);
  expect([await restore(), await rows('u')]).toEqual(['done', '(7)']);
  await expect(run('INSERT INTO u VALUES (1)')).rejects.toMatchObject({ code: '23514' });
});

test.each([
  ['a constraint', [check('RETURN x IN (SELECT id FROM w)'), ...checked]],
  [
    'an index',
    [check('RETURN EXISTS (SELECT FROM w)', 'IMMUTABLE'), ...checked, 'CREATE UNIQUE INDEX ON u (ok(id))'],
  ],
])('%s gets the placeholder that PostgreSQL would give it', async (_, definitions) => {
  const { restore, rows } = await scene([...grouped, ...definitions]);
  expect([await restore(), await rows('u')]).toEqual(['done', '(1)']);
});

test('a later dump can load a table whose constraint reads an undefined view', async () => {
  const { restore, run, rows } = await scene([
    ...grouped,
    check('RETURN x IN (SELECT id FROM w)'),
    ...checked,
  ]);
  await restore({ afterRows: () => run('ALTER TABLE t ADD CONSTRAINT t_pkey UNIQUE (id, v)') });
  await expect(run('INSERT INTO u VALUES (2)')).rejects.toThrow(undefinedView);
  await run('SET check_function_bodies = off', 'INSERT INTO u VALUES (2)');
  expect(await rows('u')).toBe('(1)(2)');
});

test('the result has the error of a long definition', async () => {
  const list = Array.from({ length: 200 }, (_, n) => `v AS a_long_column_${String(n)}`).join(', ');
  const { restore, run } = await scene([
    ...filled('t'),
    `CREATE VIEW report AS SELECT ${list} FROM t GROUP BY id`,
  ]);
  const afterRows = () => run('ALTER TABLE t ADD CONSTRAINT t_pkey UNIQUE (id, v)');
  expect(await restore({ afterRows })).toMatch(/must appear in the GROUP BY[^]*VIEW s\d+\.report/);
});

test.each([null, 'gauge'])('the rows of a mapped table stay as they are: table %s', async (table) => {
  const live = `live_${String(table)}`;
  const session = await node.session();
  await session.query(`CREATE TABLE ${live} (id int) WITH (shard = 1); INSERT INTO ${live} VALUES (1), (2)`);
  const { restore, rows } = await scene(
    [
      ...filled('t'),
      `CREATE FOREIGN TABLE gauge (id int) SERVER kluster
         OPTIONS (shard '1', remote_database 'postgres_$$_public', remote_table '${live}')`,
    ],
    table ?? undefined,
  );
  expect(await restore()).toMatch(/^done: s\d+\.gauge is mapped to a MySQL table/);
  expect([await rows('gauge'), await rows(`public.${live}`)]).toEqual(['(1)(2)', '(1)(2)']);
});

test('a table of Kluster that names its MySQL table is not loaded into the present one', async () => {
  const { restore } = await scene([
    `CREATE FOREIGN TABLE gauge (id int) SERVER kluster
       OPTIONS (shard '1', managed 'true', remote_database 'postgres_$$_public', remote_table 'named')`,
    'INSERT INTO gauge VALUES (1), (2)',
  ]);
  expect(await restore()).toMatch(/could not be defined|is there already/);
  const session = await node.session();
  await session.query("CREATE FOREIGN TABLE named (id int) SERVER kluster OPTIONS (shard '1')");
  expect((await session.query('TABLE named')).rows).toEqual([{ id: 1 }, { id: 2 }]);
});

const server = (name: string): string[] => [
  `CREATE FOREIGN DATA WRAPPER ${name}`,
  `CREATE SERVER ${name} FOREIGN DATA WRAPPER ${name}`,
];

test('a table whose server is gone is a complaint, and no such table is searched for large objects', async () => {
  const { restore, rows } = await scene([
    ...server('gone'),
    'CREATE FOREIGN TABLE f (id oid) SERVER gone',
    ...filled('t'),
    "SELECT lo_from_bytea(77777, 'x')",
  ]);
  expect([await restore(), await rows('t')]).toEqual([
    expect.stringMatching(/^done: .*"gone" does not exist/),
    both,
  ]);
});

test.each([
  ['a superuser', filled('a')],
  ['another role', asRole('bob', ...filled('a'))],
  ['a role with more tables', asRole('bob', ...filled('a', spread), ...filled('b'))],
])('a constraint can neither read nor write the table of %s', async (_, theirs) => {
  const tries = ['PERFORM FROM a', "INSERT INTO a VALUES (3, 'c')"].map(
    (statement) => `BEGIN ${statement}; RETURN false; EXCEPTION WHEN insufficient_privilege THEN END`,
  );
  const { restore, rows } = await scene([
    ...theirs,
    ...asRole(
      'ann',
      ...filled('own'),
      check(`PERFORM FROM own; ${tries.join(';')}; RETURN true`),
      ...checked,
    ),
  ]);
  expect([await restore(), await rows('a'), await rows('own'), await rows('u')]).toEqual([
    'done',
    both,
    both,
    '(1)',
  ]);
});

test('each owner gets its rows once, and its sequences', async () => {
  const numbered = (name: string, clause = ''): string[] => [
    `CREATE TABLE ${name} (id int GENERATED ALWAYS AS IDENTITY, n serial) ${clause}`,
    `INSERT INTO ${name} DEFAULT VALUES`,
  ];
  const { restore, run, rows } = await scene([
    ...asRole(
      'ann',
      ...numbered('a', spread),
      'REVOKE ALL ON a FROM ann',
      ...numbered('"*"'),
      'REVOKE ALL ON "*" FROM ann',
    ),
    ...asRole('bob', ...numbered('b'), 'ALTER TABLE b ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY'),
    ...numbered('c'),
    'CREATE TABLE heir () INHERITS (b)',
    'INSERT INTO heir VALUES (7, 7)',
    'CREATE SEQUENCE free',
    "SELECT setval('free', 5000)",
  ]);
  expect(await restore()).toBe('done');
  for (const table of ['a', '"*"', '(TABLE ONLY b)', 'c']) {
    expect(await rows(table)).toBe('(1,1)');
    await run(`INSERT INTO ${table.replaceAll(/[()]|TABLE ONLY/g, '')} DEFAULT VALUES`);
    expect(await rows(`(SELECT count(DISTINCT id), count(DISTINCT n) AS n FROM ${table} AS y)`)).toBe(
      '(2,2)',
    );
  }
  expect([await rows('heir'), await rows("(SELECT nextval('free') > 5000)")]).toEqual(['(7,7)', '(t)']);
});

const identified = ['CREATE TABLE p (id int GENERATED ALWAYS AS IDENTITY, v text) PARTITION BY RANGE (id)'];

test.each<[string, string[], string | undefined]>([
  [
    'with partitions of a superuser',
    [
      ...asRole('ann', ...identified),
      'CREATE TABLE p1 PARTITION OF p DEFAULT',
      'CREATE TABLE p2 PARTITION OF p FOR VALUES FROM (-9) TO (0)',
      'CREATE TABLE p3 PARTITION OF p FOR VALUES FROM (-99) TO (-9)',
    ],
    'p',
  ],
  [
    'beside a larger share',
    [
      ...asRole('ann', `CREATE TABLE p (id int GENERATED ALWAYS AS IDENTITY, v text) ${spread}`),
      ...Array.from({ length: 5 }, (_, n) => `CREATE VIEW v${String(n)} AS SELECT`),
      ...filled('t'),
    ],
    undefined,
  ],
])('the identity of a partitioned table keeps its position %s', async (_, definitions, table) => {
  const { restore, run, rows } = await scene(
    [...definitions, "INSERT INTO p (v) VALUES ('a'), ('b')"],
    table,
  );
  expect(await restore()).toBe('done');
  await run("INSERT INTO p (v) VALUES ('c')");
  expect(await rows('(SELECT count(DISTINCT id) FROM p)')).toBe('(3)');
});

test('a constraint can read an earlier table of another owner, if it has the privilege', async () => {
  const { restore, rows } = await scene([
    ...asRole('bob', ...filled('a'), 'GRANT SELECT ON a TO ann'),
    ...asRole('ann', ...filled('b'), check('RETURN x IN (SELECT id FROM a)'), ...checked),
  ]);
  expect([await restore(), await rows('u')]).toEqual(['done', '(1)']);
});

test("a superuser's partition gives an inherited constraint no table of a third role", async () => {
  const { restore, rows } = await scene([
    ...asRole('bob', ...filled('a')),
    ...asRole(
      'ann',
      check("RETURN session_user !~ '^kluster_load' OR NOT has_table_privilege('a', 'SELECT, INSERT')"),
      'CREATE TABLE p (id int CHECK (ok(id))) PARTITION BY LIST (id)',
    ),
    'CREATE TABLE p1 PARTITION OF p DEFAULT',
    'INSERT INTO p VALUES (1)',
  ]);
  expect([await restore(), await rows('p')]).toEqual(['done', '(1)']);
});

test('a predefined role can own a table', async () => {
  const { restore, rows } = await scene([
    ...filled('a'),
    ...filled('b'),
    'ALTER TABLE a OWNER TO pg_database_owner',
  ]);
  expect([await restore(), await rows('a'), await rows('b')]).toEqual(['done', both, both]);
});
