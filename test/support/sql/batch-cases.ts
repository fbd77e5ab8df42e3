/** Changes of many rows. Each runs on the same tables, on shards and as temporary tables. */

const batchRows = 1500;

const numbers = (from: number, to: number): string => `generate_series(${String(from)}, ${String(to)}) AS g`;
const all = numbers(1, batchRows);

/** `place` gives the WITH clause for a shard. Functions are created beforehand, by `batchFunctions`. */
export const batchTables = (place: (shard: string) => string): string => `
  CREATE TABLE item (id bigint PRIMARY KEY, v int NOT NULL CHECK (v > -5), t text, code int UNIQUE,
    twice int GENERATED ALWAYS AS (v * 2) STORED) ${place('1')};
  INSERT INTO item SELECT g, 0, 'x' || g, g FROM ${all};
  CREATE TABLE keyless (name varchar(20) UNIQUE, v int) ${place('1')};
  INSERT INTO keyless SELECT 'n' || g, g FROM ${all};
  CREATE TABLE pair (a text, b int, v int, PRIMARY KEY (a, b)) ${place('2')};
  INSERT INTO pair SELECT 'it''s AND ' || g % 7, g, g FROM ${all};
  CREATE TABLE mirror (id int PRIMARY KEY, v int) ${place('all')};
  INSERT INTO mirror SELECT g, g FROM ${all};
  CREATE TABLE part (id int PRIMARY KEY, v int) PARTITION BY HASH (id);
  CREATE TABLE part0 PARTITION OF part FOR VALUES WITH (MODULUS 2, REMAINDER 0) ${place('1')};
  CREATE TABLE part1 (v int, id int NOT NULL) ${place('2')};
  ALTER TABLE part ATTACH PARTITION part1 FOR VALUES WITH (MODULUS 2, REMAINDER 1);
  INSERT INTO part SELECT g, g FROM ${all};
  CREATE TABLE tree (id int PRIMARY KEY, parent int REFERENCES tree) ${place('1')};
  INSERT INTO tree SELECT g, nullif(g / 2, 0) FROM ${all};
  CREATE TABLE owner (id int PRIMARY KEY) ${place('1')};
  INSERT INTO owner SELECT g FROM ${all};
  CREATE TABLE pet (id int PRIMARY KEY, owner int REFERENCES owner ON DELETE CASCADE ON UPDATE CASCADE) ${place('1')};
  INSERT INTO pet SELECT g, g FROM ${all};
  CREATE INDEX ON pet (owner);
  CREATE INDEX ON tree (parent);
  CREATE TABLE keeper (id int PRIMARY KEY) ${place('1')};
  INSERT INTO keeper SELECT g FROM ${numbers(1, 300)};
  CREATE TABLE tag (name text PRIMARY KEY) ${place('1')};
  INSERT INTO tag SELECT 't' || g FROM ${all};
  CREATE TABLE far (gone text REFERENCES tag ON DELETE CASCADE, unset varchar(9) REFERENCES tag ON DELETE SET NULL,
    kept text REFERENCES tag, held smallint REFERENCES keeper ON DELETE RESTRICT) ${place('2')};
  INSERT INTO far SELECT 't' || g * 5, 't' || g * 4, 't1', 1 FROM ${numbers(1, 250)};
  CREATE TABLE log (id bigint, note text) ${place('1')};`;

export const batchFunctions = `
  CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.t := 'stamped'; RETURN NEW; END $$;
  CREATE FUNCTION count_earlier() RETURNS trigger LANGUAGE plpgsql AS $$
    BEGIN NEW.t := (SELECT count(*) FROM item WHERE id <= 40 AND v <> 0); RETURN NEW; END $$;
  CREATE FUNCTION log_all() RETURNS trigger LANGUAGE plpgsql AS $$
    BEGIN INSERT INTO log SELECT NEW.id, TG_OP || sum(v) FROM item; RETURN NULL; END $$;
  CREATE FUNCTION stable_sum() RETURNS bigint STABLE LANGUAGE plpgsql AS $$
    BEGIN RETURN (SELECT sum(v) FROM item WHERE id <= 20); END $$;
  CREATE FUNCTION swallow(n bigint) RETURNS int LANGUAGE plpgsql AS $$
    BEGIN PERFORM FROM item WHERE id = 1; RETURN n; EXCEPTION WHEN others THEN RETURN -1; END $$`;

export interface BatchCase {
  readonly before?: string;
  readonly statement: string;
  /** The tables to compare afterwards; default: item. */
  readonly tables?: readonly string[];
  /** The shards get no more statements than this. Without it, the rows need not go in batches. */
  readonly most?: number;
  /** The SQLSTATE with which it fails. */
  readonly fails?: string;
}

