/** Awkward values of the types that indexes encode, and the indexes that they are tried with. */

export interface IndexCase {
  readonly type: string;
  /** The access method and what follows the value in the index. Default: a B-tree. */
  readonly method?: string;
  readonly options?: string;
  /** Texts of values. They are the rows, and also the arguments of searches. */
  readonly values: readonly string[];
  /** A query for more rows. */
  readonly more?: string;
  /** Sort keys only tell whether values are equal. */
  readonly isUnordered?: true;
  /** The rows have texts, and the index converts them, because shards cannot store values such as the year 10000. */
  readonly isParsed?: true;
  /** Conditions besides the operators of the class. `v` is the value. */
  readonly conditions?: readonly string[];
  /** Conditions that must read few rows. Default for B-trees and hash indexes: equality with each value. */
  readonly selective?: readonly string[];
}

export const indexDefinitions = `
  CREATE EXTENSION citext; CREATE EXTENSION ltree; CREATE EXTENSION hstore; CREATE EXTENSION isn;
  CREATE EXTENSION pg_trgm; CREATE EXTENSION btree_gin; CREATE EXTENSION btree_gist;
  CREATE SCHEMA ints; CREATE EXTENSION intarray SCHEMA ints;
  CREATE COLLATION any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
  CREATE TYPE mood AS ENUM ('sad', 'fine'); ALTER TYPE mood ADD VALUE 'angry' BEFORE 'sad';
  CREATE TYPE pair AS (n numeric, t text COLLATE "en-x-icu", k int);
  CREATE TYPE textrange AS RANGE (subtype = text, collation = "C");
  CREATE DOMAIN amount AS numeric;
  CREATE FUNCTION backwards(int, int) RETURNS int IMMUTABLE STRICT LANGUAGE sql RETURN btint4cmp($2, $1);
  CREATE OPERATOR CLASS backwards_ops FOR TYPE int USING btree AS OPERATOR 1 >, OPERATOR 2 >=, OPERATOR 3 =,
    OPERATOR 4 <=, OPERATOR 5 <, FUNCTION 1 backwards(int, int)`;

const list = (text: string): readonly string[] => text.split('|');

const integers = list('-32768|-257|-256|-255|-2|-1|0|1|255|256|32767');
const floats = list('-Infinity|-1e30|-1.5|-1e-30|-0|0|1e-30|0.1|1|1e30|Infinity|NaN');
const numbers = list(
  '-Infinity|-1e100|-100|-99.9|-1.10|-1.1|-1.01|-1|-0.001|0|0.000|1e-100|0.09|0.1|1|1.0|1.001|10|100.00|101|Infinity|NaN',
);
const words = list('| |a|a |A|ab|aB|a b|a\u0001|ä|a\u0308|Ä|b|ß|ss|z|10|9|中|\uFFFD|😀|İ|i');
const times = list(
  '-infinity|4713-01-01 BC|1999-12-31 23:59:59.999999|2000-01-01|2024-03-31|2024-03-31 01:30|2024-03-31 02:30|2024-03-31 03:15|2024-10-27 02:30|2024-10-27 03:00|294276-12-01|infinity',
);
const otherTimes = ['<', '<=', '=', '>=', '>'].flatMap((operator) =>
  list(
    "date '2024-03-31'|date '5000000-01-01'|date 'infinity'|timestamp '2024-03-31 02:30'|timestamp '-infinity'|timestamptz '2000-01-01'|timestamptz '2024-03-31 01:15Z'|timestamptz '2024-03-31 01:30Z'|timestamptz '2024-10-27 00:45Z'|timestamptz '2024-10-27 01:30Z'|timestamptz 'infinity'",
  ).map((value) => `v ${operator} ${value}`),
);
const networks = list(
  '0.0.0.0/0|10.0.0.0/7|10.0.0.0/8|10.0.0.1/8|10.0.0.0/9|10.0.0.0|10.0.0.1|10.128.0.0/9|10.255.0.0/8|255.255.255.255|::/0|::1|::ffff:10.0.0.1|ffff::/16',
);
const documents = list(
  '[]|null|""|"a"|"B"|1|1.0|-2|false|true|[null]|[1]|[[]]|[{}]|["a"]|[1,2]|[[1],2]|[1,[2]]|{}|{"a":1}|{"a":1.00}|{"b":0}|{"aa":0}|{"a":[1,2]}|{"a":1,"b":{"a":null}}',
);
const arrays = list(
  '{}|{NULL}|{1}|{1.0}|[2:2]={1}|{{1}}|{1,NULL}|{1,2}|{2,1}|{{1},{2}}|{{1,2}}|{1,2,3}|{-1}',
);
const ranges = list(
  'empty|(,)|(,1)|(,1]|[1,1]|[1,2)|[1,2]|[1.0,2.00]|(1,2)|[1,)|(1,)|[2,3)|[-5,100)|[0.5,0.75)|[-3,-2]',
);
const multiranges = list(
  '{}|{(,)}|{(,1)}|{[1,2)}|{[1,2),[5,6)}|{[1,2),[7,)}|{[1,5)}|{[2,5)}|{[-9,-3),[0,1)}',
);
const paths = list('|a|a.a|a.b|a.b.c|a_|aa|aa.b|b|B.a');
const vectors = list("|cat|cat:1|cat:1A|cat dog|dog|caterpillar|catalog ox|ca|'крокодил'");
const stores = list('|a=>1|a=>2|a=>NULL|a=>1,b=>2|b=>2,a=>1|b=>1');
const series = (value: string): string => `SELECT ${value} FROM generate_series(1, 1000) AS n`;
const long = 'x'.repeat(300);

