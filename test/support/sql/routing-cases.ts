/** Statements whose parameters select partitions, and the tables for them. */

const hashPartitions = (table: string): string =>
  [0, 1]
    .map(
      (remainder) => `CREATE TABLE ${table}_${String(remainder)} PARTITION OF ${table}
        FOR VALUES WITH (MODULUS 2, REMAINDER ${String(remainder)}) WITH (shard = ${String(remainder + 1)});`,
    )
    .join('\n');

/** The tenants 1 and 2 are in the first partitions, 3 and 4 in the second ones. */
export const routedTables = `
  CREATE TABLE account (tenant int, id int, name varchar(20), balance int CHECK (balance >= 0), PRIMARY KEY (tenant, id))
    PARTITION BY HASH (tenant);
  ${hashPartitions('account')}
  CREATE TABLE entry (old int, tenant int, id int, account int, amount int CHECK (amount < 50),
    twice int GENERATED ALWAYS AS (2 * amount) STORED, PRIMARY KEY (tenant, id)) PARTITION BY HASH (tenant);
  ALTER TABLE entry DROP COLUMN old;
  ${hashPartitions('entry')}
  CREATE TABLE shop (old int, country varchar(5), size bigint, note text) PARTITION BY LIST (country);
  CREATE TABLE shop_west PARTITION OF shop FOR VALUES IN ('fr', 'es', NULL) WITH (shard = 1);
  ALTER TABLE shop DROP COLUMN old;
  CREATE TABLE shop_other PARTITION OF shop DEFAULT PARTITION BY RANGE (size);
  CREATE TABLE shop_small PARTITION OF shop_other FOR VALUES FROM (0) TO (3) WITH (shard = 2);
  CREATE TABLE shop_large (note text, size bigint, country varchar(5)) WITH (shard = 1);
  ALTER TABLE shop_other ATTACH PARTITION shop_large FOR VALUES FROM (3) TO (10);
  CREATE TABLE sale (day date, n int, PRIMARY KEY (day, n)) PARTITION BY RANGE (day, n);
  CREATE TABLE sale_early PARTITION OF sale FOR VALUES FROM (MINVALUE, MINVALUE) TO ('2020-01-02', 2) WITH (shard = 1);
  CREATE TABLE sale_late PARTITION OF sale FOR VALUES FROM ('2020-01-02', 2) TO (MAXVALUE, MAXVALUE) WITH (shard = 2);
  CREATE VIEW rich AS SELECT * FROM account WHERE balance > 10 WITH CHECK OPTION;
  CREATE FUNCTION by_sql(int) RETURNS bigint STABLE LANGUAGE sql AS 'SELECT sum(balance) FROM account WHERE tenant = $1';
  CREATE FUNCTION by_loop(wanted int) RETURNS text LANGUAGE plpgsql AS $$
    DECLARE found_one record; names text := ''; backwards SCROLL CURSOR FOR SELECT id FROM entry WHERE tenant = wanted ORDER BY id;
    BEGIN
      FOR found_one IN SELECT tenant, id FROM account WHERE tenant = wanted ORDER BY id LOOP
        UPDATE account SET balance = balance + 1 WHERE tenant = found_one.tenant AND id = found_one.id RETURNING names || balance INTO names;
      END LOOP;
      OPEN backwards; FETCH LAST FROM backwards INTO found_one; FETCH PRIOR FROM backwards INTO found_one; CLOSE backwards;
      RETURN names || found_one::text;
    END $$;
  CREATE FUNCTION hand_over() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.tenant := NEW.tenant + 2; RETURN NEW; END $$;
  CREATE TRIGGER hand_over BEFORE UPDATE ON entry FOR EACH ROW WHEN (NEW.amount = 0) EXECUTE FUNCTION hand_over();
  CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE '% %', TG_OP, TG_TABLE_NAME; RETURN NULL; END $$;
  CREATE TRIGGER tell AFTER UPDATE OR DELETE ON entry FOR EACH STATEMENT EXECUTE FUNCTION tell();
  CREATE TRIGGER tell_of_column AFTER UPDATE OF account ON entry FOR EACH ROW EXECUTE FUNCTION tell();
  CREATE TRIGGER tell_of_partition AFTER UPDATE OR DELETE ON entry_0 FOR EACH STATEMENT EXECUTE FUNCTION tell();
  CREATE FUNCTION tell_rows() RETURNS trigger LANGUAGE plpgsql AS
    $$ BEGIN RAISE NOTICE '%', (SELECT sum(n) FROM gone); RETURN NULL; END $$;
  CREATE TRIGGER tell_rows AFTER DELETE ON sale REFERENCING OLD TABLE AS gone FOR EACH STATEMENT EXECUTE FUNCTION tell_rows();
  CREATE FUNCTION planned() RETURNS boolean IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'planned'; RETURN true; END $$;`;

