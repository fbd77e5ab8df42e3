import { beforeAll, expect, test, vi } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { both, copyScene, filled, spread } from './copy-scene.ts';

/** The load of a logical restore beside triggers and DDL. */

let node: ComputeNode;

beforeAll(async () => {
  // A session looks for a deadlock only once, so a test must have closed its cycle by then.
  node = await startComputeNode(15_671, ['autovacuum=off', 'deadlock_timeout=5s']);
  await (await node.session()).query('CREATE DATABASE past');
});

const scene = (definitions: readonly string[], table?: string) => copyScene(node, definitions, table);

const parent = 'CREATE TABLE t (id int PRIMARY KEY, v text) PARTITION BY RANGE (id)';
const ranged = (clause = ''): string[] => [
  parent,
  `CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (0) TO (9) ${clause}`,
  "INSERT INTO t VALUES (1, 'a'), (2, 'b')",
];
const trigger = (when: string, body: string): string[] => [
  'CREATE TABLE log (id int)',
  `CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$ BEGIN ${body}; END $$`,
  `CREATE TRIGGER g ${when} INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()`,
  'GRANT ALL ON log TO PUBLIC',
];
const stamp = trigger('BEFORE', "NEW.v := 'stamped'; RETURN NEW");
const logging = trigger('AFTER', 'INSERT INTO log VALUES (NEW.id); RETURN NULL');

test.each<[string, string, string[], [string, string]]>([
  ['changes rows', '', stamp, ['(3,stamped)', '']],
  ['changes rows of a distributed one', spread, stamp, ['(3,stamped)', '']],
  ['skips rows', '', trigger('BEFORE', 'RETURN NULL'), ['', '']],
  ['logs rows', '', logging, ['(3,c)', '(3)']],
  ['is disabled', '', [...stamp, 'ALTER TABLE t DISABLE TRIGGER g'], ['(3,c)', '']],
  ['is for replicas', '', [...stamp, 'ALTER TABLE t ENABLE REPLICA TRIGGER g'], ['(3,c)', '']],
  [
    'always fires',
    '',
    [...stamp, 'ALTER TABLE t ENABLE ALWAYS TRIGGER g', 'SET session_replication_role = replica'],
    ['(3,stamped)', ''],
  ],
])('a partition of an existing table whose trigger %s', async (_, clause, triggers, [added, logged]) => {
  const { restore, run, rows } = await scene(ranged(clause), 't1');
  await run(parent, ...triggers);
  expect(await restore()).toBe('done');
  await run("INSERT INTO t VALUES (3, 'c')");
  expect([await rows('t'), await rows('log')]).toEqual([both + added, logged]);
});

test('a partition whose rows violate a foreign key of its table stays a table of its own', async () => {
  const { restore, run, rows } = await scene(ranged(), 't1');
  await run(parent, 'CREATE TABLE p (id int PRIMARY KEY)', 'ALTER TABLE t ADD FOREIGN KEY (id) REFERENCES p');
  expect(await restore()).toMatch(/^done: .*foreign key.*ATTACH PARTITION/s);
  expect([await rows('t'), await rows('t1')]).toEqual(['', both]);
});

const indexed = [
  'ALTER TABLE t ADD UNIQUE (v, id) DEFERRABLE',
  'CREATE INDEX "an ON ONLY index" ON t (v DESC) WHERE id > 0',
  'CREATE UNIQUE INDEX ON t (id, lower(v))',
];

test.each(['', spread])('a partition %s has each index once, and before it is attached', async (clause) => {
  const { restore, run, rows } = await scene([...ranged(clause), ...indexed], 't1');
  const count = "SELECT count(*) FROM pg_index WHERE indrelid = 't1'::regclass";
  await run(
    parent,
    ...indexed,
    'CREATE TABLE seen (indexes int)',
    `CREATE FUNCTION early() RETURNS event_trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$ BEGIN
       IF current_query() LIKE 'ALTER TABLE ONLY %.t ATTACH%' THEN INSERT INTO seen ${count}; END IF; END $$`,
    'CREATE EVENT TRIGGER early ON ddl_command_start EXECUTE FUNCTION early()',
  );
  const outcome = await restore();
  await run('DROP EVENT TRIGGER early');
  expect([outcome, await rows('t'), await rows(`(${count})`)]).toEqual(['done', both, '(4)']);
  expect(await rows('(SELECT DISTINCT * FROM seen)')).toBe('(4)');
});