const sortKeys: Readonly<Record<string, IndexCase>> = {
  smallint: {
    type: 'smallint',
    values: integers,
    conditions: ['v < 5000000000', 'v = 256::bigint', 'v > -40000'],
  },
  bigint: {
    type: 'bigint',
    options: 'DESC',
    values: [...integers, '-9223372036854775808', '9223372036854775807'],
    conditions: list(
      "v IN (1, 1, NULL, -256)|v < ANY ('{0,-2}')|v > 1 AND v < 1|v >= 1 AND v <= 1|v = ANY ('{}')|v IN (1, 2) AND v > 1|v = (SELECT NULL::int)|v = ANY (ARRAY(SELECT generate_series(-9000, 9000, 1)))",
    ),
  },
  'a class of the user': { type: 'int', options: 'backwards_ops', values: integers, isUnordered: true },
  boolean: { type: 'boolean', options: 'NULLS FIRST', values: list('f|t') },
  char: { type: '"char"', values: list('|a|Z|\\377') },
  oid: { type: 'oid', values: list('0|1|2147483648|4294967295') },
  money: { type: 'money', values: list('-1|0|0.01|1000') },
  real: {
    type: 'real',
    isParsed: true,
    values: floats,
    conditions: ['v > 0.1::float8', 'v = 0.1::float8', 'v <= 1e300::float8'],
  },
  double: { type: 'float8', isParsed: true, options: 'DESC NULLS LAST', values: floats },
  numeric: { type: 'numeric', values: numbers },
  domain: { type: 'amount', options: 'DESC', values: numbers },
  text: { type: 'text', options: 'DESC', values: words, conditions: ['v = \'ab\'::name COLLATE "default"'] },
  'long text': {
    type: 'text',
    values: [
      'x',
      ...[253, 254, 255, 256].map((length) => 'x'.repeat(length)),
      long,
      `${long}a`,
      `${long}b`,
      'y',
    ],
    more: series(`'${long}' || n`),
    isUnordered: true,
  },
  patterns: {
    type: 'text COLLATE "en-x-icu"',
    options: 'text_pattern_ops',
    values: words,
    conditions: ["v LIKE 'a%'"],
  },
  name: { type: 'name', values: words, conditions: ["v >= 'b'::text"] },
  padded: { type: 'char(3)', values: words },
  ICU: { type: 'varchar(9) COLLATE "en-x-icu"', values: words },
  Swedish: { type: 'text COLLATE "sv-x-icu"', options: 'DESC', values: words },
  'not deterministic': { type: 'text COLLATE any_case', values: words },
  citext: { type: 'citext', values: words },
  bytea: {
    type: 'bytea',
    options: 'DESC',
    values: list('|\\x00|\\x0000|\\x0001|\\x01|\\x0100|\\x02|\\xff|\\xffff'),
  },
  uuid: { type: 'uuid', values: ['0', '7', 'f'].map((digit) => digit.repeat(32)) },
  date: { type: 'date', isParsed: true, values: [...times, '5000000-01-01'], conditions: otherTimes },
  timestamp: { type: 'timestamp', isParsed: true, options: 'DESC', values: times, conditions: otherTimes },
  timestamptz: { type: 'timestamptz', isParsed: true, values: times, conditions: otherTimes },
  time: { type: 'time', values: list('00:00|00:00:00.000001|12:00|24:00') },
  timetz: { type: 'timetz', values: list('00:00+12|12:00+00|13:00+01|11:00-01|24:00-12') },
  interval: {
    type: 'interval',
    values: list('-178000000 years|-1 day|-1 us|0|1 day -24:00|1 day|24:00|30 days|1 mon|1 year|360 days'),
  },
  inet: { type: 'inet', values: networks, conditions: ["v << '10.0.0.0/8'"] },
  macaddr: { type: 'macaddr', values: list('000000000001|7f0000000000|ff0000000000') },
  bits: { type: 'varbit', values: list('|0|00|00000000|000000000|000000001|01|1|10|11111111') },
  pg_lsn: { type: 'pg_lsn', values: list('0/0|0/FF|1/0|FFFFFFFF/0') },
  enumeration: { type: 'mood', values: list('fine|angry|sad') },
  jsonb: { type: 'jsonb', values: documents },
  array: { type: 'numeric[]', options: 'DESC', values: arrays },
  composite: { type: 'pair', values: list('(,,)|(1,,)|(1.0,,)|(1,,5)|(1,a,)|(1,B,1)|(1,a,2)|(,a,)|(2,"",)') },
  range: { type: 'numrange', values: ranges },
  multirange: { type: 'int4multirange', values: multiranges },
  ltree: { type: 'ltree', values: paths },
  isbn: { type: 'isbn13', values: list('978-0-393-04002-9|978-0-11-000222-4') },
  tsvector: { type: 'tsvector', values: vectors, isUnordered: true },
  hstore: { type: 'hstore', values: stores, isUnordered: true },
  'hash of numeric': { type: 'numeric', method: 'hash', values: numbers, isUnordered: true },
  'hash of ICU': { type: 'text COLLATE any_case', method: 'hash', values: words, isUnordered: true },
  'hash of enumeration': { type: 'mood', method: 'hash', values: list('fine|sad'), isUnordered: true },
};

