import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Client } from 'pg';
import { beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { applyTopology } from '../../../src/base/engines/postgres/topology.ts';
import { postgresWithExtension } from '../../support/compute-engines.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import {
  misplacedTables,
  rowsAt,
  startSecondComputeNode,
  type SecondComputeNode,
} from '../../support/second-compute-node.ts';

/** Where partitions go. Shard 1 has much more data than shard 2. */

let node: ComputeNode;
let other: SecondComputeNode;
let one: Client;
let two: Client;

beforeAll(async () => {
  node = await startComputeNode(15_957, ['autovacuum=off']);
  one = await node.session();
  other = await startSecondComputeNode(node, 2, 15_958, ['autovacuum=off']);
  await one.query('CREATE TABLE ballast (id int PRIMARY KEY, body text) WITH (shard = 1)');
  const ballast = '`postgres_$$_public`.ballast';
  await rowsAt(
    node,
    1,
    `INSERT INTO ${ballast} WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 70)
     SELECT id, REPEAT('x', 1 << 20) FROM n`,
  );
  await rowsAt(node, 1, `ANALYZE TABLE ${ballast}`);
  const reported = `SELECT 1 FROM kluster_all_ddl_progress WHERE comp_id = 2 AND op_id > 0`;
  while ((await rowsAt(node, 'metadata', reported)).length === 0) await one.query('SELECT pg_sleep(0.05)');
});

beforeEach(async () => {
  two = await other.session();
  await one.query('CREATE SCHEMA app; SET search_path = app');
  await two.query('SET search_path = app');
  onTestFinished(async () => {
    await one.query('ROLLBACK; DROP SCHEMA IF EXISTS app, more CASCADE');
  });
});

const values = async (statement: string, session = one): Promise<unknown[]> =>
  (await session.query({ text: statement, rowMode: 'array' })).rows.map((row: unknown[]) => row[0]);

/** As `table:shard`, after checking that the other compute node and the shards agree. */
async function places(): Promise<string> {
  const query = `SELECT string_agg(relname || ':' || substring(ftoptions::text, 'shard=(\\w+)'), ' ' ORDER BY relname COLLATE "C")
    FROM pg_foreign_table JOIN pg_class ON oid = ftrelid WHERE relname <> 'ballast'`;
  const [found] = await values(query);
  expect(await values(query, two)).toEqual([found]);
  // Foreign keys of the compute nodes are on no shard.
  expect((await misplacedTables(node, one)).filter((line) => !line.includes(' > '))).toEqual([]);
  return String(found);
}

const groups = (): Promise<unknown[]> =>
  values(`SELECT string_agg(partition_name::text, ' ' ORDER BY partition_name::text COLLATE "C") COLLATE "C"
    FROM kluster.partition_groups GROUP BY group_id HAVING count(*) > 1 ORDER BY 1`);

const groupsApart = (): Promise<unknown[]> =>
  values(
    'SELECT min(bounds) FROM kluster.partition_groups GROUP BY group_id HAVING min(shard_id) <> max(shard_id)',
  );

const hashBound = (modulus: number, rest: number): string =>
  `FOR VALUES WITH (MODULUS ${String(modulus)}, REMAINDER ${String(rest)})`;

/** The partitions of a table, in the order of `rests`. */
const byHash = (table: string, rests: readonly number[]): string =>
  rests
    .map(
      (rest) => `CREATE TABLE ${table}${String(rest)} PARTITION OF ${table} ${hashBound(rests.length, rest)}`,
    )
    .join('; ');

async function sizeQuestions(): Promise<number> {
  const [row] = await rowsAt(
    node,
    1,
    `SELECT COALESCE(SUM(COUNT_STAR), 0) AS n FROM performance_schema.events_statements_summary_by_digest
      WHERE DIGEST_TEXT LIKE '%DATA_LENGTH%information_schema%'`,
  );
  return Number(row?.['n']);
}

