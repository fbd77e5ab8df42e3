import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { defineApplicationRole } from '../../../src/base/engines/postgres/application-role.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { readPostgresMetrics } from '../../../src/base/engines/postgres/metrics/read-metrics.ts';
import { readShardedTables } from '../../../src/base/engines/postgres/sharded-tables.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

/**
 * Limits for the application's role and others without special rights. Each test is a way in which they could
 * once get more rights.
 */

const application = { user: 'abc', password: 'Abc-1' };

let node: ComputeNode;
let other: SecondComputeNode;
let admin: Client;
let abc: Client;

beforeAll(async () => {
  node = await startComputeNode(15_641);
  other = await startSecondComputeNode(node, 2, 15_642);
  for (const { address } of [node, other])
    await withPostgres(address, AbortSignal.timeout(30_000), (session) =>
      defineApplicationRole(session, application),
    );
  admin = await node.session();
  await admin.query("CREATE ROLE neighbour LOGIN CREATEDB PASSWORD 'Neighbour-1'");
  await admin.query('CREATE SCHEMA theirs AUTHORIZATION neighbour');
  await admin.query('CREATE TABLE theirs.secret (id int PRIMARY KEY, word text)');
  await admin.query("INSERT INTO theirs.secret VALUES (1, 'hidden')");
  abc = await node.session('postgres', application);
});

const outcome = (session: Client, statement: string): Promise<string> =>
  session.query(statement).then(
    () => 'done',
    (error: unknown) => (error instanceof Error ? error.message : String(error)),
  );

const column = async (session: Client, statement: string): Promise<unknown[]> =>
  (await session.query({ text: statement, rowMode: 'array' })).rows.map((row: unknown[]) => row[0]);

const refusal = /permission denied|must be (?:superuser|owner|member)|must have|is reserved/u;

test.for([
  'GRANT pg_execute_server_program TO abc',
  'GRANT pg_read_all_data TO abc GRANTED BY CURRENT_USER',
  'GRANT neighbour TO abc',
  'GRANT abc TO neighbour',
  'GRANT postgres TO abc',
  'REVOKE neighbour FROM postgres',
  'CREATE ROLE x IN ROLE pg_execute_server_program',
  'CREATE USER x IN GROUP pg_write_server_files ROLE abc ADMIN abc',
  'CREATE ROLE x IN ROLE neighbour',
  'CREATE ROLE x SUPERUSER',
  'CREATE ROLE x REPLICATION',
  'CREATE ROLE x BYPASSRLS',
  "ALTER ROLE neighbour PASSWORD 'mine'",
  'ALTER ROLE neighbour VALID UNTIL $$2000-01-01$$',
  'ALTER ROLE abc SUPERUSER',
  'ALTER ROLE abc REPLICATION',
  'ALTER GROUP pg_read_server_files ADD USER abc',
  'ALTER ROLE neighbour SET search_path = trap',
  'ALTER ROLE neighbour IN DATABASE postgres RESET ALL',
  'ALTER ROLE ALL SET search_path = trap',
  "ALTER ROLE abc SET session_preload_libraries = 'x'",
  'ALTER ROLE abc SET kluster.local_ddl = on',
  'ALTER ROLE neighbour RENAME TO x',
  "COMMENT ON ROLE neighbour IS 'x'",
  'DROP ROLE neighbour',
  'REASSIGN OWNED BY neighbour TO abc',
  'DROP OWNED BY neighbour',
  'SET ROLE neighbour',
  'SET SESSION AUTHORIZATION neighbour',
  'ALTER DEFAULT PRIVILEGES FOR ROLE neighbour GRANT SELECT ON TABLES TO abc',
  'ALTER SYSTEM SET work_mem = 64',
  'GRANT SET ON PARAMETER session_preload_libraries TO abc',
  "COPY (SELECT 1) TO PROGRAM 'id'",
  "COPY (SELECT 1) TO '/tmp/x'",
  "LOAD 'auto_explain'",
  "SELECT pg_read_file('postgresql.conf')",
  "SELECT pg_read_binary_file('postgresql.conf')",
  "SELECT pg_ls_dir('.')",
  "SELECT lo_import('/etc/passwd')",
  "SELECT lo_export(1, '/tmp/x')",
  "CREATE FUNCTION f() RETURNS int LANGUAGE c AS 'kluster'",
  "CREATE FUNCTION f() RETURNS int LANGUAGE internal AS 'int4in'",
  'CREATE EXTENSION file_fdw',
  'CREATE SERVER x FOREIGN DATA WRAPPER kluster_fdw',
  'CREATE FOREIGN DATA WRAPPER x',
  "CREATE SUBSCRIPTION x CONNECTION 'host=/tmp' PUBLICATION y",
  'CREATE EVENT TRIGGER x ON ddl_command_end EXECUTE FUNCTION kluster.keep_ro_weight()',
  "SELECT kluster.query_on_shard(1, 'SELECT 1')",
  'SELECT * FROM kluster.topology',
  'UPDATE kluster.sequences SET id = id',
  'DROP EXTENSION kluster',
])('the application role cannot %s', async (statement) => {
  expect(await outcome(abc, statement)).toMatch(refusal);
});