const ofRanges = {
  type: 'numrange',
  values: ranges,
  more: series('numrange(n * 1.5, n * 1.5 + 1 + n % 4)'),
  conditions: [
    'v @> 1.0',
    'v @> 2.5',
    "v && '{[1,2),[90,95)}'::nummultirange",
    "v && '[1,9)' AND v && '[8,20)'",
  ],
  selective: ["v && '[700,704)'", 'v @> 767.9', "v <@ '[90,110]'", "v = '[3,5)'", "v << '[9,)'"],
};
const ofNetworks = {
  type: 'inet',
  values: networks,
  more: series("inet '11.0.0.0' + n * 100"),
  selective: ["v << '11.0.3.0/24'", "v >>= '11.0.0.200'"],
};
const ofText = {
  type: 'text',
  values: list('|a|cat|Caterpillar|the cat sat|крокодил'),
  more: `${series("'item ' || md5(n::text)")} UNION ALL ${series("CASE WHEN n < 500 THEN 'oxe' ELSE 'xen' END")}
    UNION ALL SELECT string_agg(md5(n::text), ' ') FROM generate_series(1, 300) AS n GROUP BY ln(n)::int`,
  conditions: ["v LIKE '%a%'", "v ~ '(cat|крок)[a-zо]'", "v ~* '^.*$'", "v LIKE '%c4_a4%'"],
  selective: ["v ILIKE '%item C4CA4%'", "v LIKE '%oxen%'", "v ~ 'c4ca[0-9]'", "v % 'caterpilar'"],
};
const matches = (query: string): string => `v @@ '${query}'::tsquery`;
const ofVectors = {
  type: 'tsvector',
  values: vectors,
  more: `${series("to_tsvector('simple', 'all w' || n)")}
    UNION ALL SELECT to_tsvector('simple', string_agg('long' || n, ' ')) FROM generate_series(1, 3000) AS n`,
  conditions:
    '!cat;cat & !dog;cat | !dog;c:*;ca:*;cat:A;cat <-> dog;long2999;long29:*;(cat | ox) & (dog | catalog)'
      .split(';')
      .map(matches),
  selective: ['all & w77', 'w77 | w78', 'cat:*', 'caterp:*', 'кро:*', 'w77:* & !dog'].map(matches),
};
const ofDocuments = {
  type: 'jsonb',
  values: documents,
  more: series("jsonb_build_object('ref', jsonb_build_object('k', n), 'size', n % 2)"),
  conditions: [
    "v ? 'a'",
    "v ?| '{b,aa}'",
    "v ?& '{a,b}'",
    "v ?& '{}'",
    "v @? '$.a[*] ? (@ > 1)'",
    "v @@ '$.a != 1'",
  ],
  selective: [
    `v @> '{"ref":{"k":77}}'`,
    "v @@ '$.ref.k == 77 || $.ref.k == 78'",
    `v @> '{"size":1}' AND v @> '{"a":1}'`,
  ],
};