export const routedRows = `
  INSERT INTO account SELECT t, g, 'a' || t || g, 10 * g FROM generate_series(1, 4) AS t, generate_series(1, 3) AS g;
  INSERT INTO entry SELECT t, 10 * t + g, g % 2 + 1, t + g FROM generate_series(1, 4) AS t, generate_series(1, 3) AS g;
  INSERT INTO shop SELECT c, g, c || g FROM unnest('{fr,es,de,NULL}'::text[]) AS c, generate_series(1, 4) AS g;
  INSERT INTO sale SELECT date '2020-01-01' + d, g FROM generate_series(0, 2) AS d, generate_series(1, 3) AS g;`;

type Values = readonly (number | string | null)[];

const tenants: readonly Values[] = [[1], [3], [2], [9], [null]];
const pairs: readonly Values[] = [
  [1, 2],
  [3, 1],
  [3, 3],
  [null, 1],
];
const shops: readonly Values[] = [
  ['fr', 1],
  ['de', 1],
  ['de', 4],
  ['de', 99],
  [null, 1],
];
const sales: readonly Values[] = [
  ['2020-01-01', 3],
  ['2020-01-02', 1],
  ['2020-01-02', 2],
];

const withValues = (values: readonly Values[], texts: readonly string[]) =>
  texts.map((text) => ({ text, values }));

