import { describe, expect, it, onTestFinished } from 'vitest';
import { findPostgres } from '../../../src/base/engines/installation/installation.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import {
  changedDefinitions,
  readFingerprint,
} from '../../../src/features/imports/engines/postgres/definitions/fingerprint.ts';
import { serverVersion } from '../../../src/features/imports/engines/postgres/definitions/catalog-query.ts';
import { withSource } from '../../../src/features/imports/engines/postgres/source-connection.ts';
import { otherSourceVersions, run } from '../../support/import/definition-ground.ts';
import { firstFingerprint } from '../../support/import/first-fingerprint.ts';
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
  'REINDEX TABLE CONCURRENTLY customer',
  'REINDEX TABLE CONCURRENTLY booking',
  'REINDEX TABLE line',
  'ANALYZE customer, line, new_orders, never',
  'ALTER TABLE plain SET (autovacuum_enabled = off)',
  'CREATE ROLE stranger',
  "COMMENT ON ROLE stranger IS 'unused'; ALTER ROLE stranger PASSWORD 'Stranger-test-1'",
  "SET TimeZone = 'Asia/Tokyo'",
  'ALTER TABLE log REPLICA IDENTITY FULL; CREATE PUBLICATION kluster_import_1 FOR TABLE plain; CREATE INDEX kluster_import_1_rows ON plain (n)',
  `CREATE SCHEMA kluster_import_1_gate; CREATE TABLE kluster_import_1_gate.state (id int PRIMARY KEY); GRANT USAGE ON SCHEMA kluster_import_1_gate TO PUBLIC;
   CREATE TRIGGER kluster_import_1_gate BEFORE INSERT ON plain EXECUTE FUNCTION note(); ALTER TABLE plain ENABLE ALWAYS TRIGGER kluster_import_1_gate`,
  `COMMENT ON SCHEMA kluster_import_1_gate IS 'own'; COMMENT ON PUBLICATION kluster_import_1 IS 'own';
   DO $$BEGIN EXECUTE format('COMMENT ON LARGE OBJECT %s IS %L', lo_create(0), 'data'); END$$`,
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

const subtleSchema = `
  CREATE DOMAIN tags AS text[]; CREATE DOMAIN place AS address; CREATE SEQUENCE free;
  CREATE TABLE pair (a int, b int, word text, words tsvector, during tsrange, PRIMARY KEY (a, b), CONSTRAINT apart EXCLUDE USING gist (during WITH &&));
  CREATE UNIQUE INDEX once ON pair (word); CREATE INDEX searched ON pair USING gist (words tsvector_ops (siglen = 100));
  ALTER TABLE pair ADD CONSTRAINT own FOREIGN KEY (b, a) REFERENCES pair ON DELETE SET NULL;
  CREATE TABLE tree (n int) PARTITION BY LIST (n); CREATE TABLE leaf PARTITION OF tree DEFAULT; CREATE INDEX below ON leaf (n);
  CREATE TABLE twig PARTITION OF tree FOR VALUES IN (1)`;

const commented = [
  ['SCHEMA public', 'schema public'],
  ['TYPE state', 'type public.state'],
  ['TYPE address', 'type public.address'],
  ['DOMAIN tags', 'type public.tags'],
  ['FUNCTION rank_of', 'function public.rank_of'],
  ['OPERATOR #+# (text, text)', 'operator public."#+#"'],
  ['CAST (state AS int)', 'cast (public.state AS integer)'],
  ['COLLATION by_bytes', 'collation public.by_bytes'],
  ['INDEX once', 'index public.once'],
  ['CONSTRAINT own ON pair', 'constraint own on public.pair'],
  ['CONSTRAINT filled ON DOMAIN code', 'constraint filled on public.code'],
  ['TRIGGER usual ON staff', 'trigger usual on public.staff'],
  ['RULE noted ON booking', 'table public.booking'],
  ['POLICY own ON customer', 'policy own on public.customer'],
  ['STATISTICS order_pairs', 'statistics object public.order_pairs'],
  ['TEXT SEARCH DICTIONARY plain_words', 'text search dictionary public.plain_words'],
  ['TEXT SEARCH CONFIGURATION bare', 'text search configuration public.bare'],
  ['ROLE writers', 'role writers'],
  ['DATABASE shop', 'the database'],
] as const;