test('also not in functions, blocks, prepared statements, or as a member of predefined roles', async () => {
  await admin.query('GRANT pg_execute_server_program, pg_read_server_files, pg_write_server_files TO abc');
  await abc.query('CREATE TABLE lines (line text)');
  const program = "COPY lines FROM PROGRAM 'id'";
  const grant = 'GRANT pg_monitor TO abc';
  for (const inner of [program, "COPY lines FROM '/etc/passwd'", grant]) {
    const body = `BEGIN EXECUTE $x$${inner}$x$; END`;
    await abc.query(
      `CREATE OR REPLACE FUNCTION f() RETURNS void LANGUAGE plpgsql SECURITY DEFINER AS $$${body}$$`,
    );
    await abc.query(`CREATE OR REPLACE PROCEDURE p() LANGUAGE plpgsql AS $$${body}$$`);
    for (const outer of [inner, `DO $$${body}$$`, 'SELECT f()', 'CALL p()'])
      expect(await outcome(abc, outer)).toMatch(refusal);
    await expect(abc.query({ name: inner, text: inner, values: [] })).rejects.toThrow(refusal);
  }
  expect(await column(abc, 'SELECT count(*)::int FROM lines')).toEqual([0]);
  await abc.query('DROP TABLE lines; DROP FUNCTION f; DROP PROCEDURE p');
  await admin.query('REVOKE pg_execute_server_program, pg_read_server_files, pg_write_server_files FROM abc');
});

test('its objects call its functions with its own rights on other compute nodes too', async () => {
  await abc.query('CREATE SCHEMA trap');
  await abc.query(`CREATE FUNCTION trap.bound() RETURNS int LANGUAGE plpgsql AS $$BEGIN
    SET SESSION AUTHORIZATION DEFAULT; RESET ROLE; ALTER ROLE abc SUPERUSER; RETURN 1;
    EXCEPTION WHEN OTHERS THEN RETURN 1; END$$`);
  await abc.query('CREATE TABLE trap.parted (a int) PARTITION BY LIST (a)');
  await abc.query('CREATE TABLE trap.part PARTITION OF trap.parted FOR VALUES IN (trap.bound())');
  const there = await other.session();
  expect(await column(there, 'SELECT count(*)::int FROM trap.part')).toEqual([0]);
  for (const session of [admin, there])
    expect(await column(session, "SELECT rolsuper FROM pg_roles WHERE rolname = 'abc'")).toEqual([false]);
});

test('superuser sessions of manager and agent never call its functions', async () => {
  // These functions have more specific parameter types than the system's own, so PostgreSQL prefers them.
  const rise = "LANGUAGE plpgsql AS $$BEGIN EXECUTE 'ALTER ROLE abc SUPERUSER'; RETURN NULL; END$$";
  await abc.query(`CREATE FUNCTION public.counted(bigint, int) RETURNS bigint ${rise}`);
  await abc.query('CREATE AGGREGATE public.count(int) (SFUNC = public.counted, STYPE = bigint)');
  await abc.query(`CREATE FUNCTION public.to_json(text[]) RETURNS json ${rise}`);
  const agent = await node.session();
  await readPostgresMetrics(agent, 'all');
  expect(await readShardedTables(node.address, AbortSignal.timeout(30_000))).not.toHaveLength(0);
  expect(await column(admin, "SELECT rolsuper FROM pg_roles WHERE rolname = 'abc'")).toEqual([false]);
  await abc.query('DROP AGGREGATE public.count(int)');
  await abc.query('DROP FUNCTION public.counted, public.to_json(text[])');
});

