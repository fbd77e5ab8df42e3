import { quoteIdentifier } from '../../../src/base/engines/postgres/quote.ts';
import { oddSchema } from './names.ts';

/** A column type that compute nodes accept (docs/sql/queries.md, "Types"). */
export interface ColumnType {
  readonly sql: string;
  /** The text of a value. For types with `key`, different numbers give different values. */
  readonly value: (number: number) => string;
  /** Values at the limits of the type. */
  readonly odd: readonly string[];
  /** What a shard stores in a primary key or unique constraint; null if the type cannot be in one. */
  readonly key: 'value' | 'digest' | null;
}

/** Objects that the types and tables need. */
export const commonObjects: readonly string[] = [
  `CREATE SCHEMA ${quoteIdentifier(oddSchema)}`,
  "CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy', 'größer')",
  'CREATE TYPE pair AS (n int, t text)',
  'CREATE DOMAIN positive AS int CHECK (VALUE >= 0)',
  'CREATE DOMAIN bytes AS bytea',
  'CREATE DOMAIN token AS bytes',
  'CREATE EXTENSION btree_gist',
  'CREATE EXTENSION citext',
  'CREATE EXTENSION hstore',
];

type Value = (n: string, number: number) => string;

const define =
  (key: ColumnType['key']) =>
  (sql: string, value: Value, ...odd: readonly string[]): ColumnType => ({
    sql,
    value: (number) => value(String(number), number),
    odd,
    key,
  });
const [keyed, digested, plain] = [define('value'), define('digest'), define(null)];

const day = (number: number): string => new Date(number * 86_400_000).toISOString().slice(0, 10);
const clock = (number: number): string => new Date(number * 1001).toISOString().slice(11, 23);
const hex = (number: number, digits: number): string => number.toString(16).padStart(digits, '0');
const address = (number: number): string => `10.${String(number >> 8)}.${String(number & 255)}.0`;
const oddTexts = ['', ' ', `it's "a" \\ b`, 'Größe 漢字 😀', 'two\nlines\t', 'NULL', '#0#'];

export const text = keyed('text', (n) => `Text é ${n}`, ...oddTexts);
const integer = keyed('int', (n) => n, '-2147483648', '2147483647');

export const columnTypes: readonly ColumnType[] = [
  text,
  integer,
  plain('boolean', (_, number) => String(number % 2 === 0)),
  keyed('smallint', (n) => n, '-32768', '32767'),
  keyed('bigint', (n) => `90071992547${n.padStart(7, '0')}`, '-9223372036854775808', '9223372036854775807'),
  keyed('oid', (n) => `40000${n.padStart(5, '0')}`, '4294967295'),
  keyed('real', (n) => `${n}.1`, '3.4028235e38', '1e-45', 'NaN', '-Infinity'),
  keyed(
    'double precision',
    (_, number) => String(number / 7),
    '1.7976931348623157e308',
    '5e-324',
    '1e23',
    'NaN',
    'Infinity',
  ),
  keyed('numeric(12,3)', (n) => `-${n}.125`, '999999999.999', 'NaN'),
  keyed('numeric(65,30)', (n) => `${n}.${'0'.repeat(29)}1`, `${'9'.repeat(35)}.${'9'.repeat(30)}`),
  digested('numeric', (n) => `${n}.500`, 'NaN', '1e200', '0.000'),
  keyed('money', (n) => `${n}.25`, '-92233720368547758.08'),
  keyed('varchar(30)', (n) => `v ${n} `, ...oddTexts),
  keyed('varchar(2000)', (n) => `long ${n}`, ...oddTexts),
  keyed('char(12)', (n) => `c${n}`, '', ' é'),
  keyed('name', (n) => `name_${n}`, ''),
  plain('mood', (_, number) => ['sad', 'ok', 'happy'][number % 3] ?? '', 'größer'),
  keyed('bytea', (_, number) => `\\x00ff${hex(number, 4)}2700`, '\\x', '\\xc328', '\\x5c00'),
  keyed('uuid', (_, number) => `ff${hex(number, 6)}-0000-4000-8000-c32800000000`),
  keyed('date', (_, number) => day(number), '0001-01-01', '9999-12-31', 'infinity', '-infinity'),
  keyed('time', (_, number) => clock(number), '24:00:00', '23:59:59.999999'),
  keyed('time(0)', (_, number) => clock(number).slice(0, 8)),
  keyed('timestamp', (_, number) => `${day(number)} 01:02:03.000456`, 'infinity', '-infinity'),
  keyed('timestamp(3)', (_, number) => `${day(number)} 01:02:03.4`, '0001-01-01 00:00:00', 'infinity'),
  keyed('timestamptz', (_, number) => `${day(number)} 01:02:03.5+05:30`, 'infinity'),
  digested('timetz', (_, number) => `${clock(number)}+02`),
  plain('interval', (n) => `${n} days 1 month 00:00:01.5`, '-178000000 years'),
  digested('int[]', (n) => `{${n},NULL,3}`, '{}', '{{1,2},{3,4}}', '[0:1]={1,2}'),
  digested('text[]', (n) => `{"tag ${n}",é}`, '{}', String.raw`{NULL,"NULL","","a\"b\\c",😀}`),
  digested('bigint[]', (n) => `{${n},9223372036854775807}`),
  plain('double precision[]', (n) => `{${n}.1,1e300}`, '{NaN,-Infinity,-0,5e-324}'),
  plain('numeric[]', (n) => `{${n}.10}`, '{NaN,123456789012345678901234567890.123456789}'),
  plain('boolean[]', () => '{t,f,NULL}'),
  plain('bytea[]', () => String.raw`{"\\x00ff"}`),
  plain('timestamptz[]', (_, number) => `{${day(number)}}`, '{infinity}'),
  digested('uuid[]', (_, number) => `{00${hex(number, 6)}-0000-4000-8000-000000000000}`),
  plain('mood[]', () => '{sad,größer}'),
  plain('json', (n) => `{"b": ${n},  "a": 1.50, "b": null}`, '"😀"', 'null'),
  plain('jsonb', (n) => `{"n": ${n}, "list": [1.50, "é"]}`, '1e100', 'null'),
  plain('jsonpath', (n) => `$.a[${n}]`),
  plain('xml', (n) => `<a n="${n}">é</a>`),
  digested('int4range', (n) => `[${n},100000)`, 'empty', '(,)'),
  plain('tstzrange', (_, number) => `[${day(number)},)`),
  digested('int4multirange', (n) => `{[-5,-3),[${n},100000)}`, '{}'),
  digested('inet', (_, number) => address(number), '::1/64'),
  digested('cidr', (_, number) => `${address(number)}/24`),
  digested('macaddr', (_, number) => `08002b${hex(number, 6)}`),
  digested('bit(16)', (_, number) => number.toString(2).padStart(16, '0')),
  digested('varbit', (_, number) => number.toString(2), ''),
  digested('pg_lsn', (n) => `16/${n}`),
  plain('tsvector', (n) => `word:1 n${n}:2A`),
  plain('tsquery', (n) => `word & !n${n}`),
  plain('point', (n) => `(${n},0.1)`),
  plain('polygon', (n) => `((0,0),(${n},1),(1,0))`),
  digested('pair', (n) => `(${n},"a b")`, '(,)', '(1,"")'),
  plain('pair[]', (n) => `{"(${n},é)"}`),
  keyed('positive', (n) => n),
  keyed('token', (_, number) => `\\x41${hex(number, 4)}ff`),
  plain('citext', (n) => `MiXed ${n}`),
  plain('hstore', (n) => `a=>${n}, "b c"=>NULL`),
];
