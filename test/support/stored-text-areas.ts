/** Texts that MySQL would change when it stores them in a definition. */
const awkward = [
  String.raw`'a\b'`,
  `'it''s'`,
  String.raw`E'two\nlines\r\t\x1a'`,
  `'ü😀'`,
  String.raw`'\'') x'`,
];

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

/** Values in definitions, and limits of types that MySQL does not know. In the format of sql-areas.ts. */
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
  'narrower types that MySQL stores like the wider ones': narrower.flatMap(([from, value, to]) => [
    `CREATE TABLE st (c ${from}); INSERT INTO st VALUES (${value})`,
    `ALTER TABLE st ALTER c TYPE ${to}`,
    `SELECT c::text FROM st`,
    `DROP TABLE st`,
  ]),
};
