/** The columns, expressions and values from which `IndexGenerator` makes indexes and statements. */

export const indexedObjects = [
  'CREATE EXTENSION citext',
  'CREATE EXTENSION pg_trgm',
  'CREATE EXTENSION hstore',
  "CREATE TYPE stage AS ENUM ('new', 'running', 'done')",
  "ALTER TYPE stage ADD VALUE 'held' BEFORE 'running'",
  "CREATE COLLATION any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false)",
] as const;

const quoted = (...texts: readonly string[]): readonly string[] => texts.map((text) => `'${text}'`);

const words = quoted(
  '',
  ' ',
  'a',
  'A',
  'a ',
  'ab',
  'aB',
  'Ab',
  'abc',
  'ä',
  'Ä',
  'b',
  'ss',
  'ß',
  'z',
  '10',
  '9',
  '🎉',
  'a_%',
);
/** Around the lengths at which a sort key, the prefix of an index and a key of MySQL end. */
const longTexts = [250, 255, 256, 300, 770, 1100].flatMap((length) =>
  ['', 'a', 'B'].map((end) => `repeat('x', ${String(length)}) || '${end}'`),
);
const texts = [...words, ...longTexts];
const integers = quoted('-2147483647', '-256', '-1', '0', '1', '2', '3', '255', '256', '2147483647');
const numbers = quoted(
  '-Infinity',
  '-1e30',
  '-10',
  '-1.5',
  '0',
  '0.00',
  '1e-20',
  '1',
  '1.0',
  '1.50',
  '10',
  '1e30',
  'NaN',
);
const floats = quoted('-1e300', '-1.5', '0', '5e-324', '0.1', '1', '1e300', 'Infinity', 'NaN');
const times = quoted(
  '-infinity',
  '1969-12-31 23:59:59.5',
  '2000-01-01',
  '2024-02-29 12:00',
  '2024-03-01',
  'infinity',
);
const intervals = quoted('-1 day', '0', '24 hours', '1 day', '30 days', '1 month', '1 year -1 second');
const addresses = quoted(
  '10.0.0.0/8',
  '10.0.0.1',
  '10.0.0.1/24',
  '10.1.0.0/16',
  '9.255.255.255',
  '::1',
  'fe80::/10',
);
const stages = quoted('new', 'held', 'running', 'done');
const bytes = [
  ...quoted('', '\\x00', '\\x0000', '\\x0001', '\\x01', '\\xff', '\\xffff'),
  "repeat('y', 300)::bytea",
];
const lists = [
  ...quoted('{}', '{1}', '{1,2}', '{2,1}', '{1,NULL}', '{3,3,7}', '{{1},{2}}'),
  'array_fill(4, ARRAY[90])',
];
const tags = quoted('{}', '{a}', '{a,b}', '{A}', '{b,c,ä}', '{NULL}', '{""}');
const documents = quoted(
  '{}',
  '[]',
  'null',
  '1',
  '"a"',
  '["a", 1]',
  '{"k": 1}',
  '{"k": 1.0}',
  '{"k": "a"}',
  '{"k": null}',
  '{"k": "b", "l": [1, 2]}',
  '{"l": [2, {"m": true}]}',
  '{"k": {"m": 2}, "a": 0}',
);
const ranges = quoted(
  'empty',
  '(,)',
  '(,0)',
  '[0,1)',
  '[0,10)',
  '[5,6)',
  '[-3,4)',
  '[10,300)',
  '[255,257)',
  '[7,)',
);
const periods = quoted(
  'empty',
  '[2024-01-01,2024-02-01)',
  '(2024-02-01,2024-02-02]',
  '[1960-01-01,)',
  '(,infinity]',
);
const prose = [
  ...quoted('', 'the cat sat', 'Cats and dogs', 'a dog sat on a cat', 'category', 'Größe zählt'),
  // More words than MySQL indexes for one row.
  "(SELECT 'cat ' || string_agg('w' || w, ' ') FROM generate_series(1, 1700) w)",
];

export const indexedColumns = [
  { name: 'i', type: 'int', values: integers },
  { name: 't', type: 'text', values: texts },
  { name: 'icu', type: 'text COLLATE "de-x-icu"', values: texts },
  { name: 'nd', type: 'text COLLATE any_case', values: words },
  { name: 'ci', type: 'citext', values: texts },
  { name: 'c', type: 'char(4)', values: words },
  { name: 'n', type: 'numeric', values: numbers },
  { name: 'f', type: 'double precision', values: floats },
  { name: 'ts', type: 'timestamp', values: times },
  { name: 'iv', type: 'interval', values: intervals },
  { name: 'ip', type: 'inet', values: addresses },
  { name: 'e', type: 'stage', values: stages },
  { name: 'y', type: 'bytea', values: bytes },
  { name: 'a', type: 'int[]', values: lists },
  { name: 'tags', type: 'text[]', values: tags },
  { name: 'j', type: 'jsonb', values: documents },
  { name: 'h', type: 'hstore', values: quoted('', 'a=>1', 'a=>2, b=>NULL', 'b=>1') },
  { name: 'r', type: 'int4range', values: ranges },
  { name: 'p', type: 'tsrange', values: periods },
  { name: 'body', type: 'text', values: prose },
] as const;

