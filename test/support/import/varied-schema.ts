/** Roles for `variedSchema`. A superuser runs this once on the source. */
export const variedRoles = `
  CREATE ROLE "Odd reader" LOGIN NOINHERIT CONNECTION LIMIT 5 PASSWORD 'Reader-test-1' VALID UNTIL '2099-01-01';
  CREATE ROLE writers; CREATE ROLE keeper; CREATE ROLE rdsadmin LOGIN;
  GRANT keeper TO owner; GRANT writers TO "Odd reader" WITH ADMIN OPTION; GRANT pg_monitor TO writers;
  COMMENT ON ROLE writers IS 'it''s a group';
  ALTER ROLE writers SET work_mem = '12MB'`;

const types = String.raw`
  CREATE SCHEMA "Sales ö" AUTHORIZATION keeper;
  COMMENT ON SCHEMA "Sales ö" IS 'a \ b';
  CREATE EXTENSION citext; CREATE EXTENSION btree_gist; CREATE EXTENSION unaccent; CREATE EXTENSION pg_trgm WITH SCHEMA "Sales ö";
  CREATE COLLATION by_bytes (locale = 'C');
  CREATE TYPE state AS ENUM ('new', 'it''s done'); ALTER TYPE state ADD VALUE 'first' BEFORE 'new';
  CREATE DOMAIN code AS varchar(8) COLLATE "C" DEFAULT 'x' NOT NULL;
  CREATE FUNCTION is_code(value text) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$SELECT value <> ''$$;
  ALTER DOMAIN code ADD CONSTRAINT filled CHECK (is_code(VALUE));
  COMMENT ON CONSTRAINT filled ON DOMAIN code IS 'not empty';
  CREATE DOMAIN share AS numeric(5,2); ALTER DOMAIN share ADD CONSTRAINT small CHECK (VALUE < 100) NOT VALID;
  CREATE TYPE address AS (street text COLLATE "C", zip code, states state[]);
  COMMENT ON COLUMN address.street IS 'with the number';
  CREATE TYPE span AS RANGE (subtype = float8, subtype_diff = float8mi);
  REVOKE USAGE ON TYPE span FROM PUBLIC; GRANT USAGE ON TYPE span TO writers;
  CREATE TEXT SEARCH DICTIONARY plain_words (template = simple, stopwords = english);
  CREATE TEXT SEARCH CONFIGURATION bare (copy = simple);
  ALTER TEXT SEARCH CONFIGURATION bare ALTER MAPPING FOR word, hword WITH unaccent, plain_words`;

