/** Tables with every kind of index, and statements that PostgreSQL answers from a few of their rows. */

const rowsOfTable = 4000;

export const columns =
  'grp, email, login, name, icu, essay, code, price, ip, created, seen, day, score, flag, state, attrs, tags, words, span';

const indexes = [
  '(lower(email))',
  '(login)',
  '(name)',
  '(icu DESC NULLS LAST)',
  '(essay)',
  '(price)',
  '(ip)',
  '(created, id)',
  '(seen)',
  '(day)',
  '(score DESC NULLS LAST)',
  '(flag)',
  '(grp, seen)',
  '(grp, day DESC)',
  '(grp, lower(name))',
  '(code text_pattern_ops)',
  "((attrs->>'sku'))",
  "(id) WHERE state = 'new'",
  'USING hash (md5(email))',
  'USING gin (name gin_trgm_ops)',
  'USING gin (attrs)',
  'USING gin (tags)',
  'USING gin (words)',
  'USING gist (grp, span)',
];

const definition = `(id bigint PRIMARY KEY, grp int NOT NULL, email text NOT NULL, login citext, name text,
  icu text COLLATE "en-x-icu", essay text COLLATE "en-x-icu", code varchar(40), price numeric, ip inet, created timestamptz NOT NULL,
  seen timestamp, day date, score float8, flag boolean, state text, attrs jsonb, tags text[], words tsvector, span int4range)`;

export const create = (kind: string, table: string, options = ''): string =>
  `CREATE ${kind} ${table} ${definition} ${options}; ${indexes.map((index) => `CREATE INDEX ON ${table} ${index};`).join('')}`;

/** Essays begin alike in groups of five, for longer than a sort key has their order. */
export const fill = (table: string): string =>
  `INSERT INTO ${table} SELECT g, g % 4, 'User' || g || '@Example.org', 'Login' || g, CASE WHEN g % 1000 > 0 THEN md5(g::text) END,
    CASE WHEN g % 1000 > 0 THEN initcap(md5((g + 1)::text)) END, lpad((g / 5)::text, 5, '0') || repeat('x', 300) || md5(g::text), 'c' || g,
    g / 100.0, '10.0.0.0'::inet + g, '2024-01-01'::timestamptz + g * interval '1 hour',
    CASE WHEN g % 500 > 3 THEN '2024-01-01'::timestamp + g * interval '1 hour' END, '2000-01-01'::date + g, nullif(g % 1999, 0) / 4.0 + g / 1e6,
    g % 400 = 0, CASE WHEN g % 100 = 0 THEN 'new' ELSE 'done' END,
    jsonb_build_object('sku', 'S' || g, 'ref', jsonb_build_object('k', g % 1001)), ARRAY['t' || g % 997, 'all'],
    to_tsvector('simple', 'w' || g % 991), int4range(g * 10, g * 10 + 15) FROM generate_series(1, ${String(rowsOfTable)}) AS g`;

export interface Scan {
  /** On table `item`. Values in braces become parameters in a generic plan. */
  readonly query: string;
  /** The end of the name that EXPLAIN shows. */
  readonly index: string;
  /** The most that the shard reads of one table or partition; default: 60. */
  readonly rows?: number;
  /** The most for one table or partition; default: 1. */
  readonly statements?: number;
}

const found = (condition: string, index: string, more: Partial<Scan> = {}): Scan => ({
  query: `SELECT id FROM item WHERE ${condition} ORDER BY id::float8`,
  index,
  ...more,
});

/** A search of several terms first asks which one is the rarest. */
const terms = { statements: 2 };