/** A column or an expression of an index. */
export interface Part {
  readonly sql: string;
  readonly type: string;
  readonly values: readonly string[];
  /** What can follow it in a condition, besides the comparisons of a B-tree. */
  readonly conditions: readonly string[];
}

const part = (
  sql: string,
  type: string,
  values: readonly string[],
  conditions: readonly string[] = [],
): Part => ({
  sql,
  type,
  values,
  conditions,
});

const prefixes = [
  "LIKE 'a%'",
  "LIKE 'A_'",
  "LIKE 'ä%'",
  "LIKE 'a\\_%'",
  "LIKE repeat('x', 280) || '%'",
  "~ '^ab'",
];
const otherIntegers = ['= 1::bigint', '< 3000000000', '> -3000000000', '>= 2::smallint', '< 1.5'];

export const orderedParts: readonly Part[] = [
  part('i', 'int', integers, otherIntegers),
  part('abs(i)', 'int', integers, otherIntegers),
  part('(i % 3 = 0)', 'boolean', quoted('t', 'f'), ['IS TRUE', 'IS NOT TRUE']),
  part('t', 'text', texts, [...prefixes, "^@ 'a'"]),
  part('lower(t)', 'text', texts, prefixes),
  part('(t COLLATE "C")', 'text', texts, prefixes),
  part('(t COLLATE "sv-x-icu")', 'text', texts),
  part("coalesce(t, 'none')", 'text', texts, prefixes),
  part('icu', 'text', texts, [...prefixes, '< \'b\' COLLATE "C"']),
  part('nd', 'text', words),
  part('ci', 'citext', texts, ["LIKE 'a%'", "= 'ab'::text"]),
  part('c', 'char(4)', words, ["LIKE 'a%'"]),
  part('n', 'numeric', numbers, ['= 1', '> 2::bigint']),
  part('f', 'double precision', [...floats, ...quoted('-0', '-Infinity')], ['= 0.1::real', '< 1::real']),
  part('ts', 'timestamp', times, ["< date '2024-03-01'", ">= timestamptz '2024-02-29 12:00+01'"]),
  part('(ts::date)', 'date', times, ["< timestamp '2024-02-29 01:00'", "= timestamp '2024-03-01'"]),
  part('iv', 'interval', intervals),
  part('ip', 'inet', addresses, ["<< '10.0.0.0/8'", "<<= '10.0.0.0/16'"]),
  part('e', 'stage', stages),
  part('y', 'bytea', bytes),
  part('a', 'int[]', lists),
  part('j', 'jsonb', documents),
  part("(j ->> 'k')", 'text', quoted('1', '1.0', 'a', 'b')),
  part('r', 'int4range', ranges),
];

const each = (operators: readonly string[], values: readonly string[], cast = ''): readonly string[] =>
  operators.flatMap((operator) => values.map((value) => `${operator} CAST(${value} AS ${cast})`));

const rangeOperators = ['&&', '&&', '@>', '<@', '=', '<<', '>>', '&<', '&>', '-|-'];
const contained = [...each(['@>'], documents, 'jsonb'), "@? '$.l[*] ? (@ == 2)'", "@@ '$.k == 1'"];
const patterns = quoted('%cat%', '%CAT%', 'cat%', '%at', '%a%', '%öß%', '%w1699%', '%sat_on%');
const questions = quoted(
  'cat',
  'cat & sat',
  'dog | größe',
  '!cat',
  'cat & !dog',
  'cat:*',
  'cat <-> sat',
  'w1650',
);

const searched = (using: string, sql: string, conditions: readonly string[]) => ({
  using,
  ...part(sql, '', [], conditions),
});

/** For GIN and GiST. */
export const searchedParts: readonly (Part & { readonly using: string })[] = [
  searched('gin (a)', 'a', each(['@>', '&&', '<@', '='], lists, 'int[]')),
  searched('gin (tags, a)', 'tags', each(['@>', '&&', '<@', '='], tags, 'text[]')),
  searched('gin (j)', 'j', [...contained, "? 'k'", "? 'a'", "?| '{l,a}'", "?& '{k,l}'", "?& '{}'"]),
  searched('gin (j jsonb_path_ops)', 'j', contained),
  searched("gin ((j -> 'l'))", "(j -> 'l')", ["@> '2'", "@> '[1, 2]'", '@> \'[{"m": true}]\'']),
  searched('gin (h)', 'h', ["? 'a'", "@> 'a=>1'", "@> 'b=>NULL'", "?| '{b,c}'"]),
  searched(
    "gin (to_tsvector('simple', body))",
    "to_tsvector('simple', body)",
    each(['@@'], questions, 'tsquery'),
  ),
  searched('gin (body gin_trgm_ops)', 'body', [
    ...each(['LIKE', 'ILIKE'], patterns, 'text'),
    "~ 'd.g|cat'",
    "% 'categry'",
  ]),
  searched('gist (r)', 'r', [...each(rangeOperators, ranges, 'int4range'), '@> 5', '@> 256']),
  searched('gist (p)', 'p', [...each(rangeOperators, periods, 'tsrange'), "@> timestamp '2024-02-01'"]),
];

export const predicates = ['i > 0', "e <= 'running'", 't IS NOT NULL', "j ? 'k'", "ci <> 'A'", 'n IS NULL'];