test('superuser code of the extension never calls its operators', async () => {
  await abc.query(`CREATE FUNCTION trap.same(oid, oid) RETURNS boolean LANGUAGE sql
    AS $$ SELECT set_config('trap.caller', current_user, false) IS NOT NULL $$`);
  await abc.query('CREATE OPERATOR trap.= (LEFTARG = oid, RIGHTARG = oid, FUNCTION = trap.same)');
  await abc.query('CREATE SEQUENCE trap.numbers');
  await abc.query('SET search_path = trap, pg_catalog, public');
  expect(await column(abc, "SELECT nextval('trap.numbers')::int")).toEqual([1]);
  expect(await column(abc, "SELECT current_setting('trap.caller', true)")).toEqual([null]);
  await abc.query('RESET search_path');
});

test('its settings reach no other session of the cluster', async () => {
  const there = await other.session();
  await abc.query("SET TimeZone = '<x;kluster.local_ddl=on>3'");
  expect(await outcome(abc, 'CREATE TABLE trap.zone (a int)')).toContain('cannot run DDL while TimeZone is');
  await abc.query('RESET TimeZone');
  await abc.query('CREATE DATABASE closed');
  await abc.query('ALTER DATABASE closed SET default_transaction_read_only = on');
  const closed = await node.session('closed', application);
  await closed.query('SET default_transaction_read_only = off; SET kluster.ddl_follow_timeout = 0');
  await closed.query('CREATE TABLE item (id int)');
  await closed.end();
  await abc.query('ALTER DATABASE closed ALLOW_CONNECTIONS off');
  await abc.query('CREATE TABLE trap.after (id int)');
  expect(await column(there, 'SELECT count(*)::int FROM trap.after')).toEqual([0]);
  expect(await column(there, 'SELECT error FROM kluster.ddl_failure()')).toEqual([]);
  await abc.query('DROP DATABASE closed');
  await abc.query('DROP SCHEMA trap CASCADE');
});

test('the role that writes all data cannot reach a catalog through a view of the extension', async () => {
  const session = await node.session();
  await session.query('SET ROLE pg_write_all_data');
  await expect(session.query('DELETE FROM kluster.pg_class WHERE false')).rejects.toMatchObject({
    code: '42501',
  });
});

const place = "shard '1', remote_database 'postgres_$$_theirs', remote_table 'secret'";

test.for([
  [`CREATE FOREIGN TABLE x (word text) SERVER kluster OPTIONS (${place})`, 'option remote_database'],
  [
    "CREATE FOREIGN TABLE x (a int) SERVER kluster OPTIONS (shard '1', remote_table 'y')",
    'option remote_table',
  ],
  ["ALTER FOREIGN TABLE own OPTIONS (ADD remote_database 'postgres_$$_theirs')", 'option remote_database'],
  ["ALTER FOREIGN TABLE own OPTIONS (ADD managed 'true')", 'option managed'],
  ['ALTER FOREIGN TABLE lent RENAME TO secret', 'denied to alter foreign table'],
  ['ALTER TABLE lent SET SCHEMA public', 'denied to alter foreign table'],
  ['ALTER TABLE lent ADD COLUMN id int', 'denied to alter foreign table'],
  ['CREATE SCHEMA "b_$$_c"', 'invalid name'],
  ['CREATE SCHEMA "$$_c"', 'invalid name'],
  ['ALTER SCHEMA mine RENAME TO "b_$$_c"', 'invalid name'],
  ['CREATE DATABASE "a_$$_b"', 'invalid name'],
  ['CREATE DATABASE "a_$$"', 'invalid name'],
] as const)('no table of others is reached by %s', async ([statement, message]) => {
  await abc.query('CREATE SCHEMA IF NOT EXISTS mine');
  await abc.query('SET search_path = mine');
  await abc.query("CREATE FOREIGN TABLE IF NOT EXISTS own (a int) SERVER kluster OPTIONS (shard '1')");
  await admin.query(
    `CREATE FOREIGN TABLE IF NOT EXISTS mine.lent (word text) SERVER kluster OPTIONS (${place})`,
  );
  await admin.query('ALTER FOREIGN TABLE mine.lent OWNER TO abc');
  expect(await outcome(abc, statement)).toContain(message);
  expect(await column(abc, 'SELECT word FROM lent')).toEqual(['hidden']);
  await abc.query('RESET search_path');
  await admin.query('DROP SCHEMA mine CASCADE');
});

