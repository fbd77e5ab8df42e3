/** Constraint triggers that are DEFERRABLE, in the format of sql-areas.ts. */
export const deferredTriggerAreas: Readonly<Record<string, readonly string[]>> = {
  'deferred triggers check a rule over several rows at the commit': [
    `CREATE TABLE entry (id int PRIMARY KEY, booking int, amount int)`,
    `CREATE FUNCTION balanced() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      IF (SELECT sum(amount) FROM entry WHERE booking = coalesce(NEW.booking, OLD.booking)) <> 0 THEN
        RAISE 'not balanced'; END IF; RETURN NULL; END $$`,
    `CREATE CONSTRAINT TRIGGER balanced AFTER INSERT OR UPDATE OR DELETE ON entry INITIALLY DEFERRED
      FOR EACH ROW EXECUTE FUNCTION balanced()`,
    `INSERT INTO entry VALUES (1, 1, 5)`,
    `BEGIN; INSERT INTO entry VALUES (1, 1, 5); INSERT INTO entry VALUES (2, 1, -5); COMMIT`,
    `BEGIN; UPDATE entry SET amount = 6 WHERE id = 1`,
    `COMMIT`,
    `BEGIN; DELETE FROM entry WHERE id = 1`,
    `SET CONSTRAINTS balanced IMMEDIATE`,
    `ROLLBACK`,
    `BEGIN; SET CONSTRAINTS ALL IMMEDIATE; DELETE FROM entry WHERE id = 1`,
    `ROLLBACK`,
    `BEGIN; SAVEPOINT a; INSERT INTO entry VALUES (3, 2, 1); ROLLBACK TO a; COMMIT`,
    `BEGIN; INSERT INTO entry VALUES (3, 2, 1); SAVEPOINT a; INSERT INTO entry VALUES (4, 2, -1);
      SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK TO a`,
    `COMMIT`,
    `INSERT INTO entry VALUES (1, 1, 7) ON CONFLICT (id) DO UPDATE SET amount = EXCLUDED.amount`,
    `COPY entry FROM PROGRAM 'echo 8,3,1' (FORMAT csv)`,
    `BEGIN; INSERT INTO entry VALUES (3, 2, 0); ALTER TABLE entry ALTER amount TYPE text`,
    `ROLLBACK`,
    `SELECT * FROM entry`,
    `DROP TABLE entry; DROP FUNCTION balanced`,
  ],
  'deferred triggers get the rows of their statement, and can write': [
    `CREATE TABLE seen (n serial, what text) WITH (shard = 1); CREATE TABLE watched (id int, body text) WITH (shard = 2)`,
    `CREATE TEMP TABLE passing (body text); INSERT INTO passing SELECT string_agg(md5(n::text), '') FROM generate_series(1, 500) n`,
    `CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      INSERT INTO seen (what) VALUES (concat_ws(' ', TG_NAME, TG_OP, TG_ARGV[0], md5(OLD.body), md5(NEW.body)));
      IF TG_NAME = 'late' AND TG_OP = 'DELETE' THEN INSERT INTO watched VALUES (9, 'again'); INSERT INTO passing VALUES ('p'); END IF;
      RETURN NULL; END $$`,
    `CREATE CONSTRAINT TRIGGER late AFTER INSERT OR UPDATE OF body OR DELETE ON watched INITIALLY DEFERRED
      FOR EACH ROW EXECUTE FUNCTION see('x')`,
    `CREATE CONSTRAINT TRIGGER early AFTER INSERT ON watched DEFERRABLE FOR EACH ROW WHEN (NEW.id < 3) EXECUTE FUNCTION see()`,
    `BEGIN; INSERT INTO watched SELECT 1, body FROM passing; TRUNCATE passing; UPDATE watched SET id = 2;
      UPDATE watched SET body = 'short'; SET CONSTRAINTS early DEFERRED; INSERT INTO watched VALUES (0, 'b');
      DELETE FROM watched WHERE id = 2; SELECT what FROM seen`,
    `CREATE CONSTRAINT TRIGGER own AFTER INSERT ON passing INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION see()`,
    `COMMIT`,
    `--sorted SELECT what FROM seen WHERE what NOT LIKE 'own%' ORDER BY n`,
    `SELECT what FROM seen`,
    `CREATE FUNCTION writes() RETURNS int LANGUAGE sql AS 'INSERT INTO public.watched VALUES (7) RETURNING id'`,
    `CREATE MATERIALIZED VIEW restricted AS SELECT writes() WITH NO DATA`,
    `REFRESH MATERIALIZED VIEW restricted`,
    `DROP MATERIALIZED VIEW restricted; DROP TABLE passing; DROP TABLE seen, watched; DROP FUNCTION see, writes`,
  ],
};