const [ownUnique, plain] = ['CREATE UNIQUE INDEX ON t1 (v)', 'CREATE INDEX ON t (v)'];
const renames = ['ALTER TABLE t RENAME v TO w', 'ALTER TABLE t RENAME id TO v'];

test.each<[string, string[], string[]]>([
  ['the name of an index of its table', [ownUnique, plain], [plain]],
  ['the name of a newer index', [ownUnique], [plain]],
  ['renamed columns', [plain, ownUnique, ...renames], [plain, ...renames]],
  ['another name', ['ALTER INDEX t1_pkey RENAME TO k', ownUnique], ['ALTER INDEX t_pkey RENAME TO l']],
])('a partition keeps its unique index beside %s', async (_, past, present) => {
  const { restore, run, rows } = await scene([...ranged(), ...past], 't1');
  await run(parent, ...present);
  expect([await restore(), await rows('t')]).toEqual(['done', both]);
  await expect(run("INSERT INTO t VALUES (3, 'a')")).rejects.toMatchObject({ code: '23505' });
});

test('the result names a key that the table no longer has', async () => {
  const { restore, run, rows } = await scene(ranged(), 't1');
  await run(parent.replace('PRIMARY KEY', 'NOT NULL'));
  expect(await restore()).toMatch(/^done: the index s\d+\.t1_pkey now belongs to its partition alone$/);
  expect(await rows('t')).toBe(both);
});

async function untilAttachmentWaits(): Promise<void> {
  const watcher = await node.session();
  const waiting =
    "SELECT FROM pg_stat_activity WHERE query LIKE 'ALTER TABLE%ATTACH%' AND wait_event_type = 'Lock'";
  await vi.waitUntil(async () => (await watcher.query(waiting)).rowCount === 1, 30_000);
}

test('a partition is attached after a deadlock with an application', async () => {
  const { restore, run, rows } = await scene(ranged(), 't1');
  await run(parent, 'CREATE TABLE td PARTITION OF t DEFAULT', "SET deadlock_timeout = '1min'");
  await run('BEGIN', 'SELECT * FROM td');
  const outcome = restore();
  await untilAttachmentWaits();
  // The attachment holds the lock that this needs, and only gives it up as the victim of the deadlock.
  await run('LOCK TABLE ONLY t IN SHARE MODE', "INSERT INTO t VALUES (10, 'c')", 'COMMIT');
  expect([await outcome, await rows('t')]).toEqual(['done', '(1,a)(10,c)(2,b)']);
});

const keyed = (key: string): string =>
  `CREATE TABLE t (id int NOT NULL, v text NOT NULL, ${key}) PARTITION BY RANGE (id)`;
const keysOfPartition =
  "(SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 't1'::regclass AND contype = 'p')";
const [narrow, wide, deferrable] = ['PRIMARY KEY (id)', 'PRIMARY KEY (id, v)', 'PRIMARY KEY (id) DEFERRABLE'];

test.each([
  [narrow, wide, ''],
  [narrow, wide, spread],
  [wide, narrow, ''],
  [deferrable, narrow, ''],
  [narrow, deferrable, ''],
])('a partition with the %s gets the %s of its table %s', async (past, present, clause) => {
  const { restore, run, rows } = await scene([keyed(past), ...ranged(clause).slice(1)], 't1');
  await run(keyed(present));
  expect(await restore()).toContain(`.t1 now has the ${present} of its table in place of its ${past}`);
  expect([await rows('t'), await rows(keysOfPartition)]).toEqual([both, `("${present}")`]);
  await expect(run("INSERT INTO t VALUES (1, 'a')")).rejects.toMatchObject({ code: '23505' });
});

test('a subpartition gets the primary key of the table', async () => {
  const { restore, run, rows } = await scene(
    [
      keyed('CHECK (true)'),
      ...ranged('PARTITION BY LIST (id)').slice(1, 2),
      `CREATE TABLE t1a PARTITION OF t1 (${narrow}) DEFAULT`,
      ...ranged().slice(2),
    ],
    't1',
  );
  await run(keyed(wide));
  expect(await restore()).toContain(`.t1a now has the ${wide} of its table`);
  expect(await rows('t')).toBe(both);
});