const trigger = (when: string, action: string, condition = 'true'): string =>
  `CREATE TRIGGER t ${when} ON item FOR EACH ROW WHEN (${condition}) EXECUTE FUNCTION ${action}()`;

const upsert = (rows: string, action: string, key = 'id'): string =>
  `INSERT INTO item (id, v, t, code) ${rows} ON CONFLICT (${key}) DO UPDATE SET ${action}`;

const halfNew = `SELECT g, g, 'y', g FROM ${numbers(751, 2250)}`;

const updates: Record<string, BatchCase> = {
  'an expression': { statement: 'UPDATE item SET t = upper(t), v = id * 2 RETURNING *', most: 8 },
  'a list with duplicates': {
    statement: `UPDATE item SET v = l.g FROM (SELECT g FROM ${all}, (VALUES (1), (2)) AS twice) AS l WHERE l.g = id`,
    most: 12,
  },
  'more changed rows than work_mem holds': {
    before: "SET LOCAL work_mem = '64kB'",
    statement: `UPDATE item SET v = v + 1 FROM (SELECT g FROM (VALUES (1), (2)) AS twice, ${all}) AS l WHERE l.g + 0 = id + 0`,
    most: 12,
  },
  'columns that only later rows change': {
    statement: 'UPDATE item SET v = id / 700, t = CASE WHEN id % 900 = 0 THEN NULL ELSE t END, id = id',
    most: 8,
  },
  'no change at all': { statement: 'UPDATE item SET t = lower(t)', most: 8 },
  'the hidden key': { statement: 'UPDATE keyless SET v = v * v', tables: ['keyless'], most: 8 },
  'a key of two columns': { statement: 'UPDATE pair SET v = v * 3, b = -b', tables: ['pair'], most: 9 },
  'both columns of a key': {
    statement: 'UPDATE pair SET a = upper(a), b = -b, v = v * 3 WHERE b < 30',
    tables: ['pair'],
  },
  'a mirrored table': { statement: 'UPDATE mirror SET v = v * 3', tables: ['mirror'], most: 20 },
  // Most of them take and end the snapshots in which the rows are found.
  partitions: { statement: 'UPDATE part SET v = v * 3 RETURNING *', tables: ['part'], most: 32 },
  'rows that move': { statement: 'UPDATE part SET id = -id, v = v * 2 WHERE id < 60', tables: ['part'] },
  'a key that is still in use': { statement: 'UPDATE item SET id = id + 1 RETURNING id', fails: '23505' },
  'a key that is free in time': { statement: 'UPDATE item SET id = id - 1, v = id * 1', most: 8 },
  'a key that is free in the order of a list': {
    before: 'SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off',
    statement: `UPDATE item SET code = code + 1 FROM generate_series(${String(batchRows)}, 1400, -1) AS g WHERE id = g`,
  },
  'a duplicate in the middle': {
    statement: 'UPDATE item SET code = CASE WHEN id = 1040 THEN -3 ELSE -code END',
    fails: '23505',
  },
  'a missing referenced row': {
    statement: 'UPDATE pet SET owner = CASE WHEN id = 30 THEN -1 ELSE id / 2 + 1 END',
    fails: '23503',
  },
  'a missing referenced row, found after all reads': {
    statement: 'UPDATE pet SET owner = (SELECT 5 - id FROM mirror WHERE id = pet.id) WHERE id < 9',
    fails: '23503',
  },
  'a foreign key': { statement: 'UPDATE pet SET owner = id / 2 + 1', tables: ['pet'], most: 30 },
  'a cascade': { statement: 'UPDATE owner SET id = id * -1', tables: ['owner', 'pet'], most: 30 },
  'references to later rows': {
    statement: 'UPDATE tree SET id = id * -1, parent = parent * -1',
    tables: ['tree'],
    most: 100,
  },
  'a BEFORE trigger': {
    before: trigger('BEFORE UPDATE', 'stamp'),
    statement: 'UPDATE item SET v = 1',
    most: 8,
  },
  'a BEFORE trigger that sees earlier rows': {
    before: trigger('BEFORE UPDATE', 'count_earlier', 'NEW.id % 10 = 0'),
    statement: 'UPDATE item SET v = 1 WHERE id <= 50',
  },
  'an AFTER trigger': {
    before: trigger('AFTER UPDATE', 'log_all', 'NEW.id % 1000 = 0'),
    statement: 'UPDATE item SET v = 1',
    tables: ['item', 'log'],
    most: 14,
  },
  'a STABLE function': {
    statement: 'UPDATE item SET v = CASE WHEN id % 1200 = 0 THEN stable_sum() ELSE id END',
    most: 12,
  },
  'a function that catches errors': {
    statement: 'UPDATE item SET code = 7000, v = CASE WHEN id = 5 THEN swallow(id) ELSE 1 END WHERE id < 9',
    fails: '23505',
  },
};

