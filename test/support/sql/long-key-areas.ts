/** Values that are too long for a key of MySQL. A statement succeeds unless it begins with `--fails`. */

/** Around the lengths at which a column of 768 or 384 characters, and one of 3072 bytes, stores a value in another way. */
const lengths =
  '0, 1, 319, 320, 321, 383, 384, 385, 703, 704, 705, 767, 768, 769, 3007, 3008, 3071, 3072, 3073';

const mark = "'~kluster$digest~'";
const standInOf = (value: string): string =>
  `left(${value}, 704) || ${mark} || left(encode(sha256(convert_to(${value}, 'UTF8')), 'hex'), 48)`;

const long = "repeat('x', 769)";
const x = (length: number, end: string): string => `repeat('x', ${String(length)}) || '${end}'`;

export const longWords = `CREATE TEMP TABLE word AS SELECT row_number() OVER (ORDER BY v COLLATE "C")::int AS n, v FROM (
  SELECT repeat('x', length) AS v FROM unnest(ARRAY[${lengths}, 100000]) AS length
  UNION SELECT repeat('x', length) || last FROM unnest(ARRAY[383, 704, 767, 3100]) AS length, unnest(ARRAY['a', 'b', 'z', '€', ' ', '%']) AS last
  UNION SELECT repeat('😀', length) || last FROM unnest(ARRAY[703, 704, 767, 768, 900]) AS length, unnest(ARRAY['', '''', '\\']) AS last
  UNION SELECT ${standInOf(long)} UNION SELECT ${standInOf(long)} || 'a' UNION SELECT 'a' UNION SELECT 'y') AS words`;

const limits = [
  "'x'",
  x(704, ''),
  x(704, 'b'),
  x(767, 'b'),
  long,
  x(3100, 'b'),
  standInOf(long),
  "repeat('😀', 900)",
];

const tables = [
  'CREATE TABLE page (url text PRIMARY KEY, n int, kind int) WITH (shard = 1)',
  'INSERT INTO page SELECT v, n, n % 3 FROM word',
  'CREATE TABLE pair (a text, b text, n int, PRIMARY KEY (a, b)) WITH (shard = 1)',
  'INSERT INTO pair SELECT a.v, b.v, a.n * 100 + b.n FROM word a, word b WHERE (a.n + b.n) % 17 = 0 AND length(a.v || b.v) < 9000',
  'CREATE TABLE note (n int PRIMARY KEY, body text, code text UNIQUE, short varchar(400), seal bytea UNIQUE) WITH (shard = 1)',
  "INSERT INTO note SELECT n, v, CASE WHEN n % 7 > 0 THEN v END, left(v, 400), convert_to(v, 'UTF8') FROM word",
];

const contents = ['SELECT * FROM page', 'SELECT * FROM pair', 'SELECT * FROM note'];
const dropTables = 'DROP TABLE page, pair, note';

const orders = [
  'n FROM page ORDER BY url',
  'n FROM page ORDER BY url DESC',
  'n FROM page ORDER BY kind DESC, url',
  'n FROM pair ORDER BY a, b',
  'n FROM pair ORDER BY a DESC, n % 2, b',
  'n FROM note ORDER BY code DESC, n',
  'n FROM note ORDER BY seal',
  'count(*), min(n) FROM pair GROUP BY a ORDER BY a',
  'page.n FROM page JOIN note ON code = url ORDER BY url',
];