const tables = String.raw`
  CREATE SEQUENCE ticket AS integer INCREMENT -2 MINVALUE -100 MAXVALUE 50 START 40 CYCLE;
  CREATE TABLE customer (
    id bigint GENERATED ALWAYS AS IDENTITY (START 10 INCREMENT 5) PRIMARY KEY, gone int, mail citext NOT NULL UNIQUE,
    name text COLLATE by_bytes, home address, codes code[], part share, "system_user" text DEFAULT current_user, "select" span,
    words tsvector GENERATED ALWAYS AS (to_tsvector('bare', mail::text)) STORED, CONSTRAINT mailed CHECK (mail <> ''));
  ALTER TABLE customer DROP gone, ALTER name SET STATISTICS 500, ALTER name SET (n_distinct = 7);
  COMMENT ON TABLE customer IS 'buys'; COMMENT ON COLUMN customer.mail IS 'unique'; COMMENT ON CONSTRAINT mailed ON customer IS 'yes';
  COMMENT ON INDEX customer_pkey IS 'the key'; COMMENT ON SEQUENCE customer_id_seq IS 'counts';
  CREATE INDEX ON customer USING gin (words); CREATE INDEX ON customer USING gin ((mail::text) "Sales ö".gin_trgm_ops);
  CREATE TABLE "Sales ö"."Order" (
    id serial, customer bigint REFERENCES customer ON DELETE CASCADE, day date NOT NULL, state state DEFAULT 'new',
    ticket int DEFAULT nextval('ticket'), total numeric(10,2) CHECK (total >= 0), PRIMARY KEY (id, day), UNIQUE (ticket, id, day))
    PARTITION BY RANGE (day);
  CREATE TABLE old_orders (total numeric(10,2), ticket int, state state, day date NOT NULL, customer bigint, id int NOT NULL,
    CONSTRAINT "Order_total_check" CHECK (total >= 0), CONSTRAINT own_key PRIMARY KEY (id, day));
  ALTER TABLE "Sales ö"."Order" ATTACH PARTITION old_orders FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
  CREATE TABLE new_orders PARTITION OF "Sales ö"."Order" DEFAULT PARTITION BY HASH (id);
  CREATE TABLE new_orders_0 PARTITION OF new_orders FOR VALUES WITH (MODULUS 2, REMAINDER 0);
  CREATE TABLE new_orders_1 PARTITION OF new_orders FOR VALUES WITH (MODULUS 2, REMAINDER 1);
  CREATE INDEX open_orders ON "Sales ö"."Order" (customer, day DESC) WHERE state = 'new';
  ALTER TABLE "Sales ö"."Order" OWNER TO keeper;
  CREATE TABLE line (order_id int, day date, item text, UNIQUE (order_id, item) DEFERRABLE INITIALLY DEFERRED,
    FOREIGN KEY (order_id, day) REFERENCES "Sales ö"."Order" DEFERRABLE);
  ALTER TABLE line REPLICA IDENTITY FULL, ADD CONSTRAINT named CHECK (item <> '') NOT VALID;
  CREATE TABLE booking (room int NOT NULL, during tsrange, EXCLUDE USING gist (room WITH =, during WITH &&));
  CREATE UNIQUE INDEX one_room ON booking (room); ALTER TABLE booking REPLICA IDENTITY USING INDEX one_room;
  CREATE TABLE event (id serial PRIMARY KEY, what text DEFAULT 'a' CHECK (what <> ''));
  ALTER TABLE event ADD seen boolean;
  CREATE TABLE late_event (place text CHECK (place <> '')) INHERITS (event);
  ALTER TABLE late_event ALTER what SET DEFAULT 'b', ALTER seen SET NOT NULL;
  CREATE TYPE person AS (id int, name text); CREATE TABLE staff OF person (PRIMARY KEY (id));
  CREATE TABLE log (what text);
  CREATE STATISTICS order_pairs (dependencies) ON order_id, day FROM line`;

const routines = String.raw`
  CREATE FUNCTION label(customer) RETURNS text LANGUAGE sql STABLE SET search_path = public, "Sales ö" SECURITY DEFINER AS $$SELECT $1.mail::text$$;
  REVOKE ALL ON FUNCTION label FROM PUBLIC; GRANT EXECUTE ON FUNCTION label TO writers WITH GRANT OPTION;
  CREATE FUNCTION some_event() RETURNS event LANGUAGE sql STABLE AS $$SELECT * FROM public.event LIMIT 1$$;
  ALTER TABLE ONLY event ALTER seen SET DEFAULT (some_event()).seen;
  CREATE FUNCTION is_staff(int) RETURNS boolean LANGUAGE sql STABLE AS 'SELECT EXISTS (SELECT FROM public.staff WHERE id = $1)';
  ALTER TABLE booking ADD CONSTRAINT staffed CHECK (is_staff(room)); COMMENT ON CONSTRAINT staffed ON booking IS 'reads another table';
  ALTER TABLE "Sales ö"."Order" ADD CONSTRAINT due CHECK (day < current_date + 99);
  CREATE FUNCTION inner_key(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT lower($1)';
  CREATE FUNCTION outer_key(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT public.inner_key($1)';
  CREATE INDEX ON log (outer_key(what));
  CREATE PROCEDURE close_day(INOUT closed int DEFAULT 0) LANGUAGE plpgsql AS $$BEGIN closed := 1; END$$;
  COMMENT ON PROCEDURE close_day IS 'at night';
  CREATE FUNCTION glue(text, text) RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT $1 || $2$$;
  CREATE FUNCTION glue(int) RETURNS int LANGUAGE sql IMMUTABLE AS $$SELECT $1 + 1$$;
  CREATE AGGREGATE glued(text) (sfunc = glue, stype = text, initcond = '', finalfunc = upper, parallel = safe);
  CREATE AGGREGATE counted(*) (sfunc = glue, stype = int, initcond = '0'); COMMENT ON AGGREGATE counted(*) IS 'counts';
  CREATE OPERATOR #+# (function = glue, leftarg = text, rightarg = text);
  CREATE FUNCTION rank_of(state) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT length($1::text)';
  CREATE CAST (state AS int) WITH FUNCTION rank_of AS ASSIGNMENT;
  CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO public.log VALUES (TG_NAME); RETURN NEW; END$$`;

