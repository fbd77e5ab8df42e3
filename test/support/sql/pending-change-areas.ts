/** Who sees the changes of a running statement, in the format of sql-areas.ts. */
export const pendingChangeAreas: Readonly<Record<string, readonly string[]>> = {
  'the parts of a statement change rows in their order': [
    `CREATE TABLE retried (id int PRIMARY KEY, state text); INSERT INTO retried VALUES (1, 'busy'), (2, 'busy')`,
    `WITH taken AS (DELETE FROM retried WHERE id IN (SELECT unnest('{1}'::int[])) RETURNING id)
      INSERT INTO retried SELECT id, 'again' FROM taken ON CONFLICT DO NOTHING`,
    `SELECT * FROM retried`,
    `WITH taken AS (DELETE FROM retried WHERE id IN (SELECT unnest('{2}'::int[])) RETURNING id)
      INSERT INTO retried SELECT id, 'third' FROM taken ON CONFLICT (id) DO UPDATE SET state = 'updated'`,
    `SELECT * FROM retried`,
    `WITH made AS (INSERT INTO retried VALUES (3, 'first') RETURNING id)
      INSERT INTO retried SELECT id, 'second' FROM made ON CONFLICT DO NOTHING`,
    `WITH w AS (UPDATE retried SET state = 'old') INSERT INTO retried VALUES (9, 'new') ON CONFLICT DO NOTHING`,
    `CREATE TABLE attempt (id int PRIMARY KEY, job int REFERENCES retried); INSERT INTO attempt VALUES (1, 1)`,
    `WITH made AS (INSERT INTO retried VALUES (4, 'new') RETURNING id) UPDATE attempt SET job = (SELECT id FROM made)`,
    `SELECT * FROM retried LEFT JOIN attempt ON job = retried.id`,
    `DROP TABLE attempt, retried`,
  ],
  'the change of a function is not overwritten': [
    `CREATE TABLE wallet (id int PRIMARY KEY, n int); INSERT INTO wallet VALUES (1, 1), (2, 2)`,
    `CREATE FUNCTION reward(i int) RETURNS int LANGUAGE plpgsql AS $$
      BEGIN UPDATE wallet SET n = n + 100 WHERE id = i; RETURN 1; END $$`,
    `WITH u AS (UPDATE wallet SET n = n + 1 WHERE id IN (SELECT unnest('{1,2}'::int[])) RETURNING id) SELECT sum(reward(id)) FROM u`,
    `SELECT * FROM wallet`,
    `WITH i AS (INSERT INTO wallet VALUES (3, 3), (4, 4) RETURNING id) SELECT sum(reward(id)) FROM i`,
    `SELECT * FROM wallet`,
    `DROP TABLE wallet; DROP FUNCTION reward`,
  ],
  'volatile functions and triggers see the earlier rows of their statement': [
    `CREATE TABLE bill (id int PRIMARY KEY, no int)`,
    `CREATE FUNCTION next_no() RETURNS int LANGUAGE plpgsql AS $$
      BEGIN RETURN (SELECT coalesce(max(no), 0) + 1 FROM bill); END $$`,
    `CREATE FUNCTION bills() RETURNS bigint STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT count(*) FROM bill); END $$`,
    `ALTER TABLE bill ALTER no SET DEFAULT next_no()`,
    `INSERT INTO bill (id) VALUES (1), (2), (3)`,
    `INSERT INTO bill (id) SELECT generate_series(3, 6) ON CONFLICT DO NOTHING`,
    `COPY bill (id) FROM PROGRAM 'seq 7 9'`,
    `INSERT INTO bill SELECT g, bills() FROM generate_series(10, 12) g`,
    `SELECT * FROM bill`,
    `CREATE TABLE bill_copy (id int, no int)`,
    `CREATE FUNCTION look_up_no() RETURNS trigger LANGUAGE plpgsql AS $$
      BEGIN new.no := (SELECT no FROM bill WHERE id = new.id); RETURN new; END $$`,
    `CREATE TRIGGER look_up_no BEFORE INSERT ON bill_copy FOR EACH ROW EXECUTE FUNCTION look_up_no()`,
    `WITH i AS (INSERT INTO bill VALUES (20, 7), (21, 8) RETURNING id) INSERT INTO bill_copy SELECT id FROM i`,
    `SELECT * FROM bill_copy`,
    `DROP TABLE bill, bill_copy; DROP FUNCTION next_no, bills, look_up_no`,
  ],
  'a function that catches errors neither loses the rows of its caller nor hides their error': [
    `CREATE TABLE caught (id int PRIMARY KEY, no int)`,
    `CREATE FUNCTION count_and_fail() RETURNS int LANGUAGE plpgsql AS $$ DECLARE n int;
      BEGIN n := (SELECT count(*) FROM caught); INSERT INTO caught VALUES (-1); RAISE 'undone';
      EXCEPTION WHEN OTHERS THEN RETURN n; END $$`,
    `INSERT INTO caught SELECT g, count_and_fail() FROM generate_series(1, 4) g`,
    `INSERT INTO caught SELECT g, count_and_fail() FROM unnest('{5,1,6,7}'::int[]) g`,
    `BEGIN; SAVEPOINT a; INSERT INTO caught SELECT g, count_and_fail() FROM generate_series(8, 10) g; ROLLBACK TO a`,
    `INSERT INTO caught SELECT g, count_and_fail() FROM generate_series(11, 13) g; COMMIT`,
    `SELECT * FROM caught`,
    `DROP TABLE caught; DROP FUNCTION count_and_fail`,
  ],
  'xmax tells inserted rows from updated ones': [
    `CREATE TABLE pref (id int PRIMARY KEY, v int)`,
    `INSERT INTO pref VALUES (1, 1) RETURNING id, xmax = 0`,
    `INSERT INTO pref VALUES (1, 1), (2, 1), (3, 1) ON CONFLICT (id) DO UPDATE SET v = 2 RETURNING *, xmax = 0`,
    `INSERT INTO pref VALUES (3, 1), (4, 1) ON CONFLICT DO NOTHING RETURNING id, xmax::text`,
    `DROP TABLE pref`,
  ],
  'rows with large values can be sorted': [
    `CREATE TABLE long_arrays (id int PRIMARY KEY, n int, a int[])`,
    `INSERT INTO long_arrays SELECT g, 5 - g, array(SELECT generate_series(1, 200000)) FROM generate_series(1, 3) g`,
    `--sorted SELECT id, cardinality(a) FROM long_arrays ORDER BY n`,
    `--sorted SELECT id, cardinality(a) FROM long_arrays ORDER BY n LIMIT 2 FOR UPDATE`,
    `CREATE TABLE long_keys AS SELECT g, repeat('x', 300000) || g % 3 AS t, convert_to(repeat('y', 300000) || g % 2, 'UTF8') AS b
      FROM generate_series(1, 9) g`,
    `SELECT md5(t), count(*) FROM long_keys GROUP BY t`,
    `SELECT md5(b), count(*) FROM long_keys GROUP BY b`,
    `--sorted SELECT g FROM long_keys ORDER BY b, t COLLATE "C", g LIMIT 5`,
    `DROP TABLE long_arrays, long_keys`,
  ],
};