export const searches: readonly Scan[] = [
  found("lower(email) = {'user777@example.org'}", 'lower_idx'),
  found("lower(email) IN ({'user7@example.org'}, {'user8@example.org'})", 'lower_idx'),
  found("lower(email) = ANY ({ARRAY['user7@example.org', NULL]}::text[])", 'lower_idx'),
  found('lower(email) = {NULL}::text OR id = {5}', 'pkey'),
  found("login = {'login777'}", 'login_idx'),
  found("attrs->>'sku' = {'S2424'}", 'expr_idx'),
  found(`attrs @> {'{"ref":{"k":77}}'}`, 'attrs_idx', terms),
  found("tags @> {ARRAY['all', 't77']}", 'tags_idx', terms),
  found("tags && {ARRAY['t7', 't8']}", 'tags_idx', terms),
  found("words @@ to_tsquery('simple', {'w77'})", 'words_idx', terms),
  found("name ILIKE {'%abc1%'}", 'name_idx1', { ...terms, rows: 100 }),
  found("name ~* {'C4CA4|C81E7|ECCBC'}", 'name_idx1', { ...terms, rows: 50 }),
  found('grp = {1} AND span @> {777}::int', 'span_idx', { rows: 100 }),
  found('price BETWEEN {10} AND {10.2}', 'price_idx'),
  found("ip = {'10.0.3.3'}", 'ip_idx'),
  found("ip << '10.0.3.0/29'", 'ip_idx'),
  found('icu IS NULL', 'icu_idx'),
  found("md5(email) = md5({'User5@Example.org'})", 'md5_idx'),
  found("state = 'new'", 'id_idx'),
  found("lower(email) = {'user7@example.org'} OR login = {'login9'} OR id = {11}", 'login_idx'),
  found("tags @> {ARRAY['t77']} OR price = {0.05}", 'tags_idx', terms),
  found("code ^@ 'c123'", 'code_idx'),
  found("code ~ '^c123[0-4]'", 'code_idx'),
  found('id < ANY ({ARRAY[3, NULL, 9, -1]}::int[])', 'pkey'),
  found('id >= ANY ({ARRAY[3995, 5000000000, 3990]}::bigint[])', 'pkey'),
  found("id = {5} OR day > ANY ({'{}'}::date[])", 'day_idx'),
  found("seen <= ANY ({'{2024-01-02, -infinity, 2024-01-01}'}::timestamptz[])", 'seen_idx'),
  found("score > ANY ({'{NaN, 499}'}::float8[])", 'score_idx'),
  found('price < ANY ({ARRAY[0.03, 0.09]}::numeric[])', 'price_idx'),
  found('flag IS TRUE', 'flag_idx'),
  found("seen BETWEEN {'2024-03-30 20:00Z'}::timestamptz AND {'2024-03-31 05:00Z'}::timestamptz", 'seen_idx'),
  found("created >= {'2024-03-31'}::date AND created < {'2024-04-01'}::date", 'created_id_idx'),
  found("day > {'2000-02-01 12:00'}::timestamp AND day <= {'2000-02-05 00:00Z'}::timestamptz", 'day_idx'),
  found("score > {499}::float8 AND score < {'NaN'}::float8", 'score_idx'),
  { query: "SELECT count(*) FROM item WHERE lower(email) = {'user777@example.org'}", index: 'lower_idx' },
  { query: "SELECT count(*) FROM item WHERE state = 'new'", index: 'id_idx' },
];

/** The statements that begin and end the snapshot of a query that reads a shard several times. */
const snapshot = 5;

