/** Each column is a function of the row's number `g`. None has an index, except `name`, which has long values. */
const columns: readonly (readonly [string, string, string])[] = [
  ['n', 'int', 'nullif(g - 2000, 7)'],
  ['wide', 'bigint', '(g - 2000) * 4000000000000000'],
  ['tiny', 'smallint', 'g % 3'],
  ['note', 'text', `'it''s \\ ü😀 ' || g || repeat(' ', g % 2)`],
  ['code', 'varchar(9)', `CASE WHEN g % 2 = 0 THEN 'a' ELSE 'A' END || g / 2`],
  ['padded', 'char(8)', `'p' || g`],
  ['name', 'text UNIQUE', `repeat('x', (g % 50 = 0)::int * 1500) || g`],
  ['bytes', 'bytea', `'\\x0027'::bytea || int4send(g)`],
  ['token', 'uuid', 'md5(g::text)::uuid'],
  ['price', 'numeric(8,2)', 'g / 4.0'],
  ['day', 'date', `date '2000-01-01' + g`],
  ['moment', 'timestamptz', `timestamptz '2000-01-01Z' + g * interval '1.5 s'`],
  ['ratio', 'float8', 'g / 8.0'],
];

const definitions = columns.map(([name, type]) => `${name} ${type}`).join(', ');

const rows = (numbers: string): string =>
  `SELECT g, ${columns.map(([, , value]) => value).join(', ')} FROM generate_series(${numbers}) AS g`;

/**
 * `large` and `spread` have 4,000 rows, `third` has every third of them and `few` every hundredth. The tables are on both shards, or
 * temporary ones with the same names and rows.
 */
export function keyFilterTables(isSharded: boolean): string {
  const table = isSharded ? 'TABLE' : 'TEMPORARY TABLE';
  const on = (shard: number): string => (isSharded ? `WITH (shard = ${String(shard)})` : '');
  const partition = (name: string, of: string, bounds: string, shard: number): string =>
    `CREATE ${table} ${name} PARTITION OF ${of} ${bounds} ${on(shard)};`;
  return `
    CREATE ${table} large (id int PRIMARY KEY, ${definitions}) ${on(2)}; INSERT INTO large ${rows('1, 4000')};
    CREATE ${table} third (id int PRIMARY KEY, ${definitions}) ${on(1)}; INSERT INTO third ${rows('3, 4000, 3')};
    CREATE ${table} few (id int PRIMARY KEY, ${definitions}) ${on(1)}; INSERT INTO few ${rows('7, 4000, 100')};
    CREATE ${table} spread (id int, n int, note text) PARTITION BY RANGE (n);
    CREATE ${table} spread_low PARTITION OF spread FOR VALUES FROM (MINVALUE) TO (0) PARTITION BY HASH (n);
    ${partition('spread_0', 'spread_low', 'FOR VALUES WITH (MODULUS 2, REMAINDER 0)', 1)}
    ${partition('spread_1', 'spread_low', 'FOR VALUES WITH (MODULUS 2, REMAINDER 1)', 2)}
    ${partition('spread_2', 'spread', 'FOR VALUES FROM (0) TO (1000)', 1)}
    ${partition('spread_3', 'spread', 'DEFAULT', 2)}
    INSERT INTO spread SELECT id, n, note FROM large;
    ANALYZE large, third, few, spread`;
}

/** Statements on a table `@` with 4,000 rows, of which they need about 40. */
export const filteredJoins: readonly string[] = [
  'SELECT f.id, l.id FROM few f JOIN @ l ON l.n = f.n',
  'SELECT f.id, l.id FROM few f LEFT JOIN @ l ON l.n = f.n',
  'SELECT f.id FROM few f WHERE EXISTS (SELECT FROM @ l WHERE l.n = f.n)',
  'SELECT f.id FROM few f WHERE NOT EXISTS (SELECT FROM @ l WHERE l.n = f.id)',
  'SELECT id FROM @ WHERE n IN (SELECT n + 1 FROM few)',
  'SELECT f.id, l.id FROM few f JOIN @ l ON l.n = f.n AND l.note = f.note',
  'SELECT k, l.id FROM generate_series(-4000000000, 4000000000, 200000000) AS k JOIN @ l ON l.n = k',
  'SELECT f.id, l.c FROM few f JOIN (SELECT n, count(*) AS c FROM @ GROUP BY n) l ON l.n = f.n',
  `SELECT f.id, l.c FROM few f JOIN (SELECT n, string_agg(note, '') AS c FROM @ GROUP BY n) l ON l.n = f.n`,
];

/** Statements whose result would change if a filter removed a row of `@`, or kept the keys of an earlier run. */
export const delicateJoins: readonly string[] = [
  'SELECT l.id, f.id FROM @ l LEFT JOIN few f ON l.n = f.n',
  'SELECT l.id, f.id FROM @ l FULL JOIN few f ON l.n = f.id',
  'SELECT id FROM @ l WHERE NOT EXISTS (SELECT FROM few WHERE n = l.n)',
  'SELECT id FROM few WHERE n NOT IN (SELECT n FROM @ WHERE id > 1000)',
  'SELECT l.id FROM few f JOIN (SELECT * FROM @ ORDER BY id LIMIT 2000) l ON l.n = f.n',
  'SELECT l.r FROM few f JOIN (SELECT n, rank() OVER (ORDER BY id) AS r FROM @) l ON l.n = f.n',
  'SELECT l.n FROM few f JOIN (SELECT DISTINCT ON (id / 3) n FROM @ ORDER BY id / 3, id) l ON l.n = f.n',
  'SELECT l.n FROM few f JOIN (SELECT min(n) AS n FROM @ GROUP BY id / 3) l ON l.n = f.n',
  'SELECT f.id, l.c FROM few f JOIN (SELECT n, count(*) AS c FROM @ GROUP BY ROLLUP (n)) l ON coalesce(l.n, -1993) = f.n',
  'WITH l AS MATERIALIZED (SELECT n FROM @) SELECT f.id, (SELECT count(*) FROM l) FROM few f JOIN l ON l.n = f.n',
  'SELECT f.id, x.id FROM few f JOIN (third t LEFT JOIN @ x ON x.id = t.id) ON x.n = f.n',
  `SELECT r, (SELECT sum(l.id) FROM @ l JOIN (SELECT n + r AS n FROM few WHERE id < r * 900 OFFSET 0) f ON l.n = f.n)
     FROM generate_series(0, 4) AS r`,
  `SELECT r, (SELECT sum(l.id) FROM (SELECT * FROM @ ORDER BY md5(note) OFFSET 0) l JOIN few f ON l.n = f.n WHERE f.id % 3 = r)
     FROM generate_series(0, 2) AS r`,
  `SELECT r, (SELECT sum(l.id) FROM @ l JOIN few f ON l.n = f.n WHERE l.id % 3 = r) FROM generate_series(0, 2) AS r`,
  `WITH RECURSIVE t (n) AS (SELECT 1990 UNION ALL SELECT l.id - 1999 FROM t JOIN @ l ON l.n = t.n) SELECT n FROM t`,
];