export const routedStatements = [
  ...withValues(tenants, [
    'SELECT *, tableoid::regclass::text FROM account WHERE tenant = $1',
    'SELECT a, pg_typeof(a)::text FROM account AS a WHERE $1::bigint = tenant',
    'SELECT id FROM account WHERE tenant = $1::numeric',
    'SELECT id FROM account WHERE tenant = $1 OR id = 1',
    'SELECT id FROM account WHERE NOT tenant = $1',
    'SELECT id FROM account WHERE tenant <> ALL (ARRAY[$1::int])',
    'SELECT id FROM account WHERE tenant = ALL (array_remove(ARRAY[$1::int], 1))',
    'SELECT count(DISTINCT name), max(balance) FROM account WHERE tenant = $1',
    'SELECT id FROM account WHERE tenant = $1 ORDER BY id DESC LIMIT 1 FOR UPDATE SKIP LOCKED',
    'SELECT a.name, e.id FROM account AS a JOIN entry AS e USING (tenant) JOIN account AS b ON b.tenant = e.tenant WHERE a.tenant = $1',
    'SELECT a.name, e.id FROM account AS a LEFT JOIN entry AS e ON e.tenant = a.tenant AND e.account = a.id WHERE a.tenant = $1',
    'SELECT a.name, e.id FROM account AS a LEFT JOIN entry AS e ON e.tenant = a.tenant AND a.tenant = $1',
    'SELECT a.name, e.id FROM entry AS e RIGHT JOIN account AS a ON e.tenant = a.tenant AND a.tenant = $1',
    'SELECT a.name, e.id FROM account AS a FULL JOIN entry AS e ON e.tenant = a.tenant AND a.tenant = $1',
    'SELECT a.name, e.id FROM account AS a LEFT JOIN entry AS e ON e.account = a.id WHERE e.tenant = $1 AND a.tenant = 3',
    'SELECT name FROM account AS a WHERE tenant = 1 AND EXISTS (SELECT FROM entry WHERE tenant = $1 AND account = a.id)',
    'SELECT name FROM account AS a WHERE tenant = $1 AND EXISTS (SELECT FROM entry WHERE a.tenant = $1 AND id = 31)',
    'WITH own AS MATERIALIZED (SELECT id FROM account WHERE tenant = $1) SELECT * FROM own UNION ALL SELECT id FROM entry WHERE tenant = 3',
    'SELECT by_sql($1), by_sql(3)',
    'SELECT by_loop($1)',
    'UPDATE account SET name = NULL WHERE tenant = $1',
    'UPDATE account SET balance = balance - 15 WHERE tenant = $1 AND id = 1',
    'UPDATE account AS a SET tenant = tenant + 2, id = id + 10 WHERE a.tenant = $1 RETURNING *, tableoid::regclass::text',
    'UPDATE account SET id = 2 WHERE tenant = $1 AND id = 1',
    'UPDATE rich SET balance = balance - 10 WHERE tenant = $1',
    'UPDATE entry SET amount = 0 WHERE tenant = $1 RETURNING tenant, id',
    'UPDATE account AS a SET balance = e.amount FROM entry AS e WHERE e.tenant = $1 AND a.tenant = e.tenant AND e.id % 10 = a.id',
    'UPDATE entry SET amount = amount + 47 WHERE tenant = $1',
    'UPDATE entry SET (amount, account) = (SELECT max(id), entry.amount FROM account WHERE tenant = $1) WHERE tenant = $1 RETURNING *',
    'SELECT * FROM entry AS e (t, i) JOIN account AS a (t) USING (t) WHERE e.t = $1 AND amount > (SELECT min(id) FROM entry WHERE tenant = $1 AND account = e.account) - 99',
    'DELETE FROM entry WHERE tenant = $1',
    'DELETE FROM entry WHERE tenant = $1 AND account = 1 RETURNING *',
    'DELETE FROM account WHERE tenant = $1 AND id > 1 RETURNING *',
    'WITH gone AS (DELETE FROM entry WHERE tenant = $1 RETURNING id) SELECT * FROM gone',
    'INSERT INTO account SELECT tenant, id + 10, name, balance FROM account WHERE tenant = $1 RETURNING *',
  ]),
  ...withValues(pairs, [
    'SELECT name FROM account WHERE tenant IN ($1, $2)',
    'SELECT name FROM account WHERE tenant = $1 AND tenant = $2',
    'SELECT name FROM account WHERE (tenant, id) IN (($1, 1), ($2, 2)) FOR UPDATE',
    'SELECT name FROM account WHERE $2 <> 1 AND tenant = $1 / ($2 - 1)',
    'DELETE FROM account WHERE (tenant, id) IN (($1, 1), ($2, 2))',
  ]),
  ...withValues(
    [['{1,2}'], ['{3,NULL}'], ['{1,3}'], ['{}'], [null]],
    ['SELECT name FROM account WHERE tenant = ANY ($1)'],
  ),
  ...withValues(shops, [
    'SELECT * FROM shop WHERE country = $1 AND size = $2::int',
    "SELECT * FROM shop WHERE country IN ($1, 'es') AND size > $2",
    "UPDATE shop SET note = country, country = 'es' WHERE country = $1 AND size = $2",
    'UPDATE shop SET note = country, size = size + 2 WHERE country = $1 AND size = $2 RETURNING *',
    'DELETE FROM shop WHERE country = $1 AND size = $2 RETURNING *',
    "UPDATE shop SET note = 'new' WHERE country = $1 AND size = $2 RETURNING *",
  ]),
  ...withValues(sales, [
    'SELECT n FROM sale WHERE day = $1 AND n = $2',
    'SELECT n FROM sale WHERE day = $1::timestamptz AND n IN ($2, 3)',
    'DELETE FROM sale WHERE day = $1 AND n = $2',
  ]),
];
