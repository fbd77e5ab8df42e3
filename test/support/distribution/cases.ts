/** A table with all that can belong to one or depend on it. It is created in the first schema of the search path. */
export const richTable = `
  CREATE TABLE kind (id int PRIMARY KEY);
  CREATE TABLE log (what text);
  CREATE TABLE item (gone int, id int GENERATED ALWAYS AS IDENTITY, number serial, code text NOT NULL DEFAULT 'x',
    kind int REFERENCES kind ON DELETE CASCADE, up int, price numeric(8,2) CHECK (price > 0), tags jsonb,
    twice numeric GENERATED ALWAYS AS (price * 2) STORED, CONSTRAINT the_key PRIMARY KEY (id),
    CONSTRAINT upwards FOREIGN KEY (up) REFERENCES item ON DELETE SET NULL, UNIQUE (code, id), UNIQUE (number, id) DEFERRABLE);
  CREATE TABLE line (item int REFERENCES item ON DELETE CASCADE, n int);
  CREATE TABLE remark (code text, item int, FOREIGN KEY (code, item) REFERENCES item (code, id) ON DELETE CASCADE);
  CREATE INDEX by_code ON item (upper(code)); CREATE INDEX by_tags ON item USING gin (tags);
  ALTER TABLE item DROP gone, CLUSTER ON the_key;
  INSERT INTO kind VALUES (1), (2);
  INSERT INTO item (code, kind, price, tags)
    SELECT CASE i WHEN 7 THEN repeat('long', 400) ELSE 'c' || i END, i % 2 + 1, i, jsonb_build_object('n', i % 10)
      FROM generate_series(1, 2100) i;
  UPDATE item SET up = id - 1 WHERE id BETWEEN 2 AND 9;
  INSERT INTO line SELECT id, id FROM item WHERE id < 20; INSERT INTO remark SELECT code, id FROM item WHERE id < 20;
  ALTER TABLE item ADD note text DEFAULT 'layer', ADD CONSTRAINT cheap CHECK (price < 2000) NOT VALID;
  CREATE FUNCTION remember() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log VALUES (TG_OP || TG_LEVEL); RETURN NULL; END';
  CREATE FUNCTION total() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log SELECT count(*) FROM added; RETURN NULL; END';
  CREATE TRIGGER audit AFTER INSERT OR DELETE ON item FOR EACH ROW EXECUTE FUNCTION remember();
  CREATE TRIGGER total AFTER INSERT ON item REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION total();
  CREATE VIEW dear AS SELECT id, code FROM item WHERE price > 1990;
  CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM item;
  CREATE FUNCTION price_of(one item) RETURNS numeric RETURN (SELECT price FROM item WHERE id = one.id);
  CREATE STATISTICS both_kinds ON kind, up FROM item;
  COMMENT ON TABLE item IS 'things'; COMMENT ON INDEX by_code IS 'upper';
  GRANT SELECT ON item TO reader; ALTER TABLE item ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON item USING (id < 4)`;

/** Each has the same result with that table as with one of PostgreSQL. */
export const usesOfRichTable: readonly string[] = [
  "SELECT md5(string_agg(item::text, ',' ORDER BY id)) FROM item",
  'TABLE log',
  'EXECUTE lookup (7)',
  "SELECT id FROM item WHERE upper(code) = 'C12'",
  `SELECT count(*) FROM item WHERE tags @> '{"n": 3}'`,
  'SELECT count(*) FROM item WHERE price >= 2000',
  'SELECT count(*), min(id) FROM dear',
  'SELECT price_of(item) FROM item WHERE id = 5',
  'SET LOCAL ROLE reader; SELECT id FROM item ORDER BY id',
  "SELECT obj_description('item'::regclass), obj_description('by_code'::regclass)",
  "SELECT conname FROM pg_constraint WHERE conrelid = 'item'::regclass AND conparentid = 0 ORDER BY 1",
  'ALTER TABLE item VALIDATE CONSTRAINT cheap',
  'INSERT INTO item (price, up) VALUES (1, 1), (2, 2) RETURNING id, number, code, twice, note',
  'INSERT INTO item (id, price) OVERRIDING SYSTEM VALUE VALUES (1, 1)',
  'INSERT INTO item (price) VALUES (0)',
  'INSERT INTO item (price, kind) VALUES (1, 3)',
  'INSERT INTO item (price, up) VALUES (1, 9999)',
  'INSERT INTO line VALUES (9999)',
  'UPDATE dear SET code = code || id WHERE id = 1995 RETURNING code',
  'DELETE FROM item WHERE id IN (3, 7)',
  'DELETE FROM kind WHERE id = 2 AND false',
  'SELECT (SELECT count(*) FROM line), (SELECT count(*) FROM remark), array_agg(up ORDER BY id) FROM item WHERE id < 10',
  'SELECT what, count(*) FROM log GROUP BY 1 ORDER BY 1',
  'REFRESH MATERIALIZED VIEW counted; TABLE counted',
];