const otherMethods: Readonly<Record<string, IndexCase>> = {
  'GiST of ranges': { ...ofRanges, method: 'gist' },
  'SP-GiST of ranges': { ...ofRanges, method: 'spgist' },
  'GiST of times': {
    type: 'tstzrange',
    method: 'gist',
    values: list('empty|(,)|[-infinity,infinity]|[1999-12-31,2000-01-02)|[2024-01-10,)'),
    more: series(
      "tstzrange('2024-01-01'::timestamptz + n * interval '1 h', '2024-01-01'::timestamptz + (n + 2) * interval '1 h')",
    ),
    selective: ["v && '[2024-01-20 10:00,2024-01-20 12:00)'", "v @> timestamptz '2024-01-05'"],
  },
  'GiST of ranges of text': {
    type: 'textrange',
    method: 'gist',
    values: list(`empty|[a,b)|[a,aa]|(b,)|[${long}a,${long}c]|[${long}b,y]`),
  },
  'GiST of multiranges': {
    type: 'int4multirange',
    method: 'gist',
    values: multiranges,
    conditions: ['v @> 5', "v -|- '[2,5)'::int4range"],
  },
  'GiST of networks': { ...ofNetworks, method: 'gist', options: 'inet_ops' },
  'SP-GiST of networks': { ...ofNetworks, method: 'spgist' },
  'GiST of numbers': {
    type: 'numeric',
    method: 'gist',
    values: numbers,
    more: series('n'),
    selective: ['v BETWEEN 5 AND 9'],
  },
  'GiST of ltree': {
    type: 'ltree',
    method: 'gist',
    values: paths,
    more: series("('c.' || n / 10 || '.' || n)::ltree"),
    selective: ["v <@ 'c.7'", "v @> 'c.7.77.x'"],
  },
  'BRIN of numbers': {
    type: 'int',
    method: 'brin',
    values: integers,
    more: series('n'),
    selective: ['v BETWEEN 5 AND 9'],
  },
  'GIN of jsonb': { ...ofDocuments, method: 'gin' },
  'GIN of paths in jsonb': { ...ofDocuments, method: 'gin', options: 'jsonb_path_ops' },
  'GIN of arrays': {
    type: 'numeric[]',
    method: 'gin',
    values: arrays,
    more: `${series('ARRAY[0, n + 10]')} UNION ALL SELECT array_agg(n) FROM generate_series(1, 3000) AS n`,
    conditions: ["v @> '{2999}'", 'v && ARRAY(SELECT generate_series(500, 1500)::numeric)'],
    selective: ["v @> '{0,77.0}'", "v && '{77,78}'", "v <@ '{1,2}'", "v = '{}'"],
  },
  'GIN of arrays of citext': { type: 'citext[]', method: 'gin', values: list('{}|{a}|{A,b}|{B,NULL}') },
  'GIN of arrays of enumerations': { type: 'mood[]', method: 'gin', values: list('{}|{sad}|{fine,sad}') },
  'GIN of intarray': {
    type: 'int[]',
    method: 'gin',
    options: 'ints.gin__int_ops',
    values: list('{}|{1}|{1,2}|{2,1}|{3}'),
    more: series('ARRAY[0, n + 10]'),
    conditions: ['!1', '1 & !2', '1 | !2', '!(1 | 0)'].map((query) => `v OPERATOR(ints.@@) '${query}'`),
    selective: ["v OPERATOR(ints.@@) '0 & (77 | 78)'"],
  },
  'GIN of tsvector': { ...ofVectors, method: 'gin' },
  'GiST of tsvector': { ...ofVectors, method: 'gist' },
  'GIN of trigrams': { ...ofText, method: 'gin', options: 'gin_trgm_ops' },
  'GiST of trigrams': { ...ofText, method: 'gist', options: 'gist_trgm_ops' },
  'GIN of hstore': {
    type: 'hstore',
    method: 'gin',
    values: stores,
    more: series("hstore('k', n::text)"),
    conditions: ["v ?| '{a,c}'", "v ?& '{}'"],
    selective: ["v @> 'k=>77'", "v ? 'b'"],
  },
  'GIN of numbers': {
    type: 'numeric',
    method: 'gin',
    values: numbers,
    more: series('n'),
    selective: ['v = 77.0'],
  },
};

export const indexCases: Readonly<Record<string, IndexCase>> = { ...sortKeys, ...otherMethods };