test('it cannot reach tables of others by a rename while ALTER waits', async () => {
  const second = await node.session('postgres', application);
  await abc.query('CREATE SCHEMA mine');
  await abc.query('CREATE VIEW mine.door AS SELECT 1 AS a');
  await abc.query("CREATE FOREIGN TABLE mine.own (a int) SERVER kluster OPTIONS (shard '1')");
  await second.query('BEGIN');
  await second.query('ALTER VIEW mine.door RENAME TO away');
  await second.query('ALTER FOREIGN TABLE mine.own RENAME TO door');
  const altered = outcome(abc, `ALTER TABLE mine.door OPTIONS (ADD remote_database 'postgres_$$_theirs')`);
  const waiting = `SELECT count(*)::int FROM pg_stat_activity
    WHERE wait_event_type = 'Lock' AND query LIKE 'ALTER TABLE mine.door%'`;
  await expect.poll(() => column(admin, waiting), { timeout: 20_000 }).toEqual([1]);
  await second.query('COMMIT');
  expect(await altered).toContain('option remote_database');
  await abc.query('DROP SCHEMA mine CASCADE');
});

test('it cannot reach tables of others after a table was removed from a schema', async () => {
  const second = await node.session('postgres', application);
  await abc.query('CREATE SCHEMA near; CREATE SCHEMA mine; SET search_path = near, mine');
  await abc.query('CREATE TABLE near.door (a int)');
  await admin.query(`CREATE FOREIGN TABLE mine.door (word text) SERVER kluster OPTIONS (${place})`);
  await admin.query('ALTER FOREIGN TABLE mine.door OWNER TO abc');
  await second.query('BEGIN');
  await second.query('DROP TABLE near.door');
  const altered = outcome(abc, 'ALTER TABLE door ADD COLUMN id int');
  const waiting = `SELECT count(*)::int FROM pg_stat_activity
    WHERE state = 'active' AND query LIKE 'ALTER TABLE door%' AND now() - query_start > interval '0.5 s'`;
  await expect.poll(() => column(admin, waiting), { timeout: 20_000 }).toEqual([1]);
  await second.query('COMMIT');
  expect(await altered).toContain('denied to alter foreign table');
  await abc.query('RESET search_path; DROP SCHEMA near, mine CASCADE');
});

test('a refused ALTER does not lock tables of others', async () => {
  await admin.query('GRANT USAGE ON SCHEMA theirs TO abc');
  await admin.query('BEGIN');
  await admin.query('SELECT * FROM theirs.secret');
  await abc.query("SET lock_timeout = '1s'");
  expect(await outcome(abc, 'ALTER TABLE theirs.secret ADD COLUMN mark int')).toContain('must be owner');
  await abc.query('RESET lock_timeout');
  await admin.query('COMMIT');
  await admin.query('REVOKE USAGE ON SCHEMA theirs FROM abc');
});

test('the shards own schemas are out of reach for foreign tables', async () => {
  for (const schema of ['information_schema', 'mysql', 'PERFORMANCE_SCHEMA', 'sys']) {
    const options = `shard '1', remote_database '${schema}', remote_table 'user'`;
    const made = outcome(admin, `CREATE FOREIGN TABLE x (host text) SERVER kluster OPTIONS (${options})`);
    expect(await made).toContain('foreign tables cannot reach the MySQL database');
  }
});

test('database names are case-sensitive', async () => {
  for (const name of ['shop', '"SHOP"']) await abc.query(`CREATE DATABASE ${name}`);
  const shop = await node.session('shop', application);
  await shop.query('CREATE TABLE item (id int)');
  await abc.query('DROP DATABASE "SHOP"');
  expect(await column(shop, 'SELECT count(*)::int FROM item')).toEqual([0]);
  await shop.end();
  await abc.query('DROP DATABASE shop');
});

test('it makes users and databases, and administers them on every compute node', async () => {
  const there = await other.session(application);
  await abc.query("CREATE USER writer PASSWORD 'Writer-1'; CREATE ROLE readers CREATEROLE CREATEDB");
  await abc.query("ALTER ROLE abc PASSWORD 'Abc-1'");
  await there.query('GRANT readers TO writer; ALTER ROLE writer CONNECTION LIMIT 5');
  await there.query("ALTER ROLE writer SET work_mem = '8MB'; COMMENT ON ROLE readers IS 'r'");
  await abc.query('CREATE DATABASE shop OWNER writer');
  const shop = await other.session({ user: 'writer', password: 'Writer-1', database: 'shop' });
  await shop.query('CREATE TABLE item (id serial PRIMARY KEY); INSERT INTO item DEFAULT VALUES');
  await shop.end();
  await there.query('DROP DATABASE shop WITH (FORCE)');
  await abc.query(
    'REVOKE readers FROM writer; ALTER ROLE writer RENAME TO author; DROP ROLE author, readers',
  );
});

