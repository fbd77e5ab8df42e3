const columns = (count: number, text: (name: string, at: number) => string): string =>
  Array.from({ length: count }, (_, at) => text(`c${String(at)}`, at)).join(', ');

/** A unique index on `key` of a table (id, v, n), with two values that it finds equal, and a third one. */
function uniqueOn(
  type: string,
  key: string,
  [one, equal, other]: readonly [string, string, string],
): string[] {
  const target = `ON CONFLICT ${key.replace(' NULLS NOT DISTINCT', '')}`;
  return [
    `CREATE TABLE u (id int PRIMARY KEY, v ${type}, n int NOT NULL DEFAULT 0)`,
    `INSERT INTO u VALUES (1, ${one}), (2, ${one})`,
    `CREATE UNIQUE INDEX u_key ON u ${key}`,
    `DELETE FROM u WHERE id = 2`,
    `CREATE UNIQUE INDEX u_key ON u ${key}`,
    `INSERT INTO u VALUES (2, ${equal})`,
    `INSERT INTO u VALUES (2, ${other}), (3, ${equal})`,
    `INSERT INTO u VALUES (2, ${equal}), (3, ${other}) ON CONFLICT DO NOTHING`,
    `INSERT INTO u VALUES (1, ${equal}), (4, ${other}) ${target} DO NOTHING`,
    `UPDATE u SET v = ${equal} WHERE id = 3`,
    `INSERT INTO u VALUES (5, ${equal}) ${target} DO UPDATE SET v = excluded.v, n = u.n + 1 RETURNING *`,
    `DELETE FROM u WHERE id = 1`,
    `INSERT INTO u VALUES (6, ${one}), (7, ${equal}) ${target} DO UPDATE SET n = 9`,
    `INSERT INTO u VALUES (6, ${one}), (7, ${other}) ${target} DO UPDATE SET n = 9`,
    `SELECT * FROM u`,
    `DROP TABLE u`,
  ];
}

const long = "repeat('é', 900)";