test('partitions are spread although the shards differ in size, which is asked once for a table', async () => {
  const before = await sizeQuestions();
  await one.query(`CREATE TABLE a (id int) PARTITION BY HASH (id); ${byHash('a', [2, 0, 3, 1])}`);
  await one.query('CREATE TABLE r (id int) PARTITION BY RANGE (id)');
  for (const from of ['1', '2', '3', '4'])
    await one.query(`CREATE TABLE r${from} PARTITION OF r FOR VALUES FROM (${from}) TO (${from} + 1)`);
  expect(await places()).toBe('a0:1 a1:2 a2:1 a3:2 r1:2 r2:1 r3:2 r4:1');
  expect((await sizeQuestions()) - before).toBe(1);
});

test('a partition joins those with equal bounds, unless its shard is named', async () => {
  await one.query(`CREATE TABLE a (id int) PARTITION BY HASH (id);
    CREATE TABLE a0 PARTITION OF a ${hashBound(2, 0)} WITH (shard = 2); CREATE TABLE a1 PARTITION OF a ${hashBound(2, 1)};
    CREATE TABLE named (id int) PARTITION BY HASH (id) WITH (shard = 1); ${byHash('named', [0, 1])};
    CREATE TABLE l (k varchar(9)) PARTITION BY LIST (k); CREATE TABLE lab PARTITION OF l FOR VALUES IN ('a', 'b', NULL);
    CREATE TABLE ld PARTITION OF l DEFAULT`);
  await two.query(`CREATE SCHEMA more CREATE TABLE plain (id int) WITH (shard = 2)
      CREATE TABLE b (id bigint) PARTITION BY HASH (id) ${byHash('b', [1, 0]).replace(';', '')};
    CREATE TABLE m (k text) PARTITION BY LIST (k); CREATE TABLE md PARTITION OF m DEFAULT;
    CREATE TABLE mab PARTITION OF m FOR VALUES IN (NULL, 'b', 'a');
    CREATE TABLE c (k text COLLATE "POSIX") PARTITION BY LIST (k); CREATE TABLE cd PARTITION OF c DEFAULT WITH (shard = 2)`);
  expect(await places()).toBe('a0:2 a1:1 b0:2 b1:1 cd:2 lab:2 ld:1 mab:2 md:1 named0:1 named1:1 plain:2');
  expect(await groups()).toEqual(['a0 more.b0', 'a1 more.b1', 'lab mab', 'ld md']);
});

test('bounds are compared by their values, at every level', async () => {
  await one.query("CREATE TYPE mood AS ENUM ('calm'); CREATE TYPE tone AS ENUM ('calm')");
  const tables = {
    a: ['numeric', 'FROM (MINVALUE) TO (1.0)'],
    b: ['numeric(5,2)', 'FROM (MINVALUE) TO (1)'],
    c: ['date', "FROM ('2020-01-01') TO (MAXVALUE)"],
    d: ['timestamp', "FROM ('2020-01-01') TO (MAXVALUE)"],
    e: ['timestamptz', "FROM ('2020-01-01') TO (MAXVALUE)"],
    f: ['mood', "FROM ('calm') TO (MAXVALUE)"],
    g: ['tone', "FROM ('calm') TO (MAXVALUE)"],
  };
  for (const [name, [type = '', bound = '']] of Object.entries(tables))
    await one.query(`CREATE TABLE ${name} (k ${type}) PARTITION BY RANGE (k);
      CREATE TABLE ${name}1 PARTITION OF ${name} FOR VALUES ${bound}`);
  for (const [name, type, first, second] of [
    ['x', 'smallint', '-1', '2'],
    ['y', 'bigint', '2', '-1'],
  ] as const) {
    await one.query(`CREATE TABLE ${name} (k ${type}, id int) PARTITION BY LIST (k)`);
    for (const key of [first, second]) {
      const middle = name + key.replace('-', 'm');
      await one.query(`CREATE TABLE ${middle} PARTITION OF ${name} FOR VALUES IN (${key}) PARTITION BY HASH (id);
        ${byHash(middle, name === 'x' ? [0, 1] : [1, 0])}`);
    }
  }
  expect(await groups()).toEqual(['a1 b1', 'c1 d1', 'x20 y20', 'x21 y21', 'xm10 ym10', 'xm11 ym11']);
  expect(await groupsApart()).toEqual([]);
  expect(await places()).toContain('x20:1 x21:2 xm10:1 xm11:2');
});