const by = (key: string): string => `ALTER TABLE t SET (distribute_by = ${key})`;
const distributed = 'CREATE TABLE t (a int, b int) WITH (distribute_by = a, partitions = 2)';
const detached = `${distributed}; ALTER TABLE t DETACH PARTITION t_p1`;

/** Statements, and a part of the error of the last one. */
export const refusedDistributions: readonly (readonly [string, string])[] = [
  ['CREATE TABLE t (a int) WITH (distribute_by = b)', 'has no column "b"'],
  ['CREATE TABLE t (a json) WITH (distribute_by = a)', 'json has no hash function'],
  ['CREATE TABLE t (a int PRIMARY KEY, b int) PARTITION BY HASH (b)', 'Add the column to the constraint'],
  ['CREATE TABLE t (a int) WITH (distribute_by = a, partitions = 0)', 'from 1 to 1024'],
  ["CREATE TABLE t (a int) WITH (distribute_by = 'a, a')", 'different columns'],
  ['CREATE TABLE t (a int) WITH (distribute_by)', 'must name a column'],
  ['CREATE TABLE t (a int) WITH (distribute_by = a, shard = 1)', 'both shard and distribute_by'],
  ['CREATE TABLE t (a int) PARTITION BY LIST (a) WITH (partitions = 2)', 'no key to hash'],
  ['CREATE TABLE t (a int) PARTITION BY HASH (a) WITH (distribute_by = a)', 'both PARTITION BY'],
  ['CREATE TEMP TABLE t (a int) WITH (distribute_by = a)', 'stay on this compute node'],
  [
    "CREATE TYPE e AS ENUM ('a'); CREATE TABLE t (a e[]) PARTITION BY HASH (a)",
    'differ between compute nodes',
  ],
  [`CREATE TYPE e AS ENUM ('a'); CREATE TABLE t (a e); ${by('a')}`, 'differ between compute nodes'],
  [`CREATE TABLE t (a int, b int GENERATED ALWAYS AS (a) STORED); ${by('b')}`, 'generated column'],
  [`CREATE TABLE t (a int); CREATE TABLE u () INHERITS (t); ${by('a')}`, 'inheritance'],
  [`CREATE TABLE t (a int); ${by('a')}, ADD b int`, 'statement of its own'],
  [`CREATE TABLE t (a int) PARTITION BY HASH (a); ${by('a')}`, 'repartition_tables'],
  ['CREATE TABLE t (a int); ALTER TABLE t RESET (distribute_by)', 'cannot reset'],
  [`${distributed}; ALTER TABLE t RESET (partitions)`, 'cannot reset the number'],
  [`${distributed}; ${by('c')}`, 'has no column "c"'],
  [`${distributed}; ALTER TABLE t SET (shard = all)`, 'needs a primary key'],
  [`${distributed}; CREATE INDEX own ON t_p1 (b); ${by('b')}`, 'index own belongs to its partition "t_p1"'],
  [`${distributed}; CREATE VIEW v AS TABLE t_p0; ALTER TABLE t RESET (distribute_by)`, 'view v belongs to'],
  [
    `${detached}; ALTER TABLE t ATTACH PARTITION t_p1 FOR VALUES WITH (MODULUS 2, REMAINDER 1); ${by('b')}`,
    'you have added its partition',
  ],
  [
    `${distributed}; ALTER TABLE t_p0 ADD CHECK (b > 0); ALTER TABLE t ALTER a TYPE text`,
    'would get other rows',
  ],
  [`${detached}; ALTER TABLE t ALTER a TYPE text`, 'was detached'],
  [`${distributed}; ALTER TABLE t ALTER a TYPE json USING to_json(a)`, 'json has no hash function'],
  [
    `CREATE TYPE e AS ENUM ('a'); ${distributed}; ALTER TABLE t ALTER a TYPE e USING 'a'`,
    'differ between compute nodes',
  ],
  ['CREATE TABLE t (a int); ALTER TABLE t SET (partitions = 2)', 'names no key'],
  ['CREATE TABLE t (a int); ALTER TABLE t SET (shard = all)', 'needs a primary key'],
];
