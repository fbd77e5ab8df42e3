/** Texts that MySQL would change when it stores them in a definition. */
const awkward = [
  String.raw`'a\b'`,
  `'it''s'`,
  String.raw`E'two\nlines\r\t\x1a'`,
  `'ü😀'`,
  String.raw`'\'') x'`,
];

const long = 'a_table_of_an_application_with_a_rather_long_name';

const narrower = [
  ['varchar(2000)', "repeat('x', 1800)", 'varchar(1500)'],
  ['text', "repeat('x', 1800)", 'varchar(1500)'],
  ['varchar(1200)', "repeat('x', 1100)", 'varchar(1500)'],
  ['char(2000)', "repeat('x', 1800)", 'char(1500)'],
  ['varchar(9)[]', "'{abcdef}'", 'varchar(3)[]'],
  ['varchar(9)[]', "'{abcdef}'", 'varchar(20)[]'],
  ['numeric(9,3)[]', "'{1.234}'", 'numeric(9,1)[]'],
  ['numeric', '1.234', 'numeric(100,1)'],
  ['interval', "'1.234 s'", 'interval(1)'],
  ['time', "'01:02:03.456'", 'time(1)'],
  ['varbit(9)', "'10101'", 'varbit(3)'],
] as const;

/** Texts that MySQL changes, cuts or does not know. In the format of sql-areas.ts. */
export const storedTextAreas: Readonly<Record<string, readonly string[]>> = {
  'defaults of new columns with quotes, backslashes and line ends': [
    `CREATE TABLE st (id int); INSERT INTO st VALUES (1)`,
    ...awkward.map(
      (text, index) =>
        `ALTER TABLE st ADD t${String(index)} text DEFAULT ${text}, ADD v${String(index)} varchar(20) NOT NULL DEFAULT ${text}`,
    ),
    String.raw`ALTER TABLE st ADD j jsonb DEFAULT '{"a": "x\ny"}', ADD a text[] DEFAULT '{"c\"d"}'`,
    `SELECT * FROM st`,
    `DROP TABLE st`,
  ],
  'unique indexes with quotes, backslashes and line ends': [
    ...awkward.flatMap((text) => [
      `CREATE TABLE st (id int, s varchar(20), n int)`,
      `CREATE UNIQUE INDEX st_partial ON st (id) WHERE s = ${text}`,
      `INSERT INTO st VALUES (1, ${text}, 1), (1, 'other', 2)`,
      `INSERT INTO st VALUES (1, ${text}, 3) ON CONFLICT DO NOTHING`,
      `INSERT INTO st VALUES (1, ${text}, 4) ON CONFLICT (id) WHERE s = ${text} DO UPDATE SET n = 5`,
      `CREATE UNIQUE INDEX st_expression ON st (coalesce(s, ${text}))`,
      `INSERT INTO st VALUES (2, NULL, 6) ON CONFLICT DO NOTHING`,
      `SELECT * FROM st`,
      `DROP TABLE st`,
    ]),
    `CREATE TABLE st (id int, s varchar(20))`,
    String.raw`CREATE UNIQUE INDEX ON st (id) WHERE s LIKE 'a\_b%'`,
    `INSERT INTO st VALUES (1, 'a_b'), (1, 'a_bc'), (2, 'axb'), (2, 'axbc') ON CONFLICT DO NOTHING`,
    `SELECT * FROM st`,
    `DROP TABLE st`,
  ],
  'foreign keys with names that MySQL cuts off in its errors': [
    `CREATE TABLE ${long} (id int PRIMARY KEY, a_long_name_of_a_column int REFERENCES ${long} INITIALLY DEFERRED, other int REFERENCES ${long})`,
    `BEGIN; INSERT INTO ${long} VALUES (1, 2); INSERT INTO ${long} VALUES (2, 1); COMMIT`,
    `UPDATE ${long} SET other = 9 WHERE id = 1 RETURNING id`,
    `SELECT * FROM ${long}`,
    `DROP TABLE ${long}`,
  ],
  'conditions without columns, with operators that a shard lacks': [
    `CREATE TABLE st (id int PRIMARY KEY); INSERT INTO st VALUES (1)`,
    `SELECT * FROM st WHERE current_setting('TimeZone') ~ '.'`,
    `SELECT * FROM st WHERE id = 1 AND to_tsvector('a b') @@ plainto_tsquery('b')`,
    `SELECT (SELECT id FROM st WHERE t ~ 'a') FROM (VALUES ('a'), ('b')) AS v (t)`,
    `DROP TABLE st`,
  ],
  'NULLS NOT DISTINCT for an array': [
    `CREATE TABLE st (a int[] UNIQUE NULLS NOT DISTINCT)`,
    `INSERT INTO st VALUES (NULL), ('{}'), ('{1}'), (NULL), ('{1}') ON CONFLICT DO NOTHING`,
    `SELECT * FROM st`,
    `DROP TABLE st`,
  ],
  'numbers of a partitioned table become a long varchar': [
    `CREATE TABLE st (id int, n int) PARTITION BY LIST (id)`,
    `CREATE TABLE st_all PARTITION OF st DEFAULT`,
    `INSERT INTO st VALUES (1, 5)`,
    `ALTER TABLE st ALTER n TYPE varchar(2000)`,
    `SELECT n || 'x' FROM st`,
    `DROP TABLE st`,
  ],
  'narrower types that MySQL stores like the wider ones': narrower.flatMap(([from, value, to]) => [
    `CREATE TABLE st (c ${from}); INSERT INTO st VALUES (${value})`,
    `ALTER TABLE st ALTER c TYPE ${to}`,
    `SELECT c::text FROM st`,
    `DROP TABLE st`,
  ]),
};
