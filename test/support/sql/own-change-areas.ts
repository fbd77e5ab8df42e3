const rows = (table: string, count: number): string =>
  `CREATE TABLE ${table} (id int PRIMARY KEY, n bigint); INSERT INTO ${table} SELECT g, g FROM generate_series(1, ${count}) g`;

/** Each statement runs alone, and again in a transaction that has changed the table before. */
const alsoInTransaction = (table: string, statements: readonly string[]): string[] =>
  statements.flatMap((statement) => [
    statement,
    `SELECT * FROM ${table}`,
    `BEGIN; UPDATE ${table} SET n = id + 1`,
    statement,
    `SELECT * FROM ${table}`,
    `ROLLBACK`,
  ]);

/** What must not see the changes of a running statement, in the format of sql-areas.ts. */
export const ownChangeAreas: Readonly<Record<string, readonly string[]>> = {
  'a subquery misses the changes of its statement, also beside triggers and ON CONFLICT': [
    rows('running', 5),
    `CREATE TABLE running_log (n bigint)`,
    `CREATE FUNCTION log_sum() RETURNS trigger LANGUAGE plpgsql AS $$
      BEGIN INSERT INTO running_log SELECT sum(n) FROM running; RETURN coalesce(new, old); END $$`,
    ...alsoInTransaction('running', [
      `INSERT INTO running SELECT g, (SELECT count(*) FROM running WHERE id < g) FROM generate_series(4, 8) g
        ON CONFLICT (id) DO UPDATE SET n = excluded.n`,
      `WITH s AS MATERIALIZED (SELECT g, (SELECT count(*) FROM running WHERE id < g) c FROM generate_series(9, 11) g)
        INSERT INTO running SELECT * FROM s ON CONFLICT DO NOTHING RETURNING *`,
    ]),
    `CREATE TRIGGER log_sum BEFORE INSERT OR UPDATE OR DELETE ON running FOR EACH ROW EXECUTE FUNCTION log_sum()`,
    ...alsoInTransaction('running', [
      `UPDATE running r SET n = (SELECT sum(n) FROM running WHERE id <= r.id)`,
      `DELETE FROM running r WHERE id > 7 AND (SELECT count(*) FROM running WHERE id = r.id - 1) > 0`,
    ]),
    `UPDATE running SET n = 1 FROM generate_series(1, 6) g WHERE id = g / 2`,
    `WITH u AS (UPDATE running SET n = 2 WHERE id < 3 RETURNING id) DELETE FROM running WHERE id IN (SELECT id + 1 FROM u)`,
    `SELECT count(*) FROM running_log`,
    `DROP TABLE running, running_log; DROP FUNCTION log_sum`,
  ],
  'the parts of a statement miss each other’s changes': [
    `${rows('part_a', 8)}; ${rows('part_b', 8)}; ANALYZE part_a`,
    `CREATE FUNCTION count_a() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT count(*) FROM part_a); END $$`,
    `CREATE FUNCTION next_b() RETURNS int LANGUAGE sql AS 'UPDATE part_b SET n = n + 1 WHERE id = 1 RETURNING id'`,
    ...alsoInTransaction('part_a', [
      `WITH b AS (UPDATE part_b SET n = -n WHERE id <= 6 RETURNING *) UPDATE part_a SET n = n * 2 WHERE id = ANY (array(SELECT id FROM b))`,
      `WITH b AS (DELETE FROM part_b WHERE id = 8 RETURNING *) SELECT * FROM part_a WHERE id = (SELECT id FROM b)`,
      `SELECT * FROM part_a WHERE id = (SELECT next_b())`,
      `INSERT INTO part_a VALUES (count_a() + 1, count_a()), (count_a() + 1, count_a()) ON CONFLICT DO NOTHING`,
      `INSERT INTO part_a VALUES (count_a() + 1, count_a()), (count_a() + 1, count_a())`,
      `WITH a AS (INSERT INTO part_a SELECT max(id) + 1, 1 FROM part_a ON CONFLICT DO NOTHING RETURNING *)
        DELETE FROM part_a WHERE id IN (SELECT id FROM a)`,
      `WITH a AS (UPDATE part_a SET n = -n WHERE id = 3 RETURNING *) INSERT INTO part_a SELECT * FROM a ON CONFLICT (id) DO UPDATE SET n = 0`,
      `INSERT INTO part_a VALUES (99, 1), (99, 2) ON CONFLICT (id) DO UPDATE SET n = 0 WHERE false`,
      `WITH wanted AS (SELECT max(id) + generate_series(-1, 2) id FROM part_a),
        made AS (INSERT INTO part_a SELECT id, 0 FROM wanted ON CONFLICT DO NOTHING RETURNING id)
        SELECT id, 0 FROM made UNION ALL SELECT id, (SELECT n FROM part_a WHERE id = wanted.id) FROM wanted`,
    ]),
    `WITH b AS (INSERT INTO part_a VALUES (41, 1) ON CONFLICT (id) DO UPDATE SET n = 0 RETURNING *)
      SELECT id, (SELECT n FROM part_a WHERE id = b.id) FROM b`,
    `SELECT * FROM part_b`,
    `DROP TABLE part_a, part_b; DROP FUNCTION count_a, next_b`,
  ],
  'foreign keys are checked at the end of the statement': [
    rows('elder', 4),
    `CREATE TABLE heir (id int PRIMARY KEY, elder int REFERENCES elder, next int REFERENCES heir)`,
    `INSERT INTO heir SELECT g, g % 4 + 1, nullif(g + 1, 2501) FROM generate_series(1, 2500) g`,
    `INSERT INTO heir SELECT g, 1, g + 1 FROM generate_series(3001, 4100) g`,
    `DELETE FROM heir WHERE id IN (SELECT generate_series(1, 2490)) RETURNING id`,
    `WITH e AS (DELETE FROM elder WHERE id < 3 RETURNING *) INSERT INTO elder SELECT * FROM e`,
    `WITH e AS (DELETE FROM elder WHERE id < 3 RETURNING *) INSERT INTO elder SELECT * FROM e WHERE id = 1`,
    `WITH e AS (INSERT INTO elder VALUES (5, 5)) INSERT INTO heir VALUES (1, 5)`,
    `WITH e AS (INSERT INTO elder VALUES (6, 6)) INSERT INTO heir VALUES (2, 7)`,
    `WITH e AS (INSERT INTO elder VALUES (7, 7))
      INSERT INTO heir SELECT g, 7 + (SELECT count(*) FROM elder WHERE id = -g) FROM generate_series(3, 4) g`,
    `WITH e AS (DELETE FROM elder WHERE id > 4 RETURNING id) DELETE FROM heir WHERE elder IN (SELECT id FROM e)`,
    `WITH e AS (DELETE FROM elder RETURNING id) DELETE FROM heir WHERE elder IN (SELECT id FROM e) AND id < 2493`,
    `SELECT * FROM elder LEFT JOIN heir ON elder = elder.id`,
    `DROP TABLE heir, elder`,
  ],
  'a STABLE function misses the changes of its statement': [
    rows('summed', 4),
    `CREATE FUNCTION total() RETURNS bigint STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT sum(n) FROM summed); END $$`,
    `CREATE FUNCTION total_of(int) RETURNS bigint STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN total() + $1; END $$`,
    `SET kluster.batch_size = 2`,
    ...alsoInTransaction('summed', [
      `UPDATE summed SET n = total_of(id) RETURNING id, total_of(id)`,
      `INSERT INTO summed SELECT g, total_of(g) FROM generate_series(3, 6) g ON CONFLICT (id) DO UPDATE SET n = excluded.n`,
      `INSERT INTO summed SELECT (SELECT max(id) FROM summed) + g, total_of(g) FROM generate_series(1, 7) g`,
    ]),
    `RESET kluster.batch_size`,
    `DROP TABLE summed; DROP FUNCTION total, total_of`,
  ],
  'a loop misses the changes that it makes': [
    rows('looped', 120),
    `CREATE FUNCTION up_to(int) RETURNS bigint STABLE LANGUAGE plpgsql AS $$
      BEGIN RETURN (SELECT count(*) FROM looped WHERE id <= $1 AND n > 0); END $$`,
    ...alsoInTransaction('looped', [
      `DO $$ DECLARE r record; BEGIN
        FOR r IN SELECT id, (SELECT sum(n) FROM looped WHERE id <= l.id) s FROM looped l LOOP
          UPDATE looped SET n = r.s WHERE id = r.id; END LOOP; END $$`,
      `DO $$ DECLARE r record; BEGIN
        FOR r IN SELECT id, up_to(id) s FROM looped LOOP UPDATE looped SET n = -r.s WHERE id = r.id; END LOOP; END $$`,
    ]),
    `DO $$ DECLARE r record; BEGIN
      FOR r IN SELECT id, (SELECT sum(n) FROM looped WHERE id <= l.id) s FROM looped l WHERE id < 70 LOOP
        UPDATE looped SET n = r.s WHERE id = r.id; IF r.id % 30 = 0 THEN COMMIT; END IF; END LOOP; END $$`,
    `SELECT * FROM looped`,
    `BEGIN; DECLARE held NO SCROLL CURSOR WITH HOLD FOR
      SELECT id, (SELECT sum(n) FROM looped WHERE id <= l.id) FROM looped l WHERE id < 9 ORDER BY id`,
    `FETCH 2 FROM held`,
    `SAVEPOINT a; DELETE FROM looped; FETCH 2 FROM held`,
    `ROLLBACK TO a; UPDATE looped SET n = 0; COMMIT`,
    `FETCH ALL FROM held`,
    `BEGIN; UPDATE looped SET n = id; DECLARE back CURSOR WITH HOLD FOR
      SELECT id, (SELECT sum(n) FROM looped WHERE id <= l.id) FROM looped l WHERE id < 9 ORDER BY id`,
    `FETCH 2 FROM back`,
    `DELETE FROM looped; FETCH 2 FROM back`,
    `COMMIT; FETCH BACKWARD 2 FROM back`,
    `FETCH ALL FROM back`,
    `CLOSE ALL; DROP TABLE looped; DROP FUNCTION up_to`,
  ],
  'FOR UPDATE skips the rows that its transaction has changed since': [
    rows('skipped', 150),
    `CREATE FUNCTION mark(int) RETURNS int LANGUAGE sql AS 'UPDATE skipped SET n = n + 1 WHERE id = $1 + 1 RETURNING id'`,
    ...alsoInTransaction('skipped', [
      `DO $$ DECLARE r record; BEGIN FOR r IN SELECT id FROM skipped ORDER BY id FOR UPDATE LOOP
        UPDATE skipped SET n = n + 1000 WHERE id = r.id + 1; END LOOP; END $$`,
      `SELECT mark(id) FROM (SELECT id FROM skipped WHERE id < 9 ORDER BY id FOR UPDATE) s`,
      `WITH u AS (UPDATE skipped SET n = -n WHERE id = 2 RETURNING id)
        SELECT id FROM skipped WHERE id < 4 AND (SELECT count(*) FROM u) > 0 FOR UPDATE`,
    ]),
    `BEGIN; DECLARE locking CURSOR FOR SELECT * FROM skipped ORDER BY id FOR UPDATE; FETCH locking`,
    `DELETE FROM skipped WHERE id = 2; UPDATE skipped SET n = 0 WHERE id > 120; INSERT INTO skipped VALUES (200, 0)`,
    `FETCH ALL FROM locking`,
    `COMMIT; DROP TABLE skipped; DROP FUNCTION mark`,
  ],
  'the actions of foreign keys run at the end of the statement': [
    rows('stem', 6),
    `CREATE TABLE leaf (id int PRIMARY KEY, stem int REFERENCES stem ON DELETE CASCADE); INSERT INTO leaf SELECT id, id FROM stem;
      CREATE TABLE thorn (stem int REFERENCES stem); INSERT INTO thorn VALUES (4)`,
    `CREATE FUNCTION leaves() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT count(*) FROM leaf); END $$`,
    `DELETE FROM stem WHERE id < 3 RETURNING leaves()`,
    `WITH s AS (DELETE FROM stem WHERE id = 3 RETURNING id) INSERT INTO leaf SELECT id, 6 FROM s ON CONFLICT DO NOTHING`,
    `WITH s AS (DELETE FROM stem WHERE id = 4 RETURNING id) DELETE FROM thorn WHERE stem IN (SELECT id FROM s)`,
    `SELECT * FROM leaf`,
    `DROP TABLE thorn, leaf, stem; DROP FUNCTION leaves`,
  ],
  'a query misses the changes of its volatile functions': [
    rows('bumped', 4),
    `CREATE TABLE bumped_part (id int PRIMARY KEY, whole int REFERENCES bumped ON DELETE CASCADE);
      INSERT INTO bumped_part SELECT id, id FROM bumped`,
    `CREATE FUNCTION bump(int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN UPDATE bumped SET n = n + 10 WHERE id = $1; RETURN $1; END $$`,
    `CREATE FUNCTION sum_now() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT sum(n) FROM bumped); END $$`,
    `CREATE FUNCTION parts() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT count(*) FROM bumped_part); END $$`,
    `CREATE FUNCTION remove(int) RETURNS int LANGUAGE sql AS 'DELETE FROM bumped WHERE id = $1 RETURNING id'`,
    `SELECT bump(id), (SELECT sum(n) FROM bumped WHERE id <= b.id) FROM bumped b`,
    `UPDATE bumped b SET n = sum_now() + (SELECT sum(n) FROM bumped WHERE id <= b.id)`,
    `SELECT * FROM bumped`,
    `BEGIN; UPDATE bumped_part SET whole = id; SAVEPOINT a; SELECT bump(1), 1 / (id - 1) FROM bumped`,
    `ROLLBACK TO a`,
    `SELECT bump(id), (SELECT sum(n) FROM bumped WHERE id <= b.id) FROM bumped b`,
    `INSERT INTO bumped SELECT id + 10, parts() + (SELECT count(*) FROM bumped WHERE id > b.id) FROM bumped b RETURNING *`,
    `ROLLBACK`,
    `SELECT remove(id), (SELECT count(*) FROM bumped_part WHERE whole <= b.id) FROM bumped b`,
    `DROP TABLE bumped_part, bumped; DROP FUNCTION bump, sum_now, parts, remove`,
  ],
  'a statement fails for a row that its own function or trigger has changed': [
    rows('touched', 3),
    `CREATE FUNCTION touch(int) RETURNS int LANGUAGE plpgsql AS $$
      BEGIN IF pg_trigger_depth() < 2 THEN UPDATE touched SET n = n + 100 WHERE id = $1; END IF; RETURN 1; END $$`,
    `UPDATE touched SET n = touch(id)`,
    `UPDATE touched SET n = n + touch(id + 1)`,
    `DELETE FROM touched WHERE touch(id + 1) = 1`,
    `UPDATE touched SET n = n + touch(3) WHERE id < 3`,
    `SELECT * FROM touched`,
    `CREATE FUNCTION touch_first() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM touch(1); RETURN new; END $$`,
    `CREATE TRIGGER first BEFORE UPDATE ON touched FOR EACH ROW WHEN (old.id = 1 AND pg_trigger_depth() = 0)
      EXECUTE FUNCTION touch_first()`,
    `UPDATE touched SET n = 0`,
    `CREATE FUNCTION add_row() RETURNS trigger LANGUAGE plpgsql AS $$
      BEGIN INSERT INTO touched SELECT max(id) + 1, 7 FROM touched; RETURN NULL; END $$`,
    `CREATE TRIGGER add_row BEFORE DELETE ON touched EXECUTE FUNCTION add_row()`,
    `DELETE FROM touched WHERE id > 2`,
    `SELECT * FROM touched`,
    `DROP TABLE touched; DROP FUNCTION touch, touch_first, add_row`,
  ],
};