/** Unique keys that MySQL cannot have on the columns themselves, in the format of sql-areas.ts. */
export const uniqueKeyAreas: Readonly<Record<string, readonly string[]>> = {
  'unique keys of all types': [
    ...uniqueOn('jsonb', '(v)', [`'{"a": 1.0}'`, `'{"a": 1}'`, `'{"a": 2}'`]),
    ...uniqueOn('citext', '(v)', [`'Ab'`, `'aB'`, `'abc'`]),
    ...uniqueOn('interval', '(v)', [`'1 day'`, `'24 hours'`, `'1 mon'`]),
    ...uniqueOn('numrange', '(v)', [`'[1.0,2)'`, `'[1,2.00)'`, `'[1,2]'`]),
    ...uniqueOn('float8[]', '(v)', [`'{0,NULL}'`, `'{-0,NULL}'`, `'{0}'`]),
    ...uniqueOn('varchar(1000)', '(v)', [long, long, `${long} || 'x'`]),
    ...uniqueOn('text COLLATE blind', '(v)', [`'Ab'`, `'aB'`, `'abc'`]),
  ],
  'keys that do not fit into an index of MySQL': [
    `CREATE TABLE login (account int, secret text UNIQUE, UNIQUE (account, secret))`,
    `INSERT INTO login VALUES (1, 'a'), (2, 'a')`,
    `ALTER TABLE login DROP CONSTRAINT login_secret_key`,
    `INSERT INTO login VALUES (1, 'a'), (2, 'a'), (1, 'b'), (2, 'a')`,
    `CREATE TABLE mark (a text, b text, c text, d text, UNIQUE (a, b, c), UNIQUE (a), UNIQUE (a, d))`,
    `INSERT INTO mark VALUES ('a', 'b', 'c', 'd')`,
    `ALTER TABLE mark DROP CONSTRAINT mark_a_b_c_key`,
    `ALTER TABLE mark ADD UNIQUE (a, b, c, d), DROP CONSTRAINT mark_a_key`,
    `INSERT INTO mark VALUES ('a', 'x', 'x', 'd')`,
    `CREATE TABLE lane (name text PRIMARY KEY); CREATE TABLE car (id int PRIMARY KEY, lane text REFERENCES lane, plate text)`,
    `CREATE UNIQUE INDEX ON car (lane, plate)`,
    `INSERT INTO lane VALUES ('a'); INSERT INTO car VALUES (1, 'a', 'b')`,
    `INSERT INTO car VALUES (2, 'a', 'b')`,
    `CREATE TABLE addr (${columns(5, (name) => `${name} varchar(255)`)}, PRIMARY KEY (c0, c1, c2, c3))`,
    `CREATE INDEX ON addr (c4, c3, c2, c1, c0); CREATE INDEX ON addr (c4)`,
    `INSERT INTO addr SELECT ${columns(5, () => "repeat('😀', 254) || i % 3")} FROM generate_series(1, 3) i`,
    `INSERT INTO addr SELECT 'a', 'b', 'c', i % 2999 FROM generate_series(1, 3000) i`,
    `ALTER TABLE addr ALTER c4 TYPE varchar(900), ALTER c0 TYPE text`,
    `UPDATE addr SET c4 = 'x' WHERE c0 LIKE '%1'`,
    `ALTER TABLE addr DROP CONSTRAINT addr_pkey, ADD PRIMARY KEY (c4)`,
    `SELECT * FROM addr`,
    `CREATE TABLE wide (${columns(20, (name) => `${name} int DEFAULT 1`)}, PRIMARY KEY (${columns(18, (name) => name)}))`,
    `CREATE INDEX ON wide (${columns(20, (name) => name)})`,
    `INSERT INTO wide (c17) VALUES (1), (2)`,
    `INSERT INTO wide (c19) VALUES (2)`,
    `CREATE TABLE many (${columns(24, (name) => `${name} text UNIQUE`)})`,
    `INSERT INTO many (c23) VALUES ('a'), ('a')`,
    `DROP TABLE login, mark, car, lane, addr, wide, many`,
  ],
  'deferrable keys of all kinds': [
    `CREATE TABLE d (id int PRIMARY KEY, v numeric UNIQUE DEFERRABLE, w citext, x int, t text)`,
    `INSERT INTO d VALUES (1, 1, 'a'), (2, 2, 'A')`,
    `ALTER TABLE d ADD UNIQUE NULLS NOT DISTINCT (x) DEFERRABLE`,
    `UPDATE d SET v = v + 1, w = w || id::text, x = nullif(id, 1), t = ${long} || id`,
    `ALTER TABLE d ADD UNIQUE NULLS NOT DISTINCT (x, w) DEFERRABLE INITIALLY DEFERRED, ADD UNIQUE (t, w) DEFERRABLE`,
    `INSERT INTO d VALUES (3, 2.00)`,
    `BEGIN; INSERT INTO d VALUES (3, 7, 'A1'); UPDATE d SET x = 1 WHERE id = 1; COMMIT`,
    `BEGIN; INSERT INTO d VALUES (4, 8, 'a1')`,
    `COMMIT`,
    `INSERT INTO d VALUES (4, 8, 'A2', 9, ${long} || 2)`,
    `ALTER TABLE d ALTER v TYPE numeric USING 1`,
    `INSERT INTO d VALUES (4, 2) ON CONFLICT (v) DO NOTHING`,
    `SELECT * FROM d`,
    `DROP TABLE d`,
    `CREATE TABLE d (v text COLLATE blind PRIMARY KEY)`,
    `BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO d VALUES ('a'), ('A')`,
    `ROLLBACK; DROP TABLE d`,
  ],
};