export const firstRows: readonly Scan[] = [
  { query: 'SELECT id FROM item ORDER BY id DESC LIMIT {20} OFFSET {3}', index: 'pkey' },
  { query: 'SELECT name FROM item ORDER BY name LIMIT {20}', index: 'name_idx' },
  { query: 'SELECT id FROM item ORDER BY name DESC, id DESC LIMIT {20}', index: 'name_idx' },
  { query: 'SELECT icu FROM item ORDER BY icu DESC NULLS LAST LIMIT {20}', index: 'icu_idx' },
  { query: 'SELECT icu FROM item ORDER BY icu NULLS FIRST LIMIT {20}', index: 'icu_idx' },
  { query: 'SELECT essay FROM item ORDER BY essay LIMIT {6}', index: 'essay_idx', rows: 100, statements: 2 },
  { query: 'SELECT essay FROM item ORDER BY essay DESC LIMIT {3}', index: 'essay_idx', statements: 2 },
  { query: 'SELECT price FROM item WHERE price > {7} ORDER BY price LIMIT {10}', index: 'price_idx' },
  { query: 'SELECT name FROM item WHERE grp = {1} ORDER BY lower(name) LIMIT {10}', index: 'grp_lower_idx' },
  {
    query:
      "SELECT name FROM item WHERE (grp, lower(name)) > ({1}, {'f'}) ORDER BY grp, lower(name) LIMIT {10}",
    index: 'grp_lower_idx',
  },
  { query: 'SELECT seen FROM item ORDER BY seen LIMIT {20}', index: 'seen_idx' },
  { query: 'SELECT id FROM item ORDER BY seen DESC, id DESC LIMIT {40}', index: 'seen_idx', rows: 100 },
  { query: 'SELECT seen FROM item WHERE grp = {1} ORDER BY seen DESC LIMIT {20}', index: 'grp_seen_idx' },
  {
    query: "SELECT seen FROM item WHERE grp = {1} AND seen < {'2024-02-01'} ORDER BY seen DESC LIMIT {20}",
    index: 'grp_seen_idx',
  },
  ...[
    'ORDER BY grp, seen',
    'ORDER BY grp DESC, seen DESC',
    "WHERE (grp, seen) > ({1}, {'2024-06-10'}) ORDER BY grp, seen",
    "WHERE (grp, seen) < ({2}, {'2024-01-02'}) ORDER BY grp DESC, seen DESC",
  ].map((rest) => ({
    query: `SELECT grp, seen FROM item ${rest} LIMIT {20}`,
    index: 'grp_seen_idx',
    rows: 100,
    statements: 2,
  })),
  { query: 'SELECT day FROM item WHERE grp = {1} ORDER BY day LIMIT {20}', index: 'grp_day_idx' },
  { query: 'SELECT min(day) FROM item WHERE grp = {1}', index: 'grp_day_idx' },
  {
    query: 'SELECT EXISTS (SELECT FROM item WHERE price > {39}), EXISTS (SELECT FROM item WHERE grp = 9)',
    index: 'price_idx',
    statements: 2 + snapshot,
  },
  { query: 'SELECT score FROM item ORDER BY score DESC NULLS LAST LIMIT {20}', index: 'score_idx' },
  {
    query: "SELECT id FROM item WHERE (created, id) > ({'2024-03-01'}, {5}) ORDER BY created, id LIMIT {20}",
    index: 'created_id_idx',
  },
  { query: "SELECT id FROM item WHERE state = 'new' ORDER BY id LIMIT {10}", index: 'id_idx' },
  { query: 'SELECT min(price), max(icu), max(seen) FROM item', index: 'price_idx', statements: 3 + snapshot },
  {
    query: "SELECT id FROM item WHERE email ~ '7@' ORDER BY id LIMIT {5}",
    index: 'pkey',
    rows: 250,
    statements: 2,
  },
];

/** The number of rows that these need is not known. The snapshot of a query takes statements too. */
const asNeeded = { rows: 450, statements: 10 };