const deletions: Record<string, BatchCase> = {
  RETURNING: { statement: 'DELETE FROM item WHERE id % 5 > 0 RETURNING *', most: 8 },
  'the hidden key': { statement: 'DELETE FROM keyless WHERE v * v > 9', tables: ['keyless'], most: 8 },
  'a key of two columns': { statement: 'DELETE FROM pair WHERE v * v > 9', tables: ['pair'], most: 8 },
  'a cascade': { statement: 'DELETE FROM owner WHERE id * id > 9', tables: ['owner', 'pet'], most: 20 },
  'parents before their children': {
    statement: 'DELETE FROM tree RETURNING id',
    tables: ['tree'],
    most: 100,
  },
  'actions on another shard': {
    statement: "DELETE FROM tag WHERE name NOT LIKE 't_' AND name NOT LIKE '%0'",
    tables: ['tag', 'far'],
    most: 34,
  },
  'a row on another shard that still refers to one': {
    statement: "DELETE FROM tag WHERE name NOT LIKE '%0'",
    fails: '23503',
  },
  'RESTRICT on another shard': { statement: 'DELETE FROM keeper WHERE id > 1', tables: ['keeper'], most: 8 },
  'RESTRICT on another shard that refuses a row': { statement: 'DELETE FROM keeper', fails: '23503' },
  'rows that go to another table': {
    statement: 'WITH gone AS (DELETE FROM item RETURNING id, t) INSERT INTO log SELECT * FROM gone',
    tables: ['item', 'log'],
    most: 14,
  },
  'rows that come back': {
    before: 'SET LOCAL kluster.batch_size = 7',
    statement: `WITH gone AS (DELETE FROM item WHERE id < 40 RETURNING id)
      INSERT INTO item SELECT id, 1 FROM gone WHERE id % 3 > 0`,
  },
};

const upserts: Record<string, BatchCase> = {
  'new and existing rows': {
    statement: `${upsert(halfNew, 'v = item.v + excluded.twice')} RETURNING *, xmax = 0 AS is_new`,
    most: 24,
  },
  'in a WITH query, with a condition': {
    statement: `WITH stored AS (${upsert(halfNew, 'v = 1 WHERE item.id % 2 = 0')} RETURNING id)
      SELECT array_agg(id) FROM stored`,
    most: 24,
  },
  'by another key, which can be NULL': {
    statement: upsert(`SELECT -g, g, 'y', nullif(g, 900) FROM ${numbers(751, 2250)}`, 'v = 1', 'code'),
    most: 24,
  },
  'the hidden key': {
    statement: `INSERT INTO keyless SELECT 'n' || g * 2, 1 FROM ${all} ON CONFLICT (name) DO UPDATE SET v = -keyless.v`,
    tables: ['keyless'],
    most: 24,
  },
  'a key of two columns': {
    statement: `INSERT INTO pair SELECT 'it''s AND ' || g % 2, g, 0 FROM ${all} ON CONFLICT (a, b) DO UPDATE SET v = -pair.v`,
    tables: ['pair'],
    most: 24,
  },
  'a mirrored table': {
    statement: `INSERT INTO mirror SELECT g * 2, 1 FROM ${all} ON CONFLICT (id) DO UPDATE SET v = -mirror.v`,
    tables: ['mirror'],
    most: 40,
  },
  partitions: {
    statement: `WITH stored AS (INSERT INTO part SELECT g * 2, 1 FROM ${all} ON CONFLICT (id) DO UPDATE SET v = -part.v
      RETURNING id, v) SELECT array_agg(id + v) FROM stored`,
    tables: ['part'],
    most: 48,
  },
  'a partition with a BEFORE trigger': {
    before: `CREATE TRIGGER t BEFORE UPDATE ON part1 FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()`,
    statement: `INSERT INTO part SELECT g, 1 FROM ${numbers(1480, 1520)} ON CONFLICT (id) DO UPDATE SET v = 0 RETURNING *`,
    tables: ['part'],
  },
  'AFTER triggers': {
    before: trigger('AFTER INSERT OR UPDATE', 'log_all', 'NEW.id % 1000 = 0'),
    statement: upsert(halfNew, 'v = 1'),
    tables: ['item', 'log'],
    most: 30,
  },
  'a BEFORE trigger that sees earlier rows': {
    before: trigger('BEFORE INSERT', 'count_earlier'),
    statement: upsert(`SELECT g, 1, 'y', g FROM ${numbers(-5, 5)}`, 'v = 1, t = excluded.t'),
  },
  'DO NOTHING with new and existing rows': {
    statement: `INSERT INTO item ${halfNew} UNION ALL VALUES (2000, 1, 'again', 2000) ON CONFLICT DO NOTHING RETURNING *`,
    most: 16,
  },
  'DO NOTHING with duplicates in two keys': {
    statement: `INSERT INTO item VALUES (-1, 1, 'a', -1), (1, 1, 'b', -2), (-3, 1, 'c', 3), (-4, 1, 'd', -2), (-1, 1, 'e', -5)
      ON CONFLICT DO NOTHING RETURNING t`,
  },
  'DO NOTHING with a duplicate in another key': {
    statement: `INSERT INTO item VALUES (-1, 1, 'a', -1), (-3, 1, 'c', 3) ON CONFLICT (id) DO NOTHING RETURNING t`,
    fails: '23505',
  },
  'DO NOTHING in partitions': {
    statement: `INSERT INTO part SELECT g * 2, 1 FROM ${all} ON CONFLICT DO NOTHING RETURNING *`,
    tables: ['part'],
    most: 24,
  },
  'a new row twice': {
    statement: upsert('VALUES (-1, 1, NULL, -1), (-1, 2, NULL, -2)', 'v = 3'),
    fails: '21000',
  },
  'an existing row twice': {
    statement: upsert('VALUES (1, 1, NULL, 1), (2, 1, NULL, 2), (1, 2, NULL, 1)', 'v = 3'),
    fails: '21000',
  },
  'a row that is skipped, and then updated': {
    statement: upsert('VALUES (1, 1, NULL, 1), (1, 2, NULL, 1)', 'v = 3 WHERE excluded.v = 2'),
  },
  'a key that an earlier row has left': {
    statement: upsert('VALUES (1, 1, NULL, 1), (-2, 1, NULL, -2), (1, 2, NULL, -1)', 'id = -1'),
  },
  'a key that an earlier row has taken': {
    statement: upsert('VALUES (1, 1, NULL, 1), (-1, 2, NULL, -1)', 'id = -1'),
    fails: '21000',
  },
  'a value of another key that an earlier row has left': {
    statement: upsert('VALUES (1, 1, NULL, -1), (-1, 2, NULL, 1), (-2, 2, NULL, -2)', 'code = excluded.code'),
  },
  'a duplicate in another key': {
    statement: upsert('VALUES (-1, 1, NULL, -1), (-2, 2, NULL, 7), (3, 2, NULL, 3)', 'v = 1'),
    fails: '23505',
  },
  'a NULL that is not allowed': {
    statement: upsert('VALUES (-1, 1, NULL, -1), (-2, NULL, NULL, -2)', 'v = 1'),
    fails: '23502',
  },
  'a missing referenced row': {
    statement: 'INSERT INTO pet VALUES (-1, 1), (1, -1), (-2, -2) ON CONFLICT (id) DO UPDATE SET owner = 5',
    fails: '23503',
  },
};