/** More of them, for the long tests. */
export const rarerKeyAreas: Readonly<Record<string, readonly string[]>> = {
  'unique indexes with expressions, conditions and own classes': [
    ...uniqueOn('text', '(upper(v))', [`'Ab'`, `'aB'`, `'abc'`]),
    ...uniqueOn('text', '(lower(v)) NULLS NOT DISTINCT', ['NULL', 'NULL', `''`]),
    ...uniqueOn('int', '(v) NULLS NOT DISTINCT', ['NULL', 'NULL', '0']),
    ...uniqueOn('int', '((true)) WHERE v > 0', ['1', '2', '0']),
    ...uniqueOn('int', '(v, v)', ['1', '1', '2']),
    ...uniqueOn('text', `(v COLLATE blind) WHERE v ~ '^.b'`, [`'Ab'`, `'ab'`, `'aB'`]),
    `CREATE FUNCTION by_size(int, int) RETURNS int IMMUTABLE STRICT LANGUAGE sql AS 'SELECT btint4cmp(abs($1), abs($2))';
     CREATE FUNCTION smaller(int, int) RETURNS bool IMMUTABLE STRICT LANGUAGE sql AS 'SELECT abs($1) < abs($2)';
     CREATE FUNCTION as_large(int, int) RETURNS bool IMMUTABLE STRICT LANGUAGE sql AS 'SELECT abs($1) = abs($2)';
     CREATE OPERATOR <<< (LEFTARG = int, RIGHTARG = int, FUNCTION = smaller);
     CREATE OPERATOR === (LEFTARG = int, RIGHTARG = int, FUNCTION = as_large, COMMUTATOR = ===);
     CREATE OPERATOR CLASS size_ops FOR TYPE int USING btree AS OPERATOR 1 <<<, OPERATOR 3 ===, FUNCTION 1 by_size(int, int)`,
    ...uniqueOn('int', '(v size_ops)', ['1', '-1', '2']),
    `CREATE TYPE phase AS ENUM ('new', 'running', 'done'); CREATE TABLE run (id int PRIMARY KEY, k int, phase phase)`,
    `CREATE UNIQUE INDEX ON run (k) WHERE phase <= 'running'`,
    `INSERT INTO run VALUES (1, 1, 'done'), (2, 1, 'new')`,
    `INSERT INTO run VALUES (3, 1, 'running')`,
    `UPDATE run SET phase = 'new' WHERE id = 1`,
    `DROP TABLE run`,
  ],
  'keys whose digests get another meaning, or that are built while others write': [
    `CREATE TYPE spot AS (x numeric, y int, z int); CREATE TABLE s (id int PRIMARY KEY, v spot UNIQUE, w text)`,
    `INSERT INTO s VALUES (1, (1, 1, NULL), 'a'), (2, (2, 1, 2), 'a')`,
    `ALTER TYPE spot DROP ATTRIBUTE y`,
    `INSERT INTO s VALUES (3, '(1,)')`,
    `INSERT INTO s VALUES (3, (2.0, 2)) ON CONFLICT (v) DO UPDATE SET id = 4 RETURNING *`,
    `REINDEX TABLE s`,
    `INSERT INTO s VALUES (3, (2, 2))`,
    `CREATE UNIQUE INDEX CONCURRENTLY s_w ON s (w COLLATE blind)`,
    `DROP INDEX IF EXISTS s_w`,
    `INSERT INTO s SELECT i, (i, i)::spot, i FROM generate_series(10, 1200) AS i`,
    `CREATE UNIQUE INDEX CONCURRENTLY s_w ON s (w)`,
    `DROP INDEX IF EXISTS s_w`,
    `DELETE FROM s WHERE id = 1`,
    `CREATE UNIQUE INDEX s_w ON s (w)`,
    `ALTER TABLE s ADD UNIQUE USING INDEX s_w`,
    `UPDATE s SET w = CASE id WHEN 900 THEN 'a' ELSE w || 'x' END WHERE id > 4`,
    `DROP TABLE s`,
  ],
  'such keys of partitioned tables': [
    `CREATE TABLE p (k int, v jsonb, w text COLLATE blind, PRIMARY KEY (k, v)) PARTITION BY LIST (k)`,
    `CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1)`,
    `CREATE TABLE p2 (w text COLLATE blind, v jsonb, k int, PRIMARY KEY (k, v))`,
    `ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2)`,
    `INSERT INTO p VALUES (1, '1', 'a'), (2, '1', 'a'), (2, '2', 'a')`,
    `INSERT INTO p VALUES (2, '1.0', 'b')`,
    `CREATE UNIQUE INDEX ON p (k, w)`,
    `INSERT INTO p VALUES (2, '2.0', 'b') ON CONFLICT (k, v) DO UPDATE SET w = excluded.w`,
    `CREATE UNIQUE INDEX ON p (k, w)`,
    `UPDATE p SET k = 2, v = '3' WHERE k = 1`,
    `CREATE TABLE p3 (LIKE p); INSERT INTO p3 VALUES (3, '1', 'a'), (3, '2', 'a')`,
    `ALTER TABLE p ATTACH PARTITION p3 FOR VALUES IN (3)`,
    `SELECT * FROM p`,
    `DROP TABLE p, p3`,
  ],
};
