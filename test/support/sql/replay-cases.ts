/** Statements of an application that depend on their session, or on the moment at which they run. */
export interface ReplayCase {
  /** Run before, in a session of the other compute node that stays open. */
  readonly elsewhere?: string;
  /** With a text, the statement must fail with it. */
  readonly statements: readonly (string | readonly [statement: string, error: string])[];
  /** One value, which new sessions of all compute nodes must get. */
  readonly question: string;
  readonly answer: string;
}

const relations = `SELECT string_agg(relname, ' ' ORDER BY relname) FROM pg_class
  WHERE relnamespace = current_schema()::regnamespace AND relpersistence = 'p' AND relkind <> 'i'`;

/** Each case has a schema of its own. */
export const replayCases: Readonly<Record<string, ReplayCase>> = {
  'materialized views have the formats of their session': {
    statements: [
      `SET default_text_search_config = german; SET bytea_output = escape; SET extra_float_digits = -12;
        SET xmlbinary = hex; SET quote_all_identifiers = on; SET IntervalStyle = iso_8601`,
      `CREATE MATERIALIZED VIEW shown AS SELECT concat_ws(' ', to_tsvector('Häuser'), 'ab'::bytea, pi(),
        xmlelement(name a, 'a'::bytea), quote_ident('a'), interval '1 day') AS v`,
    ],
    question: 'TABLE shown',
    answer: `'haus':1 ab 3.14 <a>61</a> "a" P1D`,
  },
  'a session can undo the settings of its database': {
    statements: [
      `ALTER DATABASE replayed SET DateStyle = 'ISO, DMY'`,
      `CREATE VIEW due AS SELECT date '01/02/2020' AS d`,
      `ALTER DATABASE replayed RESET DateStyle`,
    ],
    question: 'SELECT d::text FROM due',
    answer: '2020-01-02',
  },
  'SET FROM CURRENT has the value of the session': {
    statements: [
      `SET work_mem = '7MB'`,
      `DO 'BEGIN END'; SET search_path = "$user", "a, b", set_from_current_has_the_value`,
      `CREATE FUNCTION tuned() RETURNS text SET work_mem FROM CURRENT SET search_path FROM CURRENT
        SET plpgsql.print_strict_params = on LANGUAGE sql AS $$ SELECT 'from current' $$`,
    ],
    question: `SELECT array_to_string(proconfig, '|') FROM pg_proc WHERE proname = 'tuned'`,
    answer:
      'work_mem=7MB|search_path="$user", "a, b", set_from_current_has_the_value|plpgsql.print_strict_params=on',
  },
  'bounds of partitions are computed once': {
    statements: [
      `SET app.edge = 10; CREATE TABLE parts (id int) PARTITION BY RANGE (id); CREATE TABLE high (id int)`,
      `CREATE TABLE low PARTITION OF parts FOR VALUES FROM (MINVALUE) TO (current_setting('app.edge')::int) WITH (shard = 2)`,
      `ALTER TABLE parts ATTACH PARTITION high FOR VALUES FROM (current_setting('app.edge')::int) TO ((1 + 1) * 10)`,
    ],
    question: `SELECT string_agg(pg_get_expr(relpartbound, oid), ', ' ORDER BY relname) FROM pg_class WHERE relname IN ('low', 'high')`,
    answer: 'FOR VALUES FROM (10) TO (20), FOR VALUES FROM (MINVALUE) TO (10)',
  },
  'definitions of temporary objects stay in their session': {
    statements: [
      `CREATE TEMP TABLE notes (id int CONSTRAINT known CHECK (id > 0), n int)`,
      `CREATE VIEW over_notes AS TABLE notes; COMMENT ON COLUMN notes.id IS 'x'; COMMENT ON CONSTRAINT known ON notes IS 'x'`,
      `GRANT SELECT ON notes TO PUBLIC; CREATE POLICY few ON notes USING (true); DROP POLICY few ON notes`,
      `CREATE STATISTICS of_notes ON id, n FROM notes; DROP STATISTICS of_notes`,
      `CREATE FUNCTION pg_temp.same() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN new; END'`,
      `CREATE TRIGGER same BEFORE INSERT ON notes FOR EACH ROW EXECUTE FUNCTION pg_temp.same(); DROP TRIGGER same ON notes`,
      `ALTER FUNCTION pg_temp.same() COST 5; ALTER FUNCTION pg_temp.same() RENAME TO equal; DROP FUNCTION pg_temp.equal()`,
      `CREATE TYPE pg_temp.mood AS ENUM ('a'); ALTER TYPE mood ADD VALUE 'b'; DROP TYPE mood`,
      `CREATE DOMAIN pg_temp.small AS int; ALTER DOMAIN small SET NOT NULL; DROP DOMAIN small`,
      `SELECT lo_create(4711); GRANT SELECT ON LARGE OBJECT 4711 TO PUBLIC; COMMENT ON LARGE OBJECT 4711 IS 'x'`,
      `CREATE TABLE lasting (id int)`,
    ],
    question: relations,
    answer: 'lasting',
  },
  'permanent objects can copy temporary ones but cannot depend on them': {
    statements: [
      `CREATE TEMP TABLE draft (id int NOT NULL, "a b" varchar(3) COLLATE "C"); CREATE TYPE pg_temp.kind AS ENUM ('a')`,
      `CREATE FUNCTION pg_temp.one() RETURNS int LANGUAGE sql AS 'SELECT 1'`,
      `CREATE TABLE alike (before int, LIKE draft, after int); CREATE TABLE filled AS TABLE draft`,
      [`CREATE TABLE bad (LIKE draft INCLUDING ALL)`, 'can copy only the columns'],
      [`CREATE TABLE bad (k kind)`, 'cannot depend on temporary'],
      [`CREATE TABLE bad AS SELECT 'a'::kind`, 'cannot depend on temporary'],
      [`ALTER TABLE alike ALTER id SET DEFAULT pg_temp.one()`, 'cannot depend on temporary'],
      [`CREATE VIEW bad AS SELECT pg_temp.one()`, 'cannot depend on temporary'],
      [`CREATE FUNCTION bad(draft) RETURNS int RETURN 1`, 'cannot depend on temporary'],
      [`CREATE FUNCTION bad(draft.id%TYPE) RETURNS int RETURN 1`, 'cannot name a temporary one'],
      [`GRANT SELECT ON draft, alike TO PUBLIC`, 'temporary objects and others'],
    ],
    question: `SELECT string_agg(concat_ws(' ', attname, format_type(atttypid, atttypmod), attnotnull), ', ' ORDER BY attnum)
      FROM pg_attribute WHERE attrelid = 'alike'::regclass AND attnum > 0`,
    answer: 'before integer f, id integer t, a b character varying(3) f, after integer f',
  },
  'temporary objects of another compute node do not keep a table': {
    elsewhere: `CREATE TABLE watched (id int); CREATE TEMP VIEW watching AS TABLE watched`,
    statements: [`DROP TABLE watched`, `CREATE TABLE later (id int)`],
    question: relations,
    answer: 'later',
  },
  'materialized views are refreshed and indexed concurrently': {
    statements: [
      `CREATE TABLE counted (id int); CREATE MATERIALIZED VIEW total AS SELECT count(*) AS n FROM counted`,
      `CREATE UNIQUE INDEX CONCURRENTLY total_n ON total (n)`,
      `INSERT INTO counted VALUES (1)`,
      `REFRESH MATERIALIZED VIEW CONCURRENTLY total`,
      `DROP INDEX CONCURRENTLY total_n`,
    ],
    question: 'SELECT n::text FROM total',
    answer: '1',
  },
  'a materialized view is not computed again': {
    statements: [
      `SET app.tenant = 7; CREATE MATERIALIZED VIEW own AS SELECT current_setting('app.tenant') AS tenant`,
      `SET app.tenant = 8; REFRESH MATERIALIZED VIEW own`,
      `CREATE MATERIALIZED VIEW IF NOT EXISTS own AS SELECT '9'`,
      `CREATE TABLE hit (id int PRIMARY KEY); CREATE MATERIALIZED VIEW hits AS SELECT count(*) AS n FROM hit`,
      `BEGIN; INSERT INTO hit VALUES (1); REFRESH MATERIALIZED VIEW hits; INSERT INTO hit VALUES (2); COMMIT`,
      `BEGIN; SAVEPOINT s; REFRESH MATERIALIZED VIEW hits; ROLLBACK TO s; DROP MATERIALIZED VIEW own; ROLLBACK TO s;
        ALTER MATERIALIZED VIEW hits RENAME TO counted; COMMIT`,
      `BEGIN ISOLATION LEVEL REPEATABLE READ; REFRESH MATERIALIZED VIEW own; COMMIT`,
      `CREATE MATERIALIZED VIEW emptied AS SELECT 1; REFRESH MATERIALIZED VIEW emptied WITH NO DATA`,
      `CREATE TABLE gone (id int); CREATE MATERIALIZED VIEW of_gone AS TABLE gone; DROP TABLE gone CASCADE`,
    ],
    question: `SELECT concat_ws(' ', tenant, n, relispopulated) FROM own, counted, pg_class WHERE oid = 'emptied'::regclass`,
    answer: '8 1 f',
  },
  'the DDL in the query of a materialized view reaches all compute nodes': {
    statements: [
      `CREATE FUNCTION defines() RETURNS int LANGUAGE plpgsql SET search_path FROM CURRENT
        AS 'BEGIN CREATE VIEW made AS SELECT 1; RETURN 1; END'`,
      `CREATE MATERIALIZED VIEW maker AS SELECT defines()`,
    ],
    question: relations,
    answer: 'made maker',
  },
  'random rows of a materialized view are the same everywhere': {
    statements: [
      `CREATE TYPE mood AS ENUM ('good'); CREATE DOMAIN needed AS int NOT NULL; CREATE TABLE none (n needed)`,
      `SET extra_float_digits = -9; SET DateStyle = German; CREATE MATERIALIZED VIEW drawn AS
        SELECT g, random() AS r, clock_timestamp() AS at, ARRAY['good'::mood] AS moods, n, 'none'::regclass AS t,
               repeat(md5(random()::text) || E'\\\\\\n', CASE g WHEN 2 THEN 30000 ELSE g % 3 END) AS long
          FROM generate_series(1, 2000) g LEFT JOIN none ON true; CREATE UNIQUE INDEX ON drawn (g)`,
      `REFRESH MATERIALIZED VIEW CONCURRENTLY drawn; REFRESH MATERIALIZED VIEW CONCURRENTLY drawn`,
      `ALTER TYPE mood RENAME VALUE 'good' TO 'fine'; CREATE MATERIALIZED VIEW nothing AS SELECT FROM none`,
      `RESET extra_float_digits; RESET DateStyle;
        CREATE TABLE expected AS SELECT md5(string_agg(drawn::text, '' ORDER BY g)) AS digest FROM drawn`,
    ],
    question: `SELECT (SELECT md5(string_agg(drawn::text, '' ORDER BY g)) = digest FROM drawn)::text || (SELECT count(*) FROM nothing)
      FROM expected`,
    answer: 'true0',
  },
  'nothing is created on one compute node alone': {
    statements: [
      [`EXPLAIN ANALYZE CREATE TABLE bad AS SELECT 1`, 'EXPLAIN ANALYZE cannot create'],
      [`EXPLAIN ANALYZE CREATE MATERIALIZED VIEW bad AS SELECT 1`, 'EXPLAIN ANALYZE cannot create'],
      `EXPLAIN CREATE TABLE bad AS SELECT 1; EXPLAIN ANALYZE CREATE TEMP TABLE fine AS SELECT 1`,
      `CREATE FUNCTION defines() RETURNS int LANGUAGE plpgsql AS 'BEGIN CREATE VIEW inner_view AS SELECT 1; RETURN 1; END'`,
      [`CREATE TABLE bad AS SELECT defines()`, 'a function cannot run DDL'],
      `SELECT defines()`,
    ],
    question: relations,
    answer: 'inner_view',
  },
};