const named = (kind: string, cases: Record<string, BatchCase>): [string, BatchCase][] =>
  Object.entries(cases).map(([name, one]) => [`${kind}: ${name}`, one]);

export const batchCases = [
  ...named('UPDATE', updates),
  ...named('DELETE', deletions),
  ...named('upsert', upserts),
];

/** For each type, values at its limits. Those of `keyTypes` can also be primary keys. */
export const keyTypes: Record<string, readonly string[]> = {
  bigint: ['-9223372036854775808', '9223372036854775807', '9223372036854775806', '0'],
  'numeric(40,10)': [
    '1',
    '-0.0000000001',
    '123456789012345678901234567890.5',
    '123456789012345678901234567890.6',
  ],
  real: ['0.1', '3.4e38', '-1e-30', '16777216'],
  float8: ['0.1', '1.7976931348623157e308', '5e-324', '1'],
  text: ['', 'a', 'A', "😀'\\"],
  'char(3)': ['', 'a', 'A', 'a b'],
  bytea: ['', '\\x00', '\\xff27', '\\x0000'],
  date: ['0001-01-01', '9999-12-31', '2024-02-29', '1970-01-01'],
  time: ['00:00', '24:00', '23:59:59.999999', '12:00'],
  timestamptz: ['infinity', '-infinity', '2024-01-01 00:00:00.000001', '0001-01-01 00:00+00'],
  uuid: ['0', '1', 'a', 'f'].map((digit) => digit.repeat(32)),
};

export const valueTypes: Record<string, readonly string[]> = {
  ...keyTypes,
  'double precision': ['-0', '0', '1e-300', '-1'],
  varchar: ['a ', 'x'.repeat(70_000), '1', ' '],
  boolean: ['t', 'f', 't', 'f'],
  numeric: ['1.0', '1.00', 'NaN', '1e100'],
  jsonb: ['null', '"a"', '{"a": 1.0}', '1'],
  'int[]': ['{}', '{NULL}', '{{1},{2}}', '{1}'],
};