test('open transactions on two compute nodes agree on the shards, and neither waits', async () => {
  await one.query('BEGIN; CREATE TABLE a (k int) PARTITION BY LIST (k)');
  await two.query('BEGIN; CREATE TABLE b (k bigint) PARTITION BY LIST (k)');
  for (const key of ['1', '2']) await one.query(`CREATE TABLE a${key} PARTITION OF a FOR VALUES IN (${key})`);
  for (const key of ['2', '1']) await two.query(`CREATE TABLE b${key} PARTITION OF b FOR VALUES IN (${key})`);
  await Promise.all([one.query('COMMIT'), two.query('COMMIT')]);
  expect(await places()).toBe('a1:2 a2:1 b1:2 b2:1');
  // The choice of a transaction that is rolled back binds nobody.
  await one.query('BEGIN; CREATE TABLE a3 PARTITION OF a FOR VALUES IN (3); ROLLBACK');
  await two.query(`CREATE TABLE b4 PARTITION OF b FOR VALUES IN (4) WITH (shard = 2);
    CREATE TABLE b3 PARTITION OF b FOR VALUES IN (3)`);
  expect(await places()).toContain('b3:1');
});

test('an empty table that is attached joins its group; one with rows, a named shard or a key of its shard stays', async () => {
  await one.query(`CREATE TABLE kind (id int PRIMARY KEY) WITH (shard = 1);
    CREATE TABLE a (id int, note text, price numeric) PARTITION BY LIST (id); CREATE INDEX ON a (lower(note));
    CREATE TABLE b (id int) PARTITION BY LIST (id)`);
  for (const key of ['1', '2', '3', '4', '5'])
    await one.query(`CREATE TABLE b${key} PARTITION OF b FOR VALUES IN (${key}) WITH (shard = 2)`);
  const attach = (key: string): string => `ALTER TABLE a ATTACH PARTITION a${key} FOR VALUES IN (${key})`;
  await one.query(`CREATE TABLE a1 (LIKE a INCLUDING ALL, UNIQUE (price), UNIQUE (note)); CREATE TABLE a2 (LIKE a);
    CREATE TABLE a3 (LIKE a) WITH (shard = 1); CREATE TABLE a4 (LIKE a, FOREIGN KEY (id) REFERENCES kind);
    CREATE TABLE a5 (LIKE a); INSERT INTO a2 VALUES (2)`);
  await two.query(`BEGIN; ${attach('1')}; INSERT INTO a VALUES (1); ROLLBACK`);
  expect(await places()).toContain('a1:1');
  await two.query(`BEGIN; SAVEPOINT s; ${attach('1')}; ROLLBACK TO s; ${attach('1')};
    INSERT INTO a VALUES (1, repeat('x', 5000), 1.0); COMMIT`);
  await one.query(`INSERT INTO a5 VALUES (5); ${['5', '2', '3', '4'].map(attach).join('; ')}`);
  expect(await places()).toContain('a1:2 a2:1 a3:1 a4:1 a5:1');
  expect(await values('SELECT id FROM a ORDER BY id')).toEqual([1, 2, 5]);
  expect(await values("SELECT id FROM a WHERE lower(note) = repeat('x', 5000)")).toEqual([1]);
  await expect(one.query("INSERT INTO a VALUES (1, '', 1.00)")).rejects.toMatchObject({ code: '23505' });
});

