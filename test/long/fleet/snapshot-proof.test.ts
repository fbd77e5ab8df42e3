import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { begunSnapshot } from '../../../src/base/engines/postgres/definitions.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { PairGround } from '../../support/standby/local-pair.ts';

/** What no dump shows makes the proof of a snapshot fail, so that a compute node gets it from the log. */

vi.setConfig({ testTimeout: 180_000 });

/** The name that the proof reports, DDL, and a query that depends on it. */
const cases = [
  [
    'to_char',
    'ALTER FUNCTION to_char(numeric, text) IMMUTABLE',
    "SELECT provolatile::text FROM pg_proc WHERE oid = 'to_char(numeric, text)'::regprocedure",
  ],
  [
    'unaccent',
    'CREATE EXTENSION unaccent; ALTER FUNCTION unaccent(text) IMMUTABLE',
    "SELECT provolatile::text FROM pg_proc WHERE oid = 'unaccent(text)'::regprocedure",
  ],
  [
    'english',
    'ALTER TEXT SEARCH CONFIGURATION english ALTER MAPPING FOR asciiword WITH simple',
    "SELECT to_tsvector('english', 'the running dogs')::text",
  ],
  [
    'pg_ts_config_map',
    'ALTER TEXT SEARCH CONFIGURATION english DROP MAPPING FOR uint',
    "SELECT to_tsvector('english', '7 dogs')::text",
  ],
  [
    'routines',
    'REVOKE SELECT ON information_schema.routines FROM PUBLIC',
    "SELECT has_table_privilege('public', 'information_schema.routines', 'SELECT')",
  ],
  [
    'rows of public.plans',
    `CREATE TYPE plan AS ENUM ('basic', 'plus'); CREATE MATERIALIZED VIEW plans AS SELECT 'basic'::plan AS one;
     ALTER TYPE plan RENAME VALUE 'basic' TO 'legacy'; ALTER TYPE plan RENAME VALUE 'plus' TO 'basic'`,
    'SELECT one::text FROM plans',
  ],
  [
    'rows of public.pairs',
    `CREATE TYPE pair AS (a int, b int); CREATE FUNCTION one_pair() RETURNS pair LANGUAGE plpgsql AS 'BEGIN RETURN ROW(1, 2); END';
     CREATE MATERIALIZED VIEW pairs AS SELECT one_pair() AS one; ALTER TYPE pair DROP ATTRIBUTE a, ADD ATTRIBUTE c int`,
    'SELECT one::text FROM pairs',
  ],
  [
    'rows of public.named',
    `CREATE VIEW old AS SELECT; CREATE MATERIALIZED VIEW named AS SELECT 'old'::regclass AS one; ALTER VIEW old RENAME TO new`,
    'SELECT one::text FROM named',
  ],
  // Last, because it outlasts the database.
  [
    'pg_auth_members',
    'REVOKE pg_stat_scan_tables FROM pg_monitor',
    "SELECT pg_has_role('pg_monitor', 'pg_stat_scan_tables', 'MEMBER')",
  ],
] as const;

let ground: PairGround;
let cluster: number;

async function onNode<Result>(
  index: number,
  database: string,
  work: (session: SqlSession) => Promise<Result>,
) {
  const superuser = await ground.probe.account(cluster, 'compute_superuser');
  const address = { ...(await ground.address(cluster, index)), ...superuser, database };
  return withPostgres(address, AbortSignal.timeout(60_000), async (session) => {
    await session.query('SET search_path = public');
    return work(session);
  });
}

const run = (index: number, database: string, text: string) =>
  onNode(index, database, (session) => session.query(text));

/** In a new database, and then makes the second node anew. @returns the job */
async function rebuiltAfter(definitions: string): Promise<string> {
  await run(0, 'postgres', 'DROP DATABASE IF EXISTS tried WITH (FORCE)');
  await run(0, 'postgres', 'CREATE DATABASE tried');
  await run(0, 'tried', definitions);
  const { comps } = await ground.probe.cluster(cluster);
  const job = await ground.run('rebuild_comp', { cluster_id: cluster, comp_id: comps[1]?.id ?? 0 });
  expect(job.error).toBeNull();
  return JSON.stringify(job);
}

beforeAll(async () => {
  ground = await PairGround.start('127.0.238');
  cluster = await ground.createCluster({ shards: '1', comps: '2' });
}, 240_000);
afterAll(() => ground?.close());

it('passes with extensions, privileges on built-in objects and views that a dump shows', async () => {
  const job =
    await rebuiltAfter(`CREATE EXTENSION citext; CREATE EXTENSION pg_stat_statements; CREATE EXTENSION hstore VERSION '1.4';
    ALTER EXTENSION hstore UPDATE; REVOKE ALL ON FUNCTION pg_sleep_for, citext_hash FROM PUBLIC; REINDEX TABLE pg_proc;
    CREATE TYPE dated AS (day date, weight float8); CREATE MATERIALIZED VIEW days AS SELECT (now(), random())::dated AS one, 'int'::regtype`);
  expect(await onNode(1, 'postgres', begunSnapshot), job).toBeGreaterThan(0);
});

it.for(cases)('finds %s', async ([name, definitions, query]) => {
  expect(await rebuiltAfter(definitions)).toMatch(new RegExp(`does not give the same [^"]*${name}`));
  expect(await run(1, 'tried', query)).toEqual(await run(0, 'tried', query));
});