const behaviour = String.raw`
  CREATE VIEW mails WITH (security_barrier, check_option = local) AS SELECT id, mail FROM customer WHERE id > 0;
  ALTER VIEW mails ALTER mail SET DEFAULT 'nobody';
  CREATE VIEW "a summary" AS SELECT c.id, c.mail, glued(o.state::text) #+# 'x' AS states
    FROM customer c JOIN "Sales ö"."Order" o ON o.customer = c.id GROUP BY c.id;
  CREATE FUNCTION all_mails() RETURNS SETOF mails LANGUAGE sql AS 'SELECT * FROM public.mails';
  CREATE MATERIALIZED VIEW z_counts AS SELECT outer_key(mail) AS mail, count(*) FROM all_mails() GROUP BY 1;
  CREATE UNIQUE INDEX ON z_counts (mail);
  CREATE MATERIALIZED VIEW a_total AS SELECT sum(count) FROM z_counts;
  CREATE MATERIALIZED VIEW never AS SELECT 1 AS one WITH NO DATA;
  CREATE TRIGGER usual AFTER INSERT ON staff FOR EACH ROW WHEN (NEW.id > 0) EXECUTE FUNCTION note('a''b');
  CREATE TRIGGER always AFTER INSERT ON staff FOR EACH ROW EXECUTE FUNCTION note();
  CREATE TRIGGER replica AFTER INSERT ON staff FOR EACH ROW EXECUTE FUNCTION note();
  CREATE TRIGGER off AFTER INSERT ON staff EXECUTE FUNCTION note();
  ALTER TABLE staff ENABLE ALWAYS TRIGGER always, ENABLE REPLICA TRIGGER replica, DISABLE TRIGGER off;
  COMMENT ON TRIGGER usual ON staff IS 'notes';
  CREATE CONSTRAINT TRIGGER later AFTER UPDATE ON staff DEFERRABLE FOR EACH ROW EXECUTE FUNCTION note();
  CREATE TRIGGER changed AFTER UPDATE OF state ON "Sales ö"."Order" FOR EACH ROW EXECUTE FUNCTION note();
  ALTER TABLE old_orders DISABLE TRIGGER changed;
  CREATE TRIGGER instead INSTEAD OF DELETE ON mails FOR EACH ROW EXECUTE FUNCTION note();
  CREATE RULE noted AS ON INSERT TO booking DO ALSO INSERT INTO log VALUES ('rule'); ALTER TABLE booking ENABLE ALWAYS RULE noted;
  ALTER TABLE customer ENABLE ROW LEVEL SECURITY;
  CREATE POLICY own ON customer AS RESTRICTIVE FOR UPDATE TO writers, "Odd reader" USING (mail = current_user::text::citext) WITH CHECK (id > 0);
  CREATE POLICY everybody ON customer USING (EXISTS (SELECT FROM staff));
  GRANT SELECT ON customer TO PUBLIC; GRANT INSERT, UPDATE (name, "select") ON customer TO writers;
  GRANT USAGE ON SEQUENCE customer_id_seq, ticket TO writers; GRANT USAGE ON SCHEMA "Sales ö" TO writers;
  REVOKE UPDATE ON mails FROM owner;
  ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
  ALTER DEFAULT PRIVILEGES IN SCHEMA "Sales ö" GRANT SELECT ON TABLES TO "Odd reader";
  -- An index and a materialized view call it. Since PostgreSQL 17 they cannot be created with such a body.
  CREATE OR REPLACE FUNCTION outer_key(text) RETURNS text LANGUAGE sql IMMUTABLE AS 'SELECT inner_key($1)'`;

/** One of nearly everything that an import copies. It works from PostgreSQL 13 on, and without a superuser. */
export const variedSchema: readonly string[] = [types, tables, routines, behaviour];