test('a table that is attached while a statement fills it keeps its shard and its rows', async () => {
  await one.query(`CREATE TABLE a (id int) PARTITION BY HASH (id); CREATE TABLE a1 (LIKE a);
    CREATE FUNCTION attach() RETURNS int LANGUAGE plpgsql
      AS 'BEGIN ALTER TABLE a ATTACH PARTITION a1 ${hashBound(2, 1)}; RETURN 3; END'`);
  await one.query('INSERT INTO a1 SELECT attach()');
  expect(await places()).toBe('a1:1');
  expect(await values('TABLE a', two)).toEqual([3]);
});

test('an owner who is no superuser attaches a table whose name needs quotes, and goes on to change it', async () => {
  await one.query(`CREATE ROLE maker; GRANT ALL ON SCHEMA app TO maker; SET LOCAL ROLE maker;
    CREATE TABLE "A" (id int PRIMARY KEY) PARTITION BY HASH (id); CREATE TABLE "A 1" (LIKE "A" INCLUDING ALL);
    ALTER TABLE "A" ATTACH PARTITION "A 1" ${hashBound(2, 1)}; ALTER TABLE "A 1" RENAME TO a1;
    INSERT INTO a1 VALUES (3); ALTER TABLE "A" ADD note text`);
  expect(await places()).toBe('a1:2');
  expect(await values('TABLE "A"', two)).toEqual([3]);
});

async function client(program: 'pg_dump' | 'psql', args: readonly string[], input = ''): Promise<string> {
  const { hostaddr: PGHOST, port, user: PGUSER, password: PGPASSWORD } = node.address;
  const command = (await postgresWithExtension()).command(program, [...args, 'postgres']);
  const env = { ...process.env, PGHOST, PGPORT: String(port), PGUSER, PGPASSWORD };
  const running = promisify(execFile)(command.file, [...command.args], { env });
  running.child.stdin?.end(input);
  return (await running).stdout;
}

test('a restored dump is spread and keeps its groups and foreign keys', async () => {
  await one.query(`CREATE TABLE a (id int PRIMARY KEY) PARTITION BY HASH (id); ${byHash('a', [0, 1])};
    CREATE TABLE b (id bigint REFERENCES a ON DELETE CASCADE) PARTITION BY HASH (id); ${byHash('b', [0, 1])};
    CREATE TABLE z (id int) PARTITION BY LIST (id); CREATE TABLE y PARTITION OF z DEFAULT PARTITION BY HASH (id);
    CREATE TABLE x0 PARTITION OF y ${hashBound(2, 0)}; CREATE TABLE x1 PARTITION OF y ${hashBound(2, 1)};
    INSERT INTO a SELECT generate_series(1, 20); INSERT INTO b TABLE a; INSERT INTO z TABLE a`);
  const dump = await client('pg_dump', ['--schema=app']);
  for (const options of [[], ['--single-transaction', '--file=-']]) {
    await one.query('DROP SCHEMA app CASCADE');
    await client('psql', ['--set=ON_ERROR_STOP=1', ...options], dump);
    expect(await places()).toBe('a0:1 a1:2 b0:1 b1:2 x0:1 x1:2');
  }
  await expect(two.query('INSERT INTO b VALUES (21)')).rejects.toMatchObject({ code: '23503' });
  await two.query('DELETE FROM a WHERE id > 5');
  expect(await values('SELECT count(*)::int FROM b JOIN z USING (id)')).toEqual([5]);
});