const queries = [
  ...contents,
  ...limits.flatMap((limit) => [
    ...['=', '<>', '<', '<=', '>', '>=', 'IS DISTINCT FROM'].map(
      (sign) => `SELECT n FROM note WHERE code ${sign} ${limit}`,
    ),
    `SELECT n FROM page WHERE url = (SELECT ${limit})`,
    `SELECT n FROM page WHERE (SELECT ${limit}) >= url`,
    `SELECT n FROM page WHERE NOT (url > (SELECT ${limit}) AND n > 3)`,
    `SELECT n FROM page WHERE url IN ('a', ${limit})`,
    `SELECT n FROM page WHERE url <> ALL ((SELECT ARRAY['a', ${limit}])::text[])`,
    `SELECT n FROM note WHERE seal = convert_to(${limit}, 'UTF8')`,
    `SELECT n FROM note WHERE seal < convert_to(${limit}, 'UTF8')`,
    `SELECT n FROM page WHERE url LIKE ${limit} || '%'`,
    `SELECT n FROM page WHERE url NOT LIKE ${limit} || '_'`,
    `--sorted SELECT n FROM page WHERE url > ${limit} ORDER BY url LIMIT 3`,
  ]),
  "SELECT n FROM page WHERE url LIKE '%b' OR url LIKE 'x%\\%' OR url LIKE '%kluster%'",
  `SELECT n FROM page WHERE url LIKE ${x(383, '\\%%')}`,
  'SELECT n FROM page WHERE length(url) > 768',
  'SELECT n, code IS NULL FROM note WHERE code = body OR code IS NULL',
  'SELECT n FROM pair WHERE a < b',
  'SELECT min(url), max(url) FROM page',
  `SELECT kind, min(url), max(url), count(DISTINCT url) FROM page WHERE url < 'y' GROUP BY kind`,
  'SELECT a, count(b), count(DISTINCT b) FROM pair GROUP BY a',
  'SELECT DISTINCT b FROM pair',
  'SELECT a, length(a), max(a), count(*) FROM pair GROUP BY a, length(a), n % 2',
  'SELECT code, count(*) FROM page LEFT JOIN note ON note.n = page.n + 3 GROUP BY code',
  '--sorted SELECT a, count(*) FROM pair GROUP BY a ORDER BY count(*) DESC, a LIMIT 30',
  ...['code', 'body', 'short'].map(
    (column) => `SELECT page.n, note.n FROM page JOIN note ON url = ${column}`,
  ),
  'SELECT page.n, pair.n FROM page LEFT JOIN pair ON url = b',
  'SELECT page.n FROM page WHERE EXISTS (SELECT FROM pair WHERE a = url)',
  'SELECT page.n FROM page WHERE url NOT IN (SELECT a FROM pair)',
  'SELECT word.n, (SELECT n FROM page WHERE url = v) FROM word',
  'SELECT word.n, page.n FROM word JOIN page ON url = v',
  'SELECT word.n, pair.n FROM word JOIN pair ON a = v WHERE word.n % 5 = 0',
  ...orders.flatMap((order) =>
    ['', 'LIMIT 2', 'LIMIT 17', 'LIMIT 4 OFFSET 20', 'OFFSET 25', 'LIMIT (SELECT 22)'].map(
      (limit) => `--sorted SELECT ${order} ${limit}`,
    ),
  ),
  '--sorted SELECT n FROM page ORDER BY url LIMIT 22 FOR UPDATE',
];

const changes = [
  `--fails INSERT INTO page VALUES (${long})`,
  `--fails INSERT INTO page VALUES (${standInOf(long)})`,
  `--fails UPDATE note SET code = ${long} WHERE n = 1 RETURNING n`,
  `INSERT INTO page SELECT v, -1 FROM word UNION ALL SELECT ${x(900, 'new')}, -2 ON CONFLICT DO NOTHING`,
  'INSERT INTO page SELECT v, n FROM word ON CONFLICT (url) DO UPDATE SET kind = length(page.url) RETURNING url',
  `INSERT INTO note (n, code) VALUES (0, ${long}) ON CONFLICT (code) DO UPDATE SET code = note.code || 'more'`,
  `UPDATE page SET url = ${x(900, 'set')} WHERE url = 'a'`,
  `UPDATE page SET url = 'short' WHERE url = ${long}`,
  `UPDATE note SET code = NULL WHERE code = ${x(3100, 'a')}`,
  "UPDATE page SET url = url || '!' || n WHERE n % 2 = 0",
  'UPDATE page SET n = n + length(md5(url)) RETURNING url, n',
  'UPDATE note SET code = body WHERE code IS NULL',
  'UPDATE note SET body = code',
  'UPDATE pair SET n = word.n FROM word WHERE a = v',
  `DELETE FROM pair WHERE b > ${x(767, 'b')}`,
  "DELETE FROM page WHERE md5(url) < '4' RETURNING url",
  ...contents,
];