/** A statement, the change that it must cause, and the first version of PostgreSQL that has it. */
const subtle: readonly (readonly [string, string, number?])[] = [
  ["ALTER DOMAIN tags SET DEFAULT '{}'", 'type public.tags (changed)'],
  ['ALTER DOMAIN place SET NOT NULL', 'type public.place (changed)'],
  ['GRANT USAGE ON TYPE address TO writers', 'type public.address (changed)'],
  [
    'DROP INDEX once; CREATE UNIQUE INDEX once ON pair (word) NULLS NOT DISTINCT',
    'index public.once (changed)',
    15,
  ],
  ['DROP INDEX once; CREATE UNIQUE INDEX once ON pair (word COLLATE "C")', 'index public.once (changed)'],
  ['ALTER INDEX once SET (fillfactor = 50)', 'index public.once (changed)'],
  [
    'DROP INDEX searched; CREATE INDEX searched ON pair USING gist (words tsvector_ops (siglen = 200))',
    'index public.searched (changed)',
  ],
  ['CREATE INDEX above ON ONLY tree (n)', 'index public.above (created)'],
  ['ALTER INDEX above ATTACH PARTITION below', 'index public.below (changed)'],
  [
    'ALTER TABLE pair DROP CONSTRAINT own, ADD CONSTRAINT own FOREIGN KEY (b, a) REFERENCES pair ON DELETE SET NULL (b)',
    'constraint own on public.pair (changed)',
    15,
  ],
  [
    'ALTER TABLE pair DROP CONSTRAINT apart, ADD CONSTRAINT apart EXCLUDE USING gist (during WITH -|-)',
    'constraint apart on public.pair (changed)',
  ],
  [
    "ALTER TABLE line DROP CONSTRAINT named, ADD CONSTRAINT named CHECK (item <> '') NO INHERIT NOT VALID",
    'constraint named on public.line (changed)',
  ],
  [
    'DROP TRIGGER off ON staff; CREATE TRIGGER off AFTER INSERT ON staff REFERENCING NEW TABLE AS added EXECUTE FUNCTION note(); ALTER TABLE staff DISABLE TRIGGER off',
    'trigger off on public.staff (changed)',
  ],
  ['ALTER TABLE old_orders ENABLE TRIGGER changed', 'trigger changed on public.old_orders (changed)'],
  ['ALTER SEQUENCE free OWNED BY pair.a', 'sequence public.free (changed)'],
  ['ALTER SEQUENCE free OWNED BY pair.b', 'sequence public.free (changed)'],
  ['ALTER TABLE ONLY tree ALTER n SET STATISTICS 7', 'table public.tree (changed)'],
  ['ALTER MATERIALIZED VIEW never SET (fillfactor = 50)', 'materialized view public.never (changed)'],
  [
    "CREATE OR REPLACE AGGREGATE counted(*) (sfunc = glue, stype = int, initcond = '1')",
    'function public.counted (changed)',
  ],
  ['ALTER EXTENSION citext ADD FUNCTION inner_key', 'extension citext (changed)'],
  ['CREATE FOREIGN DATA WRAPPER far', 'foreign-data wrapper far (created)'],
  [`ALTER ROLE "Odd reader" VALID UNTIL '2098-01-01'`, 'role Odd reader (changed)'],
  ['ALTER ROLE "Odd reader" CONNECTION LIMIT 6', 'role Odd reader (changed)'],
  ['REVOKE ADMIN OPTION FOR writers FROM "Odd reader"', 'role writers (changed)'],
  ['GRANT writers TO "Odd reader" WITH INHERIT TRUE', 'role writers (changed)', 16],
  ['GRANT keeper TO writers WITH INHERIT FALSE, SET FALSE', 'role writers (changed)', 16],
  ['ALTER DATABASE shop CONNECTION LIMIT 50', 'the database (changed)'],
  ["ALTER ROLE ALL SET work_mem = '9MB'", 'settings of the database (created)'],
  ...commented.map(([target, name]) => [`COMMENT ON ${target} IS 'other'`, `${name} (changed)`] as const),
];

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
        const [first, earlier] = [await readFingerprint(session), await firstFingerprint(session)];
        // Agents and managers of an earlier build read the same plan.
        expect(first).toMatchObject(earlier);
        await session.query('SET search_path = public');
        for (const statement of harmless) {
          await session.query(statement);
          expect(await changedDefinitions(session, first), statement).toEqual([]);
          expect(await changedDefinitions(session, earlier), statement).toEqual([]);
        }
        await run(source.superuser, 'VACUUM (FULL, FREEZE) pg_attribute, pg_inherits, pg_class');
        expect(await changedDefinitions(session, first)).toEqual([]);
        await session.query('ALTER TABLE plain ADD m int DEFAULT 1');
        for (const [statement, change] of noticed) {
          await session.query("SET search_path = ''");
          const stored = [await readFingerprint(session), await firstFingerprint(session)];
          await session.query(`SET search_path = public; ${statement}`);
          for (const before of stored)
            expect(await changedDefinitions(session, before), statement).toContain(change);
        }
      });
    },
  );

  it('notices all that an import copies, and waits for no lock', { timeout: 240_000 }, async () => {
    const source = await startSourceServer(await scratchDirectory(), { installation });
    onTestFinished(() => source.stop());
    await run(source.superuser, variedRoles);
    for (const part of [...variedSchema, subtleSchema]) await source.query(part);
    await withSource(source.address, AbortSignal.timeout(200_000), async (session) => {
      const version = (await serverVersion(session)) / 10_000;
      const missed: string[] = [];
      for (const [statement, change] of subtle.filter(([, , since = 0]) => since <= version)) {
        const before = await readFingerprint(session);
        await run(source.superuser, `SET search_path = public; ${statement}`);
        if (!(await changedDefinitions(session, before)).includes(change)) missed.push(statement);
      }
      expect(missed).toEqual([]);

      const last = await readFingerprint(session);
      await withPostgres(source.superuser, AbortSignal.timeout(60_000), async (other) => {
        await other.query('BEGIN; DROP SCHEMA public CASCADE');
        await session.query("SET lock_timeout = '1s'");
        expect(await changedDefinitions(session, last)).toEqual([]);
      });
    });
  });
});