test('a partition keeps its primary key if that of its table is dropped meanwhile', async () => {
  const { restore, run, rows } = await scene([keyed(narrow), ...ranged().slice(1)], 't1');
  await run(keyed(wide), 'BEGIN', 'LOCK TABLE ONLY t IN SHARE MODE');
  const outcome = restore();
  await untilAttachmentWaits();
  await run('ALTER TABLE t DROP CONSTRAINT t_pkey', 'COMMIT');
  expect(await outcome).toContain('has changed meanwhile');
  expect(await rows('t1')).toBe(both);
  await expect(run("INSERT INTO t1 VALUES (1, 'c')")).rejects.toMatchObject({ code: '23505' });
});

test('a partition whose rows violate the newer primary key of its table keeps its own', async () => {
  const { restore, run, rows } = await scene(
    [keyed(wide), ...ranged().slice(1), "INSERT INTO t VALUES (1, 'c')"],
    't1',
  );
  await run(parent);
  expect(await restore()).toMatch(/^done: .*unique.*ATTACH PARTITION [^;]*;$/s);
  expect([await rows('t'), await rows('t1')]).toEqual(['', '(1,a)(1,c)(2,b)']);
  expect(await rows(keysOfPartition)).toBe(`("${wide}")`);
  await expect(run("INSERT INTO t1 VALUES (1, 'c')")).rejects.toMatchObject({ code: '23505' });
});

test('a partition whose rows violate a newer key of its table stays a table of its own', async () => {
  const { restore, run, rows } = await scene(
    [parent.replace(' PRIMARY KEY', ''), ...ranged().slice(1), "INSERT INTO t VALUES (1, 'a')"],
    't1',
  );
  await run(parent.replace(' PRIMARY KEY', ''), 'CREATE UNIQUE INDEX ON t (id)');
  expect(await restore()).toMatch(/^done: .*unique.*ATTACH PARTITION/s);
  expect([await rows('t'), await rows('t1')]).toEqual(['', `(1,a)${both}`]);
});

test('a partition whose table is missing stays a table of its own', async () => {
  const { restore, run, rows } = await scene(ranged(), 't1');
  expect(await restore()).toMatch(/^done: .*does not exist.*ATTACH PARTITION/s);
  expect(await rows('t1')).toBe(both);
  await expect(run("INSERT INTO t1 VALUES (1, 'c')")).rejects.toMatchObject({ code: '23505' });
});

test.each(['', spread, 'WITH (shard = all)'])('tables %s keep their replica identities', async (clause) => {
  const identities = { d: 'DEFAULT', f: 'FULL', i: 'USING INDEX i_pkey', n: 'NOTHING' };
  const { restore, rows } = await scene(
    Object.entries(identities).flatMap(([name, identity]) => [
      ...filled(name, clause),
      `ALTER TABLE ${name} REPLICA IDENTITY ${identity}`,
    ]),
  );
  expect(await restore()).toBe('done');
  const kept = "SELECT relname, relreplident FROM pg_class WHERE oid = ANY ('{d,f,i,n}'::regclass[])";
  expect(await rows(`(${kept})`)).toBe('(d,d)(f,f)(i,i)(n,n)');
});

test('a schema can have foreign tables of another server, and identities without their index', async () => {
  const server = ['CREATE FOREIGN DATA WRAPPER dummy', 'CREATE SERVER other FOREIGN DATA WRAPPER dummy'];
  const { restore, run, rows } = await scene([
    ...server,
    'CREATE FOREIGN TABLE f (id int) SERVER other',
    ...filled('t', 'WITH (shard = all)'),
    'CREATE UNIQUE INDEX k ON t (id)',
    'ALTER TABLE t REPLICA IDENTITY USING INDEX k',
    'DROP INDEX k',
  ]);
  await run(...server);
  expect([await restore(), await rows('t')]).toEqual(['done', both]);
  const kept = "SELECT relname, relreplident FROM pg_class WHERE oid = ANY ('{f,t}'::regclass[])";
  expect(await rows(`(${kept})`)).toBe('(f,n)(t,n)');
});

const interrupt = (): Promise<never> => Promise.reject(new Error('ended'));

test.each(['', spread])(
  'a repeated load of a partition %s keeps a foreign key to its table',
  async (clause) => {
    const { restore, run, rows } = await scene(ranged(clause), 't1');
    await run(
      parent,
      'CREATE TABLE t9 PARTITION OF t FOR VALUES FROM (9) TO (20)',
      'CREATE TABLE r (id int REFERENCES t)',
    );
    expect([await restore({ afterRows: interrupt }), await restore(), await rows('t')]).toEqual([
      'ended',
      'done',
      both,
    ]);
    await run('INSERT INTO r VALUES (1)');
    await expect(run('INSERT INTO r VALUES (15)')).rejects.toMatchObject({ code: '23503' });
  },
);

