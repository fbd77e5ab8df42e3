const noteChanges = `CREATE TABLE noted (what text);
  CREATE FUNCTION note_change() RETURNS trigger LANGUAGE plpgsql AS $$
    BEGIN
      INSERT INTO noted VALUES (concat_ws(' ', TG_TABLE_NAME, TG_WHEN, TG_OP, TG_LEVEL, old::text, new::text));
      RETURN coalesce(new, old);
    END $$`;
const takeNotes = `WITH taken AS (DELETE FROM noted RETURNING what) SELECT * FROM taken`;
const dropNotes = `DROP TABLE noted; DROP FUNCTION note_change`;

const levels = Array.from({ length: 17 }, (_, index) => `level_${String(index)}`);

/** Actions of foreign keys between tables of one shard, beside triggers and rules. In the format of sql-areas.ts. */
export const cascadeTriggerAreas: Readonly<Record<string, readonly string[]>> = {
  'a cascade on a shard fires triggers, which can guard rows': [
    noteChanges,
    `CREATE TABLE client (id int PRIMARY KEY);
      CREATE TABLE paper (id int PRIMARY KEY, client int REFERENCES client ON DELETE CASCADE, held bool)`,
    `INSERT INTO client SELECT generate_series(1, 9); INSERT INTO paper SELECT g, g, g = 2 FROM generate_series(1, 9) g`,
    `PREPARE forget_client AS DELETE FROM client WHERE id = 9; EXECUTE forget_client`,
    `CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$
      BEGIN IF old.held THEN RAISE EXCEPTION 'must be kept'; END IF; RETURN old; END $$`,
    `CREATE TRIGGER guard BEFORE DELETE ON paper FOR EACH ROW EXECUTE FUNCTION guard();
      CREATE TRIGGER note AFTER DELETE ON paper FOR EACH ROW EXECUTE FUNCTION note_change()`,
    `INSERT INTO client VALUES (9); INSERT INTO paper VALUES (9, 9, false); EXECUTE forget_client`,
    `DELETE FROM client WHERE id = 1`,
    `DELETE FROM client WHERE id = 2`,
    `DELETE FROM client WHERE id IN (2, 3)`,
    `WITH gone AS (DELETE FROM client WHERE id IN (SELECT unnest('{4,5}'::int[])) RETURNING id) SELECT * FROM gone`,
    `BEGIN; SAVEPOINT s; DELETE FROM client WHERE id = 6; ROLLBACK TO s; DELETE FROM client WHERE id = 7; COMMIT`,
    `INSERT INTO paper VALUES (7, 7, false)`,
    `UPDATE client SET id = 10 WHERE id = 6`,
    takeNotes,
    `ALTER TABLE paper DISABLE TRIGGER USER; DELETE FROM client WHERE id = 2`,
    `ALTER TABLE paper ENABLE TRIGGER USER; DELETE FROM client`,
    takeNotes,
    `SELECT * FROM client FULL JOIN paper ON client = client.id`,
    `DEALLOCATE forget_client; DROP TABLE paper, client; DROP FUNCTION guard; ${dropNotes}`,
  ],
  'triggers fire at the end of a chain of actions, and the other keys hold': [
    noteChanges,
    `CREATE TABLE firm (id int PRIMARY KEY);
      CREATE TABLE team (id int PRIMARY KEY, firm int REFERENCES firm ON DELETE CASCADE);
      CREATE TABLE lease (firm int REFERENCES firm DEFERRABLE);
      CREATE TABLE debt (firm int REFERENCES firm ON DELETE RESTRICT);
      CREATE TABLE desk (team int REFERENCES team, firm int REFERENCES firm ON DELETE CASCADE)`,
    `INSERT INTO firm SELECT generate_series(1, 6); INSERT INTO team SELECT g, g FROM generate_series(1, 6) g;
      INSERT INTO lease VALUES (2); INSERT INTO debt VALUES (3); INSERT INTO desk VALUES (4, 4), (5, 6)`,
    `PREPARE close_firm AS DELETE FROM firm WHERE id = 1; BEGIN; EXECUTE close_firm; ROLLBACK`,
    `CREATE TABLE member (id int, team int REFERENCES team ON DELETE SET NULL);
      CREATE TRIGGER note BEFORE UPDATE ON member FOR EACH ROW EXECUTE FUNCTION note_change();
      CREATE TRIGGER note_all AFTER UPDATE ON member EXECUTE FUNCTION note_change()`,
    `INSERT INTO member SELECT g, g FROM generate_series(1, 6) g`,
    `EXECUTE close_firm`,
    `DELETE FROM firm WHERE id = 2`,
    `BEGIN; SET CONSTRAINTS ALL DEFERRED; DELETE FROM firm WHERE id = 2; COMMIT`,
    `BEGIN; SET CONSTRAINTS ALL DEFERRED; DELETE FROM firm WHERE id = 2; DELETE FROM lease; COMMIT`,
    `DELETE FROM firm WHERE id = 3`,
    `DELETE FROM firm WHERE id = 4`,
    `DELETE FROM firm WHERE id = 5`,
    takeNotes,
    `SELECT * FROM firm FULL JOIN team ON firm = firm.id FULL JOIN member ON team = team.id`,
    `DEALLOCATE close_firm; DROP TABLE member, desk, debt, lease, team, firm; ${dropNotes}`,
  ],
  'a changed key fires the triggers of the rows that follow it': [
    noteChanges,
    `CREATE TABLE land (id int PRIMARY KEY);
      CREATE TABLE town (id int PRIMARY KEY, name text UNIQUE, land int REFERENCES land);
      CREATE TABLE road (a int REFERENCES town ON UPDATE CASCADE, b int REFERENCES town ON UPDATE CASCADE, PRIMARY KEY (a, b));
      CREATE TABLE sign (town text REFERENCES town (name) ON UPDATE CASCADE);
      CREATE TRIGGER note AFTER UPDATE ON sign FOR EACH ROW EXECUTE FUNCTION note_change()`,
    `INSERT INTO land VALUES (1); INSERT INTO town VALUES (1, 'a', 1), (2, 'b', 1);
      INSERT INTO road VALUES (1, 2), (2, 1), (1, 1); INSERT INTO sign VALUES ('a'), ('b')`,
    `UPDATE town SET name = 'c' WHERE id = 1`,
    `UPDATE town SET id = id + 100`,
    `UPDATE town SET name = 'd', land = 2 WHERE name = 'c'`,
    `UPDATE town SET land = 2`,
    `INSERT INTO town VALUES (102, 'e') ON CONFLICT (id) DO UPDATE SET name = excluded.name`,
    `INSERT INTO town VALUES (102, 'f', 2) ON CONFLICT (id) DO UPDATE SET name = excluded.name, land = excluded.land`,
    `DELETE FROM town`,
    takeNotes,
    `SELECT * FROM town, road, sign`,
    `DROP TABLE sign, road, town, land; ${dropNotes}`,
  ],
  'cascades reach the triggers of partitions, transition tables and rules': [
    noteChanges,
    `CREATE TABLE shop (id int PRIMARY KEY);
      CREATE TABLE sale (id int, shop int REFERENCES shop ON DELETE CASCADE) PARTITION BY LIST (id);
      CREATE TABLE sale_1 PARTITION OF sale FOR VALUES IN (1); CREATE TABLE sale_2 PARTITION OF sale FOR VALUES IN (2);
      CREATE TABLE shelf (shop int REFERENCES shop ON DELETE CASCADE)`,
    `INSERT INTO shop SELECT generate_series(1, 4); INSERT INTO sale SELECT p, id FROM shop, generate_series(1, 2) p;
      INSERT INTO shelf SELECT id FROM shop`,
    `CREATE TRIGGER note AFTER DELETE ON sale_2 FOR EACH ROW EXECUTE FUNCTION note_change()`,
    `DELETE FROM shop WHERE id = 1`,
    `DROP TRIGGER note ON sale_2; CREATE RULE note AS ON DELETE TO shelf DO ALSO INSERT INTO noted VALUES (old.shop)`,
    `DELETE FROM shop WHERE id = 2`,
    `CREATE FUNCTION note_count() RETURNS trigger LANGUAGE plpgsql AS $$
      BEGIN INSERT INTO noted SELECT 'rows ' || count(*) FROM gone; RETURN NULL; END $$`,
    `DROP RULE note ON shelf; CREATE TRIGGER note AFTER DELETE ON sale REFERENCING OLD TABLE gone EXECUTE FUNCTION note_count()`,
    `DELETE FROM shop`,
    takeNotes,
    `SELECT * FROM sale FULL JOIN shelf USING (shop)`,
    `DROP TABLE shelf, sale, shop; DROP FUNCTION note_count; ${dropNotes}`,
  ],
  'a cascade has any depth, and leaves the statement its own rows': [
    `CREATE TABLE twig (id int PRIMARY KEY, stem int REFERENCES twig ON DELETE CASCADE)`,
    `INSERT INTO twig SELECT g, nullif(g - 1, 0) FROM generate_series(1, 60) g`,
    `DELETE FROM twig WHERE id = 20`,
    `DELETE FROM twig WHERE id > 10 RETURNING id`,
    `DELETE FROM twig`,
    ...levels.map(
      (name, index) =>
        `CREATE TABLE ${name} (id int PRIMARY KEY ${index === 0 ? '' : `REFERENCES level_${String(index - 1)} ON DELETE CASCADE`});
          INSERT INTO ${name} VALUES (1), (2), (3)`,
    ),
    `DELETE FROM level_0 WHERE id = 1; DELETE FROM level_1 WHERE id = 2; DELETE FROM level_2 WHERE id = 3`,
    `SELECT count(*) FROM level_16`,
    `DROP TABLE twig, ${levels.join(', ')}`,
  ],
};