test('the partitions of a distributed table belong to it again after a dump is loaded', async () => {
  await one.query(`CREATE TABLE d (id int PRIMARY KEY, up int REFERENCES d) WITH (distribute_by = id, partitions = 2, fillfactor = 70);
    CREATE INDEX ON d (up); INSERT INTO d SELECT generate_series(1, 9); COMMENT ON TABLE d_p0 IS 'dumped with its partitions';
    CREATE TABLE whole (id int PRIMARY KEY, "A b" int, c text UNIQUE) WITH (distribute_by = 'c, "A b"', partitions = 3);
    INSERT INTO whole SELECT i, i, i FROM generate_series(1, 9) i`);
  const dump = await client('pg_dump', ['--schema=app', '--clean']);
  // PostgreSQL refuses to drop the inherited keys, as it does for every partitioned table.
  const script = dump.replaceAll(/^ALTER TABLE ONLY app.d_p\d DROP CONSTRAINT .*$/gmu, '');
  await client('psql', ['--set=ON_ERROR_STOP=1'], script);
  expect(await values('SELECT count(*)::int FROM ONLY d', two)).toEqual([9]);
  await expect(two.query('INSERT INTO d VALUES (1)')).rejects.toMatchObject({ code: '23505' });
  await expect(two.query('DROP TABLE d_p0 CASCADE')).rejects.toMatchObject({ code: '2BP01' });
  expect(dump).not.toMatch(/whole_p\d|PARTITION BY HASH \(c/u);
  expect(await values('SELECT count(DISTINCT tableoid)::int FROM whole', two)).toEqual([3]);
  for (const b of [2, 3, 4])
    await expect(two.query('INSERT INTO whole VALUES (1, $1)', [b])).rejects.toMatchObject({
      constraint: 'whole_pkey',
    });
});

test('a foreign key keeps list partitions beside the referenced table, and hash partitions are spread', async () => {
  await one.query(`CREATE TABLE kind (id int PRIMARY KEY) WITH (shard = 1);
    CREATE TABLE l (id int REFERENCES kind) PARTITION BY LIST (id);
    CREATE TABLE l1 PARTITION OF l FOR VALUES IN (1); CREATE TABLE l2 PARTITION OF l DEFAULT;
    CREATE TABLE h (id int REFERENCES kind) PARTITION BY HASH (id); ${byHash('h', [0, 1])}`);
  expect(await places()).toBe('h0:1 h1:2 kind:1 l1:1 l2:1');
  for (const partition of ['h0', 'h1'])
    await expect(
      two.query(`INSERT INTO h SELECT n FROM generate_series(1, 9) AS n
        WHERE satisfies_hash_partition('h'::regclass, 2, ${partition.slice(1)}, n)`),
    ).rejects.toMatchObject({ code: '23503' });
});

test('PostgreSQL can describe what a table without a named shard depends on', async () => {
  await one.query('CREATE TABLE unnamed (id int)');
  const { rows } = await one.query(`SELECT pg_describe_object(refclassid, refobjid, refobjsubid) AS object
    FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = 'unnamed'::regclass`);
  expect(rows).toContainEqual({ object: 'foreign-data wrapper kluster_fdw' });
});

test('after a shard was added, groups stay together and new ones use it', async () => {
  const { topology } = node;
  const useShards = (count: number): Promise<unknown> =>
    withPostgres(node.address, AbortSignal.timeout(30_000), (session) =>
      applyTopology(session, {
        ...topology,
        shards: topology.shards.slice(0, count),
        generation: topology.generation + count,
      }),
    );
  await useShards(1);
  await one.query(`CREATE TABLE a (id int) PARTITION BY HASH (id); ${byHash('a', [0, 1])};
    CREATE TABLE l (id int) PARTITION BY LIST (id); CREATE TABLE l1 PARTITION OF l FOR VALUES IN (1)`);
  await useShards(2);
  await one.query(`CREATE TABLE b (id int) PARTITION BY HASH (id); ${byHash('b', [0, 1])};
    CREATE TABLE l2 PARTITION OF l FOR VALUES IN (2)`);
  expect(await places()).toBe('a0:1 a1:1 b0:1 b1:1 l1:1 l2:2');
});