const under = (level: string, statements: readonly string[]): readonly string[] => [
  `SET default_transaction_isolation = '${level}'`,
  ...tables,
  ...statements,
  dropTables,
  'RESET default_transaction_isolation',
];

const referenceContents = ['SELECT * FROM site', 'SELECT * FROM visit', 'SELECT * FROM tag'];

const references = (shard: number, timing: string): readonly string[] => [
  'CREATE TABLE site (url text PRIMARY KEY) WITH (shard = 1)',
  `CREATE TABLE visit (n int PRIMARY KEY, url text REFERENCES site ON UPDATE CASCADE ON DELETE SET NULL ${timing}) WITH (shard = ${String(shard)})`,
  `CREATE TABLE tag (url text REFERENCES site ON DELETE CASCADE ON UPDATE CASCADE, name text, PRIMARY KEY (url, name)) WITH (shard = ${String(shard)})`,
  'INSERT INTO site SELECT v FROM word',
  'INSERT INTO visit SELECT * FROM word',
  "INSERT INTO tag SELECT v, 'name' FROM word",
  `--fails INSERT INTO visit VALUES (0, ${x(900, 'none')})`,
  `--fails UPDATE visit SET url = ${x(900, 'none')} WHERE n = 1`,
  `UPDATE visit SET url = ${x(3100, 'z')} WHERE n = 1`,
  `UPDATE site SET url = ${x(900, 'longer')} WHERE url = 'a'`,
  `UPDATE site SET url = 'shorter' WHERE url = ${long}`,
  `DELETE FROM site WHERE url IN (${x(3100, 'a')}, ${x(383, 'a')}, ${x(704, 'a')})`,
  ...referenceContents,
  'DROP TABLE site, visit, tag',
];

const stored = [
  'SELECT * FROM doc',
  'SELECT n FROM doc WHERE v IN (SELECT v FROM word)',
  `SELECT n FROM doc WHERE v = ${long}`,
];
const afterEach = (statements: readonly string[]): readonly string[] =>
  statements.flatMap((one) => [one, ...stored]);