test.each([
  ['an inherited column', 'CREATE TABLE p (v $)', 'CREATE TABLE t () INHERITS (p)', '1.234'],
  ['a domain', 'CREATE DOMAIN d AS $', 'CREATE TABLE t (v d)', '1.234'],
  [
    'a range',
    'CREATE DOMAIN d AS $; CREATE TYPE y AS RANGE (subtype = d)',
    'CREATE TABLE t (v y)',
    "'[1.234,2)'",
  ],
  [
    'a field beside similar ones',
    'CREATE TYPE y AS (a $, b numeric(8,3), c numeric(8,1))',
    'CREATE TABLE t (v y)',
    '(1.234, 1, 1)',
  ],
  ['an array of rows', 'CREATE TYPE y AS (n $)', 'CREATE TABLE t (v y[])', "'{(1.234)}'"],
])('the result names %s with a narrower type', async (_, type, table, value) => {
  const { restore, run } = await scene(
    [type.replace('$', 'numeric(8,3)'), table, `INSERT INTO t VALUES (${value})`],
    't',
  );
  await run(type.replace('$', 'numeric(8,1)'));
  expect(await restore()).toMatch(/^done: the values of s\d+\.t\.v may have changed: .*\(8,3\).*\(8,1\)/);
});

test.each([
  ['a table', [...filled('t'), ...filled('u')], ['CREATE TABLE x (LIKE u INCLUDING ALL)', 'DROP TABLE t']],
  ['a partition', ranged(), ['CREATE TABLE t2 PARTITION OF t DEFAULT', 'DROP TABLE t1']],
  ['a table without partitions', [parent], ['DROP TABLE t', parent]],
])('a new table does not hide the drop of %s', async (_, definitions, statements) => {
  const { restore, run } = await scene(definitions);
  expect(await restore({ afterRows: () => run(...statements) })).toContain('dropped meanwhile');
});

test('after a drop the other tables stay closed', async () => {
  const { restore, run, rows } = await scene([...filled('t', spread), ...filled('u')]);
  expect(await restore({ afterLoad: () => run('DROP TABLE t') })).toContain('1 of 2 loaded tables');
  const checks = "(SELECT conname FROM pg_constraint WHERE conrelid = 'u'::regclass AND contype = 'c')";
  expect(await rows(checks)).toContain('guard_');
});

test.each([
  'ALTER TABLE t SET (partitions = 4)',
  'ALTER TABLE t RESET (distribute_by)',
  'CREATE TEMP TABLE x (LIKE t INCLUDING CONSTRAINTS)',
])('a complete table stays after %s', async (statement) => {
  const { restore, run, rows } = await scene(filled('t', spread));
  expect([await restore({ afterLoad: () => run(statement) }), await rows('t')]).toEqual(['done', both]);
});

test('a copy of the definition can come and go', async () => {
  const { restore, run } = await scene(filled('t'));
  const afterRows = () => run('CREATE TABLE x (LIKE t INCLUDING ALL)');
  expect(await restore({ afterRows, afterLoad: () => run('DROP TABLE x') })).toBe('done');
});

test.each(['ALTER TABLE t SET (partitions = 4)', 'DROP TABLE u'])(
  'a repeated run succeeds when an application has run %s',
  async (statement) => {
    const { restore, run, rows } = await scene([...filled('t', spread), ...filled('u')]);
    expect(await restore()).toBe('done');
    await run(statement);
    expect([await restore(), await rows('t')]).toEqual(['done', both]);
  },
);

test.each([
  ['a rename', 'pid'],
  ['the end of its session', 'pg_terminate_backend(pid)'],
])('the removal of the guards outlasts %s', async (_, column) => {
  const { restore, run, rows } = await scene(filled('t'));
  expect(await restore({ afterLoad: interrupt })).toBe('ended');
  await run('BEGIN', 'ALTER TABLE t RENAME TO kept');
  const [outcome, watcher] = [restore(), await node.session()];
  const waiting = `SELECT ${column} FROM pg_stat_activity WHERE query LIKE 'ALTER TABLE%DROP CONSTRAINT%' AND state = 'active'`;
  await vi.waitUntil(async () => (await watcher.query(waiting)).rowCount === 1, 30_000);
  await run('COMMIT');
  expect(await outcome).toBe('done');
  await run("INSERT INTO kept VALUES (3, 'c')");
  expect(await rows('kept')).toBe(`${both}(3,c)`);
});