export const belowOtherNodes: readonly Scan[] = [
  { query: 'SELECT id FROM item ORDER BY name, price LIMIT 5', index: 'name_idx', ...asNeeded },
  {
    query: 'SELECT DISTINCT ON (grp, seen) grp, seen FROM item ORDER BY grp DESC, seen DESC LIMIT 12',
    index: 'grp_seen_idx',
    ...asNeeded,
  },
  {
    query: 'SELECT DISTINCT ON (price) price FROM item ORDER BY price LIMIT 5',
    index: 'price_idx',
    ...asNeeded,
  },
  {
    query: 'SELECT essay, rank() OVER (ORDER BY essay) FROM item ORDER BY essay LIMIT 12',
    index: 'essay_idx',
    ...asNeeded,
  },
  {
    query: 'SELECT seen, count(*) FROM item GROUP BY seen ORDER BY seen DESC LIMIT 12',
    index: 'seen_idx',
    ...asNeeded,
  },
  {
    query:
      'SELECT id FROM item JOIN (VALUES (1), (7)) AS v (n) ON id % 10 + 0.0 < n AND id % 5 = 0 ORDER BY id LIMIT 10',
    index: 'pkey',
    ...asNeeded,
  },
  {
    query:
      "SELECT id FROM item JOIN (VALUES ('user7@example.org'), ('user9@example.org')) AS v (e) ON lower(email) = e ORDER BY 1",
    index: 'lower_idx',
    statements: 1 + snapshot,
  },
  {
    query:
      "SELECT id FROM (VALUES ('t7'), ('t9')) AS v (t), LATERAL (SELECT id FROM item WHERE tags @> ARRAY[t] OFFSET 0) AS s ORDER BY 1",
    index: 'tags_idx',
    statements: 6,
  },
];

/** What follows the name of table `sparse`, whose native indexes have NULLs in every column. */
export const sparseRows = `(id int PRIMARY KEY, a varchar(9), b real, c date); CREATE INDEX ON sparse (a, b, c);
    CREATE INDEX ON sparse (c NULLS FIRST, b DESC); INSERT INTO sparse SELECT g, CASE WHEN g % 97 > 0 THEN 'it''s ' || g % 3 END,
    CASE WHEN g % 89 > 0 THEN g % 5 / 10.0 END, CASE WHEN g % 83 > 0 THEN '2024-01-01'::date + g % 7 END FROM generate_series(1, 3000) AS g`;

const sparseOrders = [
  ['a, b, c, id', 'a_b_c_idx'],
  ['a DESC, b DESC, c DESC, id DESC', 'a_b_c_idx'],
  ['a NULLS FIRST, b NULLS FIRST, c, id', 'a_b_c_idx'],
  ['a DESC NULLS LAST, b DESC, c DESC NULLS LAST, id DESC', 'a_b_c_idx'],
  ['c NULLS FIRST, b DESC, id', 'c_b_idx'],
  ['c DESC NULLS LAST, b, id DESC', 'c_b_idx'],
] as const;

export const ofSparse: readonly Scan[] = sparseOrders.flatMap(([order, index]) =>
  [
    { rest: `ORDER BY ${order} LIMIT 5`, rows: 400 },
    { rest: `ORDER BY ${order} LIMIT 30 OFFSET 25`, rows: 1000 },
    { rest: `WHERE id % 4 + 0.0 < 1 ORDER BY ${order} LIMIT 12`, rows: 1500 },
    { rest: `ORDER BY ${order} LIMIT 50 OFFSET 190`, rows: 3500 },
  ].map(({ rest, rows: most }) => ({
    query: `SELECT id FROM sparse ${rest}`,
    index,
    rows: most,
    statements: 4,
  })),
);

/** The braces of JSON and of arrays stand in quotes. */
const value = /\{((?:'[^']*'|[^{}'])*)\}(?=(?:[^']*'[^']*')*[^']*$)/g;

export const withConstants = (query: string): string => query.replaceAll(value, '($1)');

/** The statement that prepares the query, and the one that executes it. */
export function withParameters(query: string, name: string): readonly [string, string] {
  const values: string[] = [];
  const text = query.replaceAll(value, (_, literal: string) => `$${String(values.push(literal))}`);
  return [
    `PREPARE ${name} AS ${text}`,
    `EXECUTE ${name}${values.length === 0 ? '' : `(${values.join(', ')})`}`,
  ];
}
