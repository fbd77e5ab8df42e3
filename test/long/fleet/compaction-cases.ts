export interface Case {
  readonly name: string;
  /** A trial fails for all cases of a database. */
  readonly database: string;
  /** Before and after the compaction; each list in one session of a superuser. */
  readonly before: readonly string[];
  readonly after?: readonly string[];
  readonly query: string;
  /** It is so rare that the log may stay uncompacted. */
  readonly mayFailTrial?: true;
}

export const cases: readonly Case[] = [
  {
    name: 'a member that an update of the extension has made',
    database: 'updated',
    before: [
      "SET application_name = 'kluster'; SET kluster.local_ddl = on",
      "DO $$ DECLARE source text := pg_get_functiondef('kluster.orphans'::regproc); BEGIN ALTER EXTENSION kluster DROP FUNCTION kluster.orphans; DROP FUNCTION kluster.orphans; EXECUTE source; ALTER EXTENSION kluster ADD FUNCTION kluster.orphans; END $$",
    ],
    query: "SELECT 'kluster.orphans'::regproc::text",
  },
  {
    name: 'the index name of a later partition, after a column was renamed',
    database: 'tables',
    before: [
      'CREATE TABLE parts (id int, old int) PARTITION BY RANGE (id)',
      'CREATE INDEX ON parts (old)',
      'ALTER TABLE parts RENAME old TO new',
    ],
    after: ['CREATE TABLE part1 PARTITION OF parts FOR VALUES FROM (0) TO (9)'],
    query: "SELECT indexname::text FROM pg_indexes WHERE tablename = 'part1' ORDER BY 1",
  },
  {
    name: 'the index name of a later LIKE, after a column was renamed',
    database: 'tables',
    before: [
      'CREATE TABLE model (id int PRIMARY KEY, old int UNIQUE)',
      'ALTER TABLE model RENAME old TO new',
    ],
    after: ['CREATE TABLE alike (LIKE model INCLUDING ALL)'],
    query: "SELECT indexname::text FROM pg_indexes WHERE tablename = 'alike' ORDER BY 1",
  },
  {
    name: 'a revoked privilege on the row type of a table',
    database: 'rowtypes',
    before: ['CREATE TABLE typed (id int)', 'REVOKE USAGE ON TYPE typed FROM PUBLIC'],
    query: "SELECT has_type_privilege('clerk', 'typed', 'USAGE')",
    mayFailTrial: true,
  },
  {
    name: 'the names of array types',
    database: 'arrays',
    before: ["CREATE TYPE _tag AS ENUM ('a')", "CREATE TYPE tag AS ENUM ('b')", 'DROP TYPE _tag'],
    query: "SELECT typname::text FROM pg_type WHERE typelem = 'tag'::regtype",
  },
  {
    name: 'a sequence whose drop was rolled back',
    database: 'tables',
    before: [
      'CREATE SEQUENCE kept',
      "SELECT setval('kept', 900000)",
      'ALTER SEQUENCE kept RENAME TO kept2',
      'BEGIN; SAVEPOINT s; DROP SEQUENCE kept2; ROLLBACK TO s; COMMIT',
    ],
    query: "SELECT nextval('kept2') > 900000",
  },
  {
    name: 'a comment on a database and on a predefined role',
    database: 'tables',
    before: ["COMMENT ON DATABASE tables IS 'ours'", "COMMENT ON ROLE pg_monitor IS 'ours'"],
    query: "SELECT classoid::regclass::text FROM pg_shdescription WHERE description = 'ours' ORDER BY 1",
  },
  {
    name: 'the cost of a built-in function',
    database: 'costs',
    before: ['ALTER FUNCTION to_tsvector(text) COST 5000'],
    query: "SELECT procost FROM pg_proc WHERE oid = 'to_tsvector(text)'::regprocedure",
    mayFailTrial: true,
  },
  {
    name: "the estimator of an extension's operator",
    database: 'estimators',
    before: ['CREATE EXTENSION pg_trgm', 'ALTER OPERATOR % (text, text) SET (RESTRICT = eqsel)'],
    query: "SELECT oprrest::text FROM pg_operator WHERE oid = '%(text, text)'::regoperator",
    mayFailTrial: true,
  },
  {
    name: 'an operator in a built-in family',
    database: 'families',
    before: [
      'CREATE FUNCTION same(int, text) RETURNS bool IMMUTABLE RETURN $1::text = $2',
      'CREATE OPERATOR === (LEFTARG = int, RIGHTARG = text, FUNCTION = same)',
      'ALTER OPERATOR FAMILY integer_ops USING hash ADD OPERATOR 1 === (int, text)',
    ],
    query: "SELECT count(*) FROM pg_amop WHERE amopopr = '===(int, text)'::regoperator",
    mayFailTrial: true,
  },
  {
    name: 'a grant on all tables of information_schema and pg_catalog',
    database: 'granted',
    before: ['GRANT SELECT ON ALL TABLES IN SCHEMA information_schema, pg_catalog TO clerk'],
    query: "SELECT has_table_privilege('clerk', 'pg_statistic', 'SELECT')",
  },
  {
    name: 'an extension of a former superuser',
    database: 'demoted',
    before: [
      'CREATE ROLE installer SUPERUSER',
      'SET ROLE installer',
      'CREATE EXTENSION pgcrypto',
      'RESET ROLE',
      'ALTER ROLE installer NOSUPERUSER',
    ],
    query: "SELECT proowner::regrole::text FROM pg_proc WHERE proname = 'crypt'",
    mayFailTrial: true,
  },
  {
    name: 'a renamed schema public in a database without free connections',
    database: '-re named',
    before: [
      'ALTER SCHEMA public RENAME TO former',
      'CREATE TABLE former.t (n int)',
      'ALTER DATABASE "-re named" CONNECTION LIMIT 0',
    ],
    query: "SELECT to_regnamespace('public')::text, count(*) FROM former.t",
  },
  {
    name: 'a schema public that was made again',
    database: 'remade',
    before: [
      'DROP SCHEMA public CASCADE',
      'CREATE SCHEMA public',
      'CREATE EXTENSION hstore SCHEMA pg_catalog',
    ],
    query:
      "SELECT coalesce(nspacl, acldefault('n', nspowner))::text, nspowner::regrole::text FROM pg_namespace WHERE nspname = 'public'",
  },
  {
    name: 'a materialized view with the OID of a renamed table',
    database: 'tableoids',
    before: [
      'CREATE TABLE old AS SELECT 1 AS n',
      'CREATE MATERIALIZED VIEW sources AS SELECT tableoid AS source FROM old',
      'ALTER TABLE old RENAME TO new',
      'CREATE TABLE old (n int)',
    ],
    query: 'SELECT source::regclass::text FROM sources',
    mayFailTrial: true,
  },
  {
    name: 'an event trigger that refuses DDL',
    database: 'events',
    before: [
      "CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''frozen''; END'",
      'CREATE MATERIALIZED VIEW one AS SELECT 1 AS n',
      'GRANT SELECT ON one TO clerk',
      'CREATE EVENT TRIGGER frozen ON ddl_command_start EXECUTE FUNCTION refuse()',
      'ALTER EVENT TRIGGER frozen ENABLE ALWAYS',
    ],
    query: 'TABLE one',
  },
];
