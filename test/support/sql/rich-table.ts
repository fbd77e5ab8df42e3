/** A type, and a value of it. */
const values: readonly (readonly [string, string])[] = [
  ['boolean', 'true'],
  ['smallint', '-32768'],
  ['bigint', '9223372036854775807'],
  ['oid', '4294967295'],
  ['real', '0.1'],
  ['double precision', '1.7976931348623157e308'],
  ['numeric(20,5)', '-1.5'],
  ['numeric', '1.500'],
  ['money', '12.34'],
  ['varchar(10)', 'größe 😀 '],
  ['text', '\\.\n\t"a"\r\n\\N'],
  ['char(4)', 'a'],
  ['name', 'Name'],
  ['mood', 'sad'],
  ['bytea', '\\x00ff5c'],
  ['uuid', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'],
  ['date', '2024-02-29'],
  ['time(3)', '23:59:59.999'],
  ['timestamp', '2026-01-01 00:00:00.000001'],
  ['timestamptz', '2026-03-29 02:30+05:30'],
  ['text[]', '{"a,b",NULL,""}'],
  ['int[]', '{{1,2},{3,4}}'],
  ['json', '{"a":  1, "a": 2}'],
  ['jsonb', '{"b": [1.0]}'],
  ['xml', 'text<a/>'],
  ['jsonpath', '$.a[*]'],
  ['interval', '-1 mon 2 days -03:00'],
  ['timetz', '10:00+03'],
  ['int4range', '[1,5)'],
  ['int4multirange', '{[1,2),[4,6)}'],
  ['inet', '::1/64'],
  ['cidr', '10.0.0.0/8'],
  ['macaddr', '08:00:2b:01:02:03'],
  ['varbit', '0101'],
  ['pg_lsn', '16/B374D848'],
  ['tsvector', 'a:1 b:2'],
  ['tsquery', 'a & b'],
  ['point', '(0.1,2)'],
  ['pair', '(1,"x y")'],
  ['positive', '5'],
];

const sharedTypes = [
  "CREATE TYPE mood AS ENUM ('sad', 'glad')",
  'CREATE TYPE pair AS (a int, b text)',
  'CREATE DOMAIN positive AS int CHECK (value > 0)',
];

/** The rows and the definition of the table `rich` in a schema, without the name of the schema. */
export const richIn = (schema: string): string => `
  SELECT replace(v, '${schema}.', '') AS v FROM (
    SELECT entry::text AS v FROM ${schema}.rich AS entry
    UNION ALL SELECT pg_get_indexdef(indexrelid) FROM pg_index WHERE indrelid = '${schema}.rich'::regclass
    UNION ALL SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = '${schema}.rich'::regclass
    UNION ALL SELECT concat_ws(' ', attname, format_type(atttypid, atttypmod), attnotnull, attidentity, attgenerated)
                FROM pg_attribute WHERE attrelid = '${schema}.rich'::regclass AND attnum > 0 AND NOT attisdropped
  ) AS parts ORDER BY 1`;

const names = values.map((_, index) => `c${String(index)}`);

/** Creates `was.rich`, with every kind of column, index and constraint. */
export const richDefinition = [
  ...sharedTypes,
  'CREATE SCHEMA was',
  `CREATE TABLE was.rich (
       id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, gone int, parent int REFERENCES was.rich ON DELETE CASCADE,
       email text NOT NULL DEFAULT 'a' CHECK (email <> ''), twice int GENERATED ALWAYS AS (id * 2) STORED,
       seat int UNIQUE DEFERRABLE, during int4range, EXCLUDE USING gist (during WITH &&),
       ${values.map(([type], index) => `c${String(index)} ${type}`).join(', ')})`,
  'ALTER TABLE was.rich DROP gone',
  'CREATE UNIQUE INDEX ON was.rich (lower(email))',
  'CREATE UNIQUE INDEX ON was.rich (c1) WHERE c0',
  'CREATE INDEX ON was.rich (c2 DESC) INCLUDE (c3)',
  'CREATE INDEX ON was.rich USING gin (c23)',
];

export const richRows = [
  `INSERT INTO was.rich (seat, during, ${names.join(', ')}) VALUES (1, '[1,2)', ${values.map(([, value]) => `'${value}'`).join(', ')})`,
  "INSERT INTO was.rich (email, parent) VALUES ('b', 1)",
  // The parent comes after its child.
  'UPDATE was.rich SET parent = 2 WHERE id = 1',
];