const definitions = (smallRows: number): readonly string[] => [
  `SET kluster.small_table_rows = ${String(smallRows)}; SET kluster.online_rewrites = off`,
  'CREATE TABLE doc (gone int, n int, v text) WITH (shard = 1)',
  'INSERT INTO doc SELECT 0, * FROM word WHERE length(v) < 5000',
  ...afterEach([
    'ALTER TABLE doc DROP gone, ADD PRIMARY KEY (v)',
    'ALTER TABLE doc RENAME v TO w; ALTER TABLE doc RENAME w TO v',
    'ALTER TABLE doc ALTER n TYPE bigint USING n + length(v)',
    'ALTER TABLE doc ADD rest text NOT NULL DEFAULT $$r$$, DROP CONSTRAINT doc_pkey, ADD PRIMARY KEY (v, rest)',
    'ALTER TABLE doc DROP CONSTRAINT doc_pkey',
    'ALTER TABLE doc ALTER v DROP NOT NULL, DROP rest',
    'CREATE UNIQUE INDEX once ON doc (v)',
    `CREATE INDEX ON doc (md5(v)); ANALYZE doc; SELECT n FROM doc WHERE md5(v) = md5(${long})`,
    '--fails ALTER TABLE doc ALTER v TYPE varchar(2000)',
    'ALTER TABLE doc ALTER v TYPE varchar(4000)',
    "ALTER TABLE doc ALTER v TYPE text USING replace(v, 'b', 'bb')",
    "ALTER TABLE doc ALTER v TYPE bytea USING convert_to(v, 'UTF8'); ALTER TABLE doc ALTER v TYPE text USING convert_from(v, 'UTF8')",
    `BEGIN; DELETE FROM doc WHERE length(v) > 700; DROP INDEX once; INSERT INTO doc VALUES (0, ${long});
     ALTER TABLE doc ADD UNIQUE (v); ROLLBACK`,
    'CREATE TABLE link (v text REFERENCES doc (v), name text, PRIMARY KEY (v, name)) WITH (shard = 1)',
    "INSERT INTO link SELECT v, 'name' FROM doc",
    `--fails DELETE FROM doc WHERE v = ${x(704, 'a')}`,
    'DROP TABLE link; CREATE TABLE link (v text) WITH (shard = 1); INSERT INTO link SELECT v FROM doc',
    'ALTER TABLE link ADD FOREIGN KEY (v) REFERENCES doc (v) ON DELETE CASCADE',
    `ALTER TABLE link ADD other text DEFAULT ${long} REFERENCES doc (v)`,
    `DELETE FROM doc WHERE v = ${x(3100, 'a')}`,
  ]),
  'SELECT * FROM link',
  'DROP TABLE link; DELETE FROM doc WHERE length(v) > 700',
  ...afterEach([
    'DROP INDEX once',
    'ALTER TABLE doc ADD UNIQUE (v)',
    'ALTER TABLE doc ALTER v TYPE varchar(700)',
  ]),
  'ALTER TABLE doc ADD w text UNIQUE; ALTER TABLE doc DROP w; SELECT * FROM doc',
  'DROP TABLE doc; RESET kluster.small_table_rows; RESET kluster.online_rewrites',
];

export const longKeyAreas: Readonly<Record<string, readonly string[]>> = {
  'queries and changes': under('read committed', [...queries, ...changes]),
  'queries and changes in a snapshot': under('repeatable read', [...queries.slice(-16), ...changes]),
  'foreign keys of a shard': references(1, ''),
  'deferred foreign keys in a snapshot': [
    "SET default_transaction_isolation = 'repeatable read'",
    ...references(1, 'DEFERRABLE INITIALLY DEFERRED'),
    'RESET default_transaction_isolation',
  ],
  'foreign keys between shards': references(2, ''),
  'deferrable keys and exclusion constraints': [
    'CREATE TABLE slot (v text UNIQUE DEFERRABLE, w text UNIQUE, EXCLUDE USING hash (w WITH =))',
    'INSERT INTO slot SELECT v, v FROM word',
    `--fails INSERT INTO slot (v) VALUES (${long})`,
    `BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO slot (v) VALUES (${long}); DELETE FROM slot WHERE w = ${long}; COMMIT`,
    'SELECT * FROM slot',
    'DROP TABLE slot',
  ],
  'definitions of a small table': definitions(1000),
  'definitions of a large table': definitions(0),
  'partitions and mirrored tables': [
    'CREATE TABLE part (v text PRIMARY KEY, n int) PARTITION BY HASH (v)',
    'CREATE TABLE part0 PARTITION OF part FOR VALUES WITH (MODULUS 2, REMAINDER 0)',
    'CREATE TABLE part1 (n int, v text NOT NULL)',
    'ALTER TABLE part ATTACH PARTITION part1 FOR VALUES WITH (MODULUS 2, REMAINDER 1)',
    'INSERT INTO part SELECT v, n FROM word',
    "UPDATE part SET v = v || '!' || n WHERE n % 2 = 0",
    '--sorted SELECT * FROM part ORDER BY v LIMIT 30',
    'CREATE TABLE everywhere (v varchar(5000) PRIMARY KEY, n int) WITH (shard = all)',
    'INSERT INTO everywhere SELECT * FROM part WHERE length(v) < 5000',
    'SELECT part.*, everywhere.n FROM part JOIN everywhere USING (v)',
    'DROP TABLE part, everywhere',
  ],
};
