/** Changes that must not read a large table. With this setting, every table with rows is one. */
const large = 'SET kluster.small_table_rows = 0';
const usual = 'RESET kluster.small_table_rows';
const validity = (table: string): string =>
  `SELECT conname, convalidated, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = '${table}'::regclass`;

const notValid = (place: string, index: readonly string[]): readonly string[] => [
  large,
  `CREATE TABLE nv (id int PRIMARY KEY) WITH (shard = 1)`,
  `CREATE TABLE nv_r (id int PRIMARY KEY, r int, v int) WITH (shard = ${place})`,
  `INSERT INTO nv VALUES (1), (2); INSERT INTO nv_r VALUES (1, 1, 0), (2, 9, 0), (3, NULL, 0), (4, 2, 0)`,
  ...index,
  `ALTER TABLE nv_r ADD FOREIGN KEY (r) REFERENCES nv`,
  `BEGIN; ALTER TABLE nv_r ADD FOREIGN KEY (r) REFERENCES nv NOT VALID; ROLLBACK`,
  `ALTER TABLE nv_r ADD CONSTRAINT k FOREIGN KEY (r) REFERENCES nv ON DELETE CASCADE NOT VALID`,
  validity('nv_r'),
  `INSERT INTO nv_r VALUES (5, 8, 0)`,
  `UPDATE nv_r SET v = 1`,
  `UPDATE nv_r SET r = r, v = 2 RETURNING id`,
  `DELETE FROM nv WHERE id = 2`,
  `ALTER TABLE nv_r VALIDATE CONSTRAINT k`,
  validity('nv_r'),
  `BEGIN; DELETE FROM nv_r WHERE r = 9; COMMIT`,
  `BEGIN; ALTER TABLE nv_r VALIDATE CONSTRAINT k; ROLLBACK`,
  `ALTER TABLE nv_r VALIDATE CONSTRAINT k`,
  validity('nv_r'),
  `INSERT INTO nv_r VALUES (5, 8, 0)`,
  `SELECT * FROM nv_r`,
  `ALTER TABLE nv_r DROP CONSTRAINT k`,
  `INSERT INTO nv_r VALUES (5, 8, 0)`,
  `DROP TABLE nv_r, nv`,
  usual,
];

export const largeTableAreas: Readonly<Record<string, readonly string[]>> = {
  'a foreign key that is NOT VALID, with an index': notValid('1', ['CREATE INDEX ON nv_r (r)']),
  'a foreign key that is NOT VALID, without an index': notValid('1', []),
  'a foreign key that is NOT VALID, between shards': notValid('2', []),
  'constant defaults of new columns': [
    large,
    `CREATE TYPE cd_mood AS ENUM ('it''s', 'b'); CREATE TABLE cd (id int PRIMARY KEY); INSERT INTO cd VALUES (1)`,
    String.raw`ALTER TABLE cd ADD a boolean NOT NULL DEFAULT true, ADD b float8 DEFAULT -1.5e-300, ADD c numeric(6,2) DEFAULT -1.005,
      ADD d varchar(5) DEFAULT '\''😀 ', ADD e uuid NOT NULL DEFAULT '00000000-0000-0000-0000-00000000005c',
      ADD f time DEFAULT '24:00', ADD g timestamptz DEFAULT '-infinity', ADD h date DEFAULT '0001-01-01', ADD i cd_mood DEFAULT 'it''s',
      ADD j char(3) DEFAULT 'a', ADD k text NOT NULL DEFAULT '', ADD l bytea NOT NULL DEFAULT '', ADD m real DEFAULT 0.1,
      ADD n varchar(30) DEFAULT 'a; ALGORITHM (', ADD o bigint DEFAULT -9223372036854775808`,
    `INSERT INTO cd (id) VALUES (2)`,
    `SELECT cd::text FROM cd`,
    `BEGIN; ALTER TABLE cd DROP a, DROP e, DROP k, DROP l, ADD a text; INSERT INTO cd (id) VALUES (3)`,
    `SELECT cd::text FROM cd`,
    `ROLLBACK`,
    `SELECT cd::text FROM cd`,
    `BEGIN; ALTER TABLE cd ADD k2 int; ALTER TABLE cd DROP k; ALTER TABLE cd RENAME k2 TO k; COMMIT`,
    `SELECT cd::text FROM cd`,
    `DROP TABLE cd; DROP TYPE cd_mood`,
    usual,
  ],
};
