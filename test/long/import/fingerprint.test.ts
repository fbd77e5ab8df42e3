import { describe, expect, it, onTestFinished } from 'vitest';
import { findPostgres } from '../../../src/base/engines/installation/installation.ts';
import {
  changedDefinitions,
  readFingerprint,
} from '../../../src/features/imports/engines/postgres/definitions/fingerprint.ts';
import { withSource } from '../../../src/features/imports/engines/postgres/source-connection.ts';
import { otherSourceVersions, run } from '../../support/import/definition-ground.ts';
import { startSourceServer } from '../../support/import/source-server.ts';
import { variedRoles, variedSchema } from '../../support/import/varied-schema.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const harmless = [
  "INSERT INTO customer (mail) VALUES ('a'); SELECT nextval('ticket'); ALTER SEQUENCE ticket RESTART",
  'TRUNCATE customer, event RESTART IDENTITY CASCADE',
  'VACUUM (FULL, FREEZE, ANALYZE) plain, customer, old_orders',
  'CLUSTER plain USING plain_pkey',
  'REINDEX TABLE CONCURRENTLY plain',
  'REINDEX TABLE CONCURRENTLY old_orders',
  'REFRESH MATERIALIZED VIEW never',
  "CREATE TEMP TABLE own (id serial PRIMARY KEY, body text); CREATE FUNCTION pg_temp.f() RETURNS int LANGUAGE sql AS 'SELECT 1'",
  "CREATE OR REPLACE FUNCTION inner_key(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower($1)'; GRANT SELECT ON customer TO PUBLIC",
  'CREATE ROLE stranger',
  'ALTER TABLE log REPLICA IDENTITY FULL; CREATE PUBLICATION kluster_import_1 FOR TABLE plain; CREATE INDEX kluster_import_1_rows ON plain (n)',
  `CREATE SCHEMA kluster_import_1_gate; CREATE TABLE kluster_import_1_gate.state (id int PRIMARY KEY); GRANT USAGE ON SCHEMA kluster_import_1_gate TO PUBLIC;
   CREATE TRIGGER kluster_import_1_gate BEFORE INSERT ON plain EXECUTE FUNCTION note(); ALTER TABLE plain ENABLE ALWAYS TRIGGER kluster_import_1_gate`,
];

const noticed = [
  ['CREATE TABLE fresh (id int)', 'table public.fresh (created)'],
  ['ALTER TABLE fresh ADD more int; ALTER TABLE fresh DROP more', 'table public.fresh (changed)'],
  ['ALTER TABLE fresh ALTER id TYPE int USING id + 1', 'table public.fresh (changed)'],
  ['ALTER TABLE plain ALTER m TYPE int USING m + 1', 'table public.plain (changed)'],
  [
    'ALTER TABLE plain ADD k int DEFAULT 1; ALTER TABLE plain ALTER k DROP DEFAULT',
    'table public.plain (changed)',
  ],
  ['ALTER TABLE plain ALTER k TYPE int USING k + 1', 'table public.plain (changed)'],
  ['ALTER TABLE fresh ALTER id SET DEFAULT 1', 'table public.fresh (changed)'],
  ['GRANT SELECT (id) ON fresh TO writers', 'table public.fresh (changed)'],
  ['GRANT SELECT ON fresh TO writers', 'table public.fresh (changed)'],
  ['ALTER TABLE fresh SET UNLOGGED', 'table public.fresh (changed)'],
  ['ALTER TABLE fresh ADD CONSTRAINT small CHECK (id < 9)', 'constraint small on public.fresh (created)'],
  ['CREATE INDEX quick ON fresh (id)', 'index public.quick (created)'],
  ['ALTER TABLE fresh RENAME TO stale', 'table public.fresh (dropped or renamed)'],
  ['ALTER TABLE new_orders DETACH PARTITION new_orders_1', 'table public.new_orders_1 (changed)'],
  ['ALTER TABLE staff DISABLE TRIGGER usual', 'trigger usual on public.staff (changed)'],
  ['ALTER POLICY everybody ON customer USING (true)', 'policy everybody on public.customer (changed)'],
  ['CREATE OR REPLACE VIEW mails AS SELECT id, mail FROM customer', 'view public.mails (changed)'],
  ['ALTER SEQUENCE ticket INCREMENT -3', 'sequence public.ticket (changed)'],
  ["ALTER TYPE state ADD VALUE 'last'", 'type public.state (changed)'],
  ['ALTER TYPE address ADD ATTRIBUTE town text', 'type public.address (changed)'],
  ['ALTER FUNCTION rank_of STABLE', 'function public.rank_of (changed)'],
  ['CREATE EXTENSION hstore', 'extension hstore (created)'],
  ['CREATE SCHEMA more', 'schema more (created)'],
  ['ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO writers', 'default privileges of owner (changed)'],
  ['GRANT stranger TO owner', 'role owner (changed)'],
  ["ALTER DATABASE shop SET work_mem = '9MB'", 'settings of the database (created)'],
] as const;

const installations = [await findPostgres(), ...(await otherSourceVersions())];

describe.each(installations)('the fingerprint of a source in $directory', (installation) => {
  it(
    'names each object that DDL changes, and ignores maintenance and the import itself',
    { timeout: 240_000 },
    async () => {
      const source = await startSourceServer(await scratchDirectory(), { installation });
      onTestFinished(() => source.stop());
      await run(source.superuser, variedRoles);
      const plain = `CREATE TABLE plain (id int PRIMARY KEY); CREATE INDEX ON plain ((id + 1)) WHERE id > 0 AND id < 9;
      INSERT INTO plain VALUES (1); ALTER TABLE plain ADD n int DEFAULT 5`;
      for (const part of [...variedSchema, plain]) await source.query(part);
      await withSource(source.address, AbortSignal.timeout(200_000), async (session) => {
        const first = await readFingerprint(session);
        await session.query('SET search_path = public');
        for (const statement of harmless) {
          await session.query(statement);
          expect(await changedDefinitions(session, first), statement).toEqual([]);
        }
        await run(source.superuser, 'VACUUM (FULL, FREEZE) pg_attribute, pg_inherits, pg_class');
        expect(await changedDefinitions(session, first)).toEqual([]);
        await session.query('ALTER TABLE plain ADD m int DEFAULT 1');
        for (const [statement, change] of noticed) {
          const before = await readFingerprint(session);
          await session.query(statement);
          expect(await changedDefinitions(session, before), statement).toContain(change);
        }
      });
    },
  );
});
