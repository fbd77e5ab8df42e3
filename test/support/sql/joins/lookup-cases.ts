const events = 'id bigint PRIMARY KEY, person int, at int NOT NULL, note text';
const eventRows = `SELECT g, nullif(g % 1000, 0), g * 7 % 5003, 'n' || g FROM generate_series(1, 5000) AS g`;

/** Tables on both shards, or temporary ones with the same names and rows. */
export function lookupTables(isSharded: boolean): string {
  const table = isSharded ? 'TABLE' : 'TEMPORARY TABLE';
  const on = (shard: number): string => (isSharded ? `WITH (shard = ${String(shard)})` : '');
  return `
    CREATE ${table} person (id int PRIMARY KEY, boss bigint, code varchar(20) UNIQUE, token uuid UNIQUE, born date UNIQUE,
      price numeric(8,2) UNIQUE) ${on(1)};
    INSERT INTO person SELECT g, nullif(g / 4, 0), 'it''s ' || g, md5(g::text)::uuid, date '2000-01-01' + g, g / 4.0
      FROM generate_series(1, 4000) AS g;
    CREATE INDEX ON person (boss);
    CREATE ${table} near (${events}) ${on(1)};
    CREATE ${table} far (${events}) ${on(2)};
    CREATE ${table} parted (${events}) PARTITION BY HASH (id);
    CREATE ${table} parted_0 PARTITION OF parted FOR VALUES WITH (MODULUS 2, REMAINDER 0) ${on(1)};
    CREATE ${table} parted_1 PARTITION OF parted FOR VALUES WITH (MODULUS 2, REMAINDER 1) ${on(2)};
    INSERT INTO near ${eventRows}; INSERT INTO far ${eventRows}; INSERT INTO parted ${eventRows};
    CREATE INDEX ON near (person, at); CREATE INDEX ON far (person, at DESC); CREATE INDEX ON parted (person, at);
    CREATE INDEX ON near (upper(note)); CREATE INDEX ON far (upper(note)); CREATE INDEX ON parted (upper(note));
    CREATE ${table} pair (a int, b varchar(9), n int, PRIMARY KEY (a, b)) ${on(2)};
    INSERT INTO pair SELECT g / 3, 'b' || g % 3, g FROM generate_series(1, 3000) AS g;
    ANALYZE person, near, far, parted, pair`;
}

/** Statements on a table of events `@`, each with the most statements and rows that it may need for one partition. */
export const lookupKinds: readonly (readonly [string, string, number, number])[] = [
  [
    'EXISTS',
    'SELECT id FROM person p WHERE id < 50 AND EXISTS (SELECT FROM @ WHERE person = p.id) ORDER BY 1',
    2,
    400,
  ],
  [
    'NOT EXISTS',
    'SELECT id FROM person p WHERE id BETWEEN 980 AND 1020 AND NOT EXISTS (SELECT FROM @ WHERE person = p.id) ORDER BY 1',
    2,
    400,
  ],
  [
    'EXISTS with another condition',
    'SELECT id FROM person p WHERE id < 150 AND EXISTS (SELECT FROM @ WHERE person = p.id AND at > 4000 OFFSET 0) ORDER BY 1',
    2,
    500,
  ],
  ['IN', 'SELECT id FROM @ WHERE person IN (SELECT id FROM person WHERE boss = 7) ORDER BY 1', 2, 100],
  [
    'EXISTS under OR',
    'SELECT id FROM person p WHERE id < 50 AND (id = 3 OR EXISTS (SELECT FROM @ WHERE person = p.id)) ORDER BY 1',
    2,
    400,
  ],
  [
    'a join',
    'SELECT p.id, e.id FROM person p LEFT JOIN @ e ON e.person = p.boss WHERE p.id < 40 ORDER BY 1, 2',
    2,
    400,
  ],
  [
    'a first page',
    'SELECT e.id, p.code FROM @ e JOIN person p ON p.id = e.person ORDER BY e.id LIMIT 20',
    4,
    400,
  ],
  [
    'a first page without partners',
    'SELECT id FROM @ e WHERE NOT EXISTS (SELECT FROM person WHERE boss = e.id + 990) ORDER BY id LIMIT 20',
    4,
    1000,
  ],
  [
    'a first page with a subquery',
    'SELECT id FROM person p WHERE (SELECT count(*) FROM @ WHERE person = p.id) > 4 ORDER BY id LIMIT 20',
    3,
    900,
  ],
  [
    'a key of an expression',
    `SELECT k, e.id FROM generate_series(1, 30) AS k JOIN @ e ON upper(e.note) = 'N' || k ORDER BY 1`,
    1,
    150,
  ],
  [
    'a filter of an expression',
    `SELECT p.code FROM person p JOIN @ e ON e.person = p.id WHERE upper(e.note) = 'N77'`,
    2,
    20,
  ],
  [
    'a list',
    'SELECT k, e.note FROM unnest(ARRAY[5, NULL, 7, 5, -1, 4999]) AS k LEFT JOIN @ e ON e.id = k ORDER BY 1',
    1,
    20,
  ],
  [
    'an empty list',
    `SELECT e.note FROM generate_series(1, 9) AS k JOIN @ e ON e.id = k WHERE k % 10 = 0`,
    0,
    0,
  ],
  [
    'the latest rows',
    'SELECT p.id, e.id FROM person p, LATERAL (SELECT id FROM @ WHERE person = p.id ORDER BY at DESC LIMIT 2) e WHERE p.id <= 50',
    2,
    450,
  ],
  [
    'a range',
    'SELECT k, e.id FROM generate_series(100, 3000, 100) AS k, LATERAL (SELECT id FROM @ WHERE id > k ORDER BY id LIMIT 2) e',
    1,
    150,
  ],
  [
    'an array of children',
    'SELECT id, ARRAY(SELECT id FROM @ WHERE person = p.id ORDER BY at) FROM person p ORDER BY id LIMIT 50',
    2,
    400,
  ],
  [
    'aggregates',
    "SELECT id, (SELECT count(*) || '/' || avg(at) FROM @ WHERE person = p.id) FROM person p WHERE id BETWEEN 980 AND 1020 ORDER BY 1",
    2,
    450,
  ],
  [
    'a maximum',
    'SELECT id, (SELECT max(at) FROM @ WHERE person = p.id) FROM person p WHERE id < 50 ORDER BY 1',
    2,
    450,
  ],
  [
    'a subquery in an aggregate',
    'SELECT sum((SELECT at FROM @ WHERE id = p.id)) FROM person p WHERE id < 200',
    2,
    450,
  ],
  [
    'a subquery above a join',
    `SELECT k, j, (SELECT note FROM @ WHERE id = k * j) FROM generate_series(1, 9) AS k, generate_series(1, 9) AS j ORDER BY 1, 2`,
    1,
    50,
  ],
  [
    'a subquery for partitions',
    'SELECT id, (SELECT code FROM person WHERE id = e.person) FROM @ e WHERE id < 100 ORDER BY 1',
    3,
    250,
  ],
  [
    'two levels',
    `SELECT id, (SELECT json_agg((SELECT n FROM pair WHERE a = e.person AND b = 'b1') ORDER BY e.id)::text FROM near e WHERE person = p.id)
      FROM person p WHERE id < 50 ORDER BY 1`,
    3,
    450,
  ],
];
