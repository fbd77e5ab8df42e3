/** The work is rolled back, and then committed. `rows` shows the tables within and after each transaction. */
const undoneAndDone = (work: string, rows: string): readonly string[] => [
  `BEGIN; ${work}; ${rows}`,
  `ROLLBACK; ${rows}`,
  `BEGIN; ${work}; COMMIT; ${rows}`,
];

export const rowsOf = (...tables: readonly string[]): string =>
  tables.map((table) => `SELECT '${table}' || t::text FROM ${table} t`).join(' UNION ALL ');

const family = rowsOf('clan', 'home', 'pet', 'toy');
const counted = ['maker', 'model', 'part', 'sale', 'code'].map((table) => `(SELECT count(*) FROM ${table})`);
const counts = `SELECT ${counted.join(', ')}`;
const fill = `INSERT INTO model SELECT n, 1 FROM generate_series(1, 2100) n; INSERT INTO part VALUES (1), (2);
  INSERT INTO sale SELECT n, 1 FROM generate_series(1, 2110) n; INSERT INTO code SELECT generate_series(1, 2100)`;
const nested = rowsOf('sp', 'sp_log');

/** Transactions that change rows and definitions. */
export const atomicAreas: Readonly<Record<string, readonly string[]>> = {
  'rows before DDL': [
    `CREATE TABLE stock (id int PRIMARY KEY, note varchar(5), qty int NOT NULL, price numeric(6,1))`,
    `INSERT INTO stock VALUES (1, 'short', 7, 1.5)`,
    ...undoneAndDone(
      `ALTER TABLE stock ALTER note TYPE varchar(50), ALTER qty DROP NOT NULL, ALTER price TYPE numeric(12,3);
       UPDATE stock SET note = 'much longer text', qty = NULL, price = price * 1000000; CREATE INDEX ON stock (qty)`,
      rowsOf('stock'),
    ),
    `CREATE TABLE fee (id int PRIMARY KEY, amount int UNIQUE); INSERT INTO fee VALUES (1, 10), (2, 20)`,
    `BEGIN; UPDATE fee SET amount = amount * 100; ALTER TABLE fee ADD cents bool; SELECT 1/0`,
    `ROLLBACK; ${rowsOf('fee')}`,
    ...undoneAndDone(
      `ALTER TABLE fee DROP CONSTRAINT fee_amount_key; UPDATE fee SET amount = 1; UPDATE fee SET id = id + 10 WHERE id = 1;
       UPDATE fee SET id = 5 WHERE id = 2; ALTER TABLE fee RENAME amount TO cents; INSERT INTO fee VALUES (1, 1);
       DELETE FROM fee WHERE id = 5; ALTER TABLE fee RENAME TO fees; ALTER TABLE fees RENAME TO fee`,
      rowsOf('fee'),
    ),
    ...undoneAndDone(
      `UPDATE fee SET cents = 3; DROP TABLE fee; CREATE TABLE fee (a varchar(2) NOT NULL);
       ALTER TABLE fee ALTER a DROP NOT NULL; INSERT INTO fee VALUES (NULL); CREATE INDEX ON fee (a)`,
      rowsOf('fee'),
    ),
    `BEGIN ISOLATION LEVEL REPEATABLE READ; CREATE TABLE scratch AS SELECT id FROM stock; CREATE INDEX ON scratch (id); COMMIT`,
    `BEGIN ISOLATION LEVEL SERIALIZABLE; DELETE FROM scratch; ALTER TABLE scratch ADD n int; ${rowsOf('scratch')}`,
    `ROLLBACK; ${rowsOf('scratch')}`,
    `CREATE TABLE setting (id int PRIMARY KEY, val text NOT NULL); INSERT INTO setting VALUES (1, '[1]'), (2, '2')`,
    ...undoneAndDone(
      `ALTER TABLE setting ADD val2 jsonb; UPDATE setting SET val2 = val::jsonb; ALTER TABLE setting DROP val;
       INSERT INTO setting VALUES (3, '3'); ALTER TABLE setting RENAME val2 TO val; DELETE FROM setting WHERE id = 1`,
      rowsOf('setting'),
    ),
    ...undoneAndDone(
      `ALTER TABLE setting ALTER val TYPE int USING val::int; UPDATE setting SET val = val + 1;
       ALTER TABLE setting ALTER val TYPE text USING 'n' || val; ALTER TABLE setting DROP val; ALTER TABLE setting ADD val int`,
      rowsOf('setting'),
    ),
    `DROP TABLE stock, fee, scratch, setting`,
  ],
  'rows before DDL: keys and values of all kinds': [
    `CREATE TABLE "o\`dd" (k text, b bytea, d numeric(5,2), "v\`)" jsonb, f float8, r real, at timestamptz, a int[],
       PRIMARY KEY (d, k, b))`,
    String.raw`INSERT INTO "o${'`'}dd" VALUES ('a''), (', '\x00ff', 1.5, '{"a": 1.10}', 0.1, 1e-30, '2020-01-01 10:00:00.000001+02', '{1}')`,
    ...undoneAndDone(
      `INSERT INTO "o\`dd" (k, b, d) VALUES ('\`.\`''', '', -1), ('😀 ', 'x', 0) ON CONFLICT DO NOTHING;
       UPDATE "o\`dd" SET k = k || 'x', f = NULL WHERE d > 0; CREATE INDEX ON "o\`dd" (at)`,
      rowsOf('"o`dd"'),
    ),
    `CREATE TABLE loose (a int, b text); INSERT INTO loose VALUES (1, 'gone'), (9, 'kept'), (2, 'x'), (2, 'x'), (3, 'y'); DELETE FROM loose WHERE a = 1`,
    ...undoneAndDone(
      `DELETE FROM loose WHERE a = 2; INSERT INTO loose VALUES (4, 'z'), (5, 'z'); ALTER TABLE loose ADD PRIMARY KEY (a);
       UPDATE loose SET b = 'w' WHERE a = 3; ALTER TABLE loose DROP CONSTRAINT loose_pkey; INSERT INTO loose VALUES (6, 'v');
       DELETE FROM loose WHERE a = 4; ALTER TABLE loose ADD PRIMARY KEY (a)`,
      rowsOf('loose'),
    ),
    `CREATE TABLE both_sides (id int PRIMARY KEY, v int) WITH (shard = all); INSERT INTO both_sides VALUES (1, 1);
     CREATE TABLE split (id int PRIMARY KEY, v int) PARTITION BY RANGE (id);
     CREATE TABLE split_1 PARTITION OF split FOR VALUES FROM (0) TO (10) WITH (shard = 1);
     CREATE TABLE split_2 PARTITION OF split FOR VALUES FROM (10) TO (20) WITH (shard = 2); INSERT INTO split VALUES (1, 1), (12, 2)`,
    ...undoneAndDone(
      `UPDATE split SET id = 11 WHERE id = 1; INSERT INTO both_sides VALUES (1, 5), (2, 2) ON CONFLICT (id) DO UPDATE SET v = 7;
       ALTER TABLE split ADD w int; DELETE FROM both_sides WHERE id = 1; ALTER TABLE both_sides ADD w int`,
      rowsOf('split', 'both_sides'),
    ),
    // More text than a branch keeps.
    `CREATE TABLE bulky (id int PRIMARY KEY, v text); INSERT INTO bulky SELECT n, 'old' FROM generate_series(1, 20) n`,
    ...undoneAndDone(
      `INSERT INTO bulky SELECT n, repeat('x', 900000) FROM generate_series(21, 25) n; DELETE FROM bulky WHERE id < 5;
       UPDATE bulky SET v = 'new' WHERE id = 9; INSERT INTO bulky VALUES (30, 'new'); ALTER TABLE bulky RENAME v TO w`,
      `SELECT id, md5(t::text) FROM bulky t`,
    ),
    `DROP TABLE "o\`dd", loose, both_sides, split, bulky`,
  ],
  'rows before DDL: foreign keys': [
    `CREATE TABLE clan (id int PRIMARY KEY, up int REFERENCES clan ON DELETE CASCADE);
     CREATE TABLE home (clan int REFERENCES clan ON DELETE CASCADE ON UPDATE CASCADE, n int, PRIMARY KEY (clan, n));
     CREATE TABLE pet (id int PRIMARY KEY, clan int, n int, FOREIGN KEY (clan, n) REFERENCES home ON DELETE SET NULL ON UPDATE CASCADE);
     CREATE TABLE toy (pet int REFERENCES pet DEFERRABLE INITIALLY DEFERRED)`,
    `INSERT INTO clan VALUES (1, NULL), (2, 1), (3, NULL), (4, NULL); INSERT INTO home VALUES (1, 1), (2, 1), (3, 1), (4, 1);
     INSERT INTO pet VALUES (1, 1, 1), (2, 2, 1), (3, 3, 1), (4, 4, 1)`,
    ...undoneAndDone(`DELETE FROM clan WHERE id = 1; ALTER TABLE pet ADD name text`, family),
    ...undoneAndDone(
      `UPDATE home SET n = 2 WHERE clan = 3; DELETE FROM home WHERE clan = 4; CREATE INDEX ON toy (pet)`,
      family,
    ),
    ...undoneAndDone(
      `UPDATE clan SET id = 7 WHERE id = 3; CREATE TABLE bowl (pet int REFERENCES pet)`,
      family,
    ),
    ...undoneAndDone(
      `INSERT INTO toy VALUES (9); ALTER TABLE home ADD roof int; INSERT INTO pet VALUES (9)`,
      family,
    ),
    `BEGIN; INSERT INTO toy VALUES (10); ALTER TABLE home ADD door int`,
    `COMMIT`,
    family,
    ...undoneAndDone(`INSERT INTO bowl VALUES (1); DROP TABLE bowl; DELETE FROM pet WHERE id = 1`, family),
    `DROP TABLE clan, home, pet, toy`,
  ],
  'TRUNCATE of large tables': [
    `CREATE TABLE maker (id int PRIMARY KEY) WITH (shard = 1); INSERT INTO maker VALUES (1), (2);
     CREATE TABLE model (id int PRIMARY KEY, maker int REFERENCES maker, up int REFERENCES model, UNIQUE (id, up));
     CREATE TABLE part (model int REFERENCES model ON DELETE CASCADE); CREATE TABLE code (id int PRIMARY KEY) WITH (shard = all);
     CREATE TABLE sale (id int, model int REFERENCES model) PARTITION BY RANGE (id);
     CREATE TABLE sale_1 PARTITION OF sale FOR VALUES FROM (0) TO (2100) WITH (shard = 1);
     CREATE TABLE sale_2 PARTITION OF sale DEFAULT WITH (shard = 2); ${fill}`,
    `TRUNCATE model`,
    `BEGIN; DELETE FROM model WHERE id = 2; SAVEPOINT a; INSERT INTO code VALUES (0); TRUNCATE model, code CASCADE;
     DELETE FROM maker WHERE id = 1; INSERT INTO model VALUES (5, 2); INSERT INTO part VALUES (5); ${counts}`,
    `SAVEPOINT b; INSERT INTO part VALUES (6)`,
    `ROLLBACK TO b; ALTER TABLE model ADD name text; ROLLBACK TO a; ${counts}`,
    `ROLLBACK; ${counts}`,
    `DELETE FROM maker`,
    `DELETE FROM model WHERE id = 2; ${counts}`,
    `TRUNCATE maker, code CASCADE; ${counts}`,
    `INSERT INTO model VALUES (1, 1)`,
    `INSERT INTO model VALUES (1, NULL, 2)`,
    `INSERT INTO part VALUES (1)`,
    `INSERT INTO sale VALUES (1, 1)`,
    `ALTER TABLE model DROP CONSTRAINT model_maker_fkey; ${fill}; ${counts}`,
    `DROP TABLE maker, model, part, sale, code`,
  ],
  'rows before DDL: savepoints': [
    `CREATE TABLE sp (id int PRIMARY KEY, v int); CREATE TABLE sp_log (v int); INSERT INTO sp VALUES (1, 0), (2, 0), (3, 0)`,
    `BEGIN; UPDATE sp SET v = 1 WHERE id = 1; INSERT INTO sp VALUES (4, 1); INSERT INTO sp_log VALUES (1); SAVEPOINT a;
     UPDATE sp SET v = 2 WHERE id < 3; DELETE FROM sp WHERE id = 4; DELETE FROM sp_log; SAVEPOINT b; SAVEPOINT c;
     UPDATE sp SET id = id + 10; INSERT INTO sp_log VALUES (3); ALTER TABLE sp RENAME v TO w; UPDATE sp SET w = 9; ${nested}`,
    `ROLLBACK TO c; ${nested}`,
    `UPDATE sp SET v = 5 WHERE id = 3; ALTER TABLE sp ADD x int DEFAULT 1; RELEASE b; ${nested}`,
    `ROLLBACK TO a; ${nested}`,
    `ROLLBACK; ${nested}`,
    `BEGIN; UPDATE sp SET v = 6; SAVEPOINT a; ALTER TABLE sp DROP v; DELETE FROM sp; ROLLBACK TO a; COMMIT; ${nested}`,
    `BEGIN; INSERT INTO sp_log VALUES (7); SAVEPOINT a; CREATE TABLE sp_new (a int); INSERT INTO sp_new VALUES (1); ROLLBACK TO a; COMMIT`,
    `BEGIN; INSERT INTO sp_log VALUES (8); SAVEPOINT a; CREATE TABLE sp_new (a int); INSERT INTO sp_new VALUES (1); ROLLBACK TO a;
     CREATE TABLE sp_new (b text); COMMIT; ${rowsOf('sp_new', 'sp_log')}`,
    `DO $$ BEGIN
       UPDATE sp SET v = 0;
       BEGIN DELETE FROM sp WHERE id = 1; ALTER TABLE sp ADD UNIQUE (v); EXCEPTION WHEN unique_violation THEN INSERT INTO sp_log VALUES (9); END;
     END $$; ${nested}`,
    `DROP TABLE sp, sp_log, sp_new`,
  ],
};