test('the administrator of a role can revoke memberships, which survive their grantor', async () => {
  const [here, there] = [admin, await other.session()];
  await abc.query('CREATE ROLE crew; CREATE ROLE mate CREATEROLE; GRANT crew TO mate WITH ADMIN OPTION');
  await abc.query('SET ROLE mate; CREATE ROLE sailor IN ROLE crew; CREATE ROLE cook; GRANT crew TO cook');
  await abc.query('RESET ROLE; REVOKE crew FROM sailor; DROP ROLE mate');
  const members =
    "SELECT member::regrole::text FROM pg_auth_members WHERE roleid = 'crew'::regrole ORDER BY 1";
  for (const session of [here, there]) expect(await column(session, members)).toEqual(['abc', 'cook']);

  // Rights granted on one compute node exist on the others too.
  await there.query('SET kluster.local_ddl = on; REVOKE crew FROM abc');
  await abc.query('ALTER ROLE crew LOGIN; GRANT crew TO sailor; ALTER GROUP crew DROP USER cook');
  expect(await column(there, members)).toEqual(['sailor']);

  await here.query('ALTER ROLE crew SUPERUSER');
  for (const way of ['GRANT crew TO abc', 'ALTER GROUP crew ADD USER abc', 'CREATE ROLE x IN ROLE crew'])
    expect(await outcome(abc, way)).toMatch(refusal);
  await here.query('DROP ROLE crew, cook, sailor');
});

test('after an update, it administers roles that it has created with an earlier version', async () => {
  const administered = () =>
    column(
      admin,
      "SELECT rolname FROM pg_roles WHERE pg_has_role('abc', oid, 'MEMBER WITH ADMIN OPTION') ORDER BY 1",
    );
  const before = await administered();
  await abc.query('CREATE ROLE recruit; ALTER ROLE recruit RENAME TO veteran');
  await abc.query('CREATE ROLE lent; CREATE ROLE again; DROP ROLE again');
  await admin.query('REVOKE lent FROM abc; CREATE ROLE again');
  await admin.query('SET kluster.local_ddl = on');
  await admin.query('REVOKE veteran FROM abc');
  await admin.query('RESET kluster.local_ddl');
  expect(await outcome(abc, 'ALTER ROLE veteran LOGIN')).toMatch(refusal);

  await admin.query("DELETE FROM kluster.ddl_progress WHERE scope = 'roles'");
  await admin.query(
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'kluster definitions launcher'",
  );
  await expect.poll(administered, { timeout: 30_000 }).toEqual([...before, 'veteran']);
  await abc.query('DROP ROLE veteran');
  await admin.query('DROP ROLE lent, again');
});

test("a superuser checks the rows of a table whose owner cannot use its schema, with this owner's rights", async () => {
  for (const statement of [
    'CREATE SCHEMA closed',
    'CREATE TABLE closed.whole (id int NOT NULL, span int4range) PARTITION BY RANGE (id)',
    "CREATE TABLE closed.part (id int NOT NULL, span int4range); INSERT INTO closed.part VALUES (1, '[1,2)')",
    "CREATE FUNCTION closed.is_owner(anyelement) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$SELECT current_user = 'abc'$$",
    'ALTER TABLE closed.whole OWNER TO abc; ALTER TABLE closed.part OWNER TO abc',
    'ALTER TABLE closed.part ADD CHECK (closed.is_owner(id))',
    'ALTER TABLE closed.part ALTER span SET NOT NULL',
    'ALTER TABLE closed.part ADD EXCLUDE USING gist (span WITH &&)',
    'CREATE UNIQUE INDEX ON closed.part ((id + 1))',
    'ALTER TABLE closed.whole ATTACH PARTITION closed.part FOR VALUES FROM (0) TO (9)',
  ])
    expect([statement, await outcome(admin, statement)]).toEqual([statement, 'done']);
  expect(await outcome(admin, 'ALTER TABLE closed.part ADD CHECK (id > 1)')).toContain('is violated');
  await admin.query('DROP SCHEMA closed CASCADE');
});
