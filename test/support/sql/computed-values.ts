/** The operations that shards compute, and the values at which MySQL and PostgreSQL differ most likely. */

export type Sort = 'small' | 'int' | 'big' | 'num' | 'date' | 'ts' | 'tz' | 'text' | 'char' | 'bool';

export interface ComputedColumn {
  readonly name: string;
  readonly type: string;
  readonly sort: Sort;
  readonly tame: readonly string[];
  readonly extreme: readonly string[];
}

const words = (text: string): readonly string[] => text.split(/\s*\|\s*|\s*\n\s*/u);

const column = (definition: string, sort: Sort, tame: string, extreme: string): ComputedColumn => {
  const [name = '', type = ''] = definition.split(' ');
  return { name, type, sort, tame: words(tame), extreme: words(extreme) };
};

const integers = '1|-1|2|-2|3|7|-10|100';
const int = `0|2147483647|-2147483648|2147483646|-2147483647|46341|65536|-32768|32768|1073741824`;
const big = `0|9223372036854775807|-9223372036854775808|-9223372036854775807|4294967296|-2147483648|2147483648
  3037000500|4611686018427387904|-4611686018427387904`;
const dates = '2024-02-29|2023-12-31|2021-01-03|2020-12-31|2000-01-01|1999-12-31|1970-01-01|2024-10-27';
const farDates =
  'infinity|-infinity|0001-01-01|9999-12-31|0001-12-31|0099-03-01|1582-10-10|1900-02-28|2001-01-01|0100-01-01';
const moments = `2024-02-29 23:59:59.999999|2024-02-29|2000-01-01|1969-12-31 23:59:59.5|2024-03-31 02:30:07.000123
  2021-01-03 12:00:00.000001|2024-10-27 00:59:59`;
const farMoments =
  'infinity|-infinity|0001-01-01|0001-01-01 00:00:00.000001|9999-12-31 23:59:59.999|0069-06-30 01:02:03';
const lastMoments = `${farMoments}|9999-12-31 23:59:59.999997`;
const texts = ['', 'a', 'a ', ' a', 'ab', 'A', 'a%', 'a_', 'äß🎉', '🎉', 'ab  c', '\\', "'", '13-5', 'a\t'];

/** The first one of each sort is used to show that an operation is sent. */
export const computedColumns: readonly ComputedColumn[] = [
  column('s smallint', 'small', integers, '0|32767|-32768|182|-32767'),
  column('i int', 'int', integers, int),
  column('j int', 'int', integers, int),
  column('g bigint', 'big', integers, big),
  column('h bigint', 'big', integers, big),
  column(
    'n numeric(15,2)',
    'num',
    '1|-1.5|0.05|2.5|-0.01|99.99|0.5',
    'NaN|0|9999999999999.99|-9999999999999.99|2147483647.5|-32768.49',
  ),
  column('m numeric(7,4)', 'num', '1|-0.5|0.0001|-0.0049|2.675', 'NaN|0|999.9999|-999.9999|99.995'),
  column(
    'w numeric(20,0)',
    'num',
    integers,
    `NaN|${big}|9223372036854775808|-9223372036854775809|${'9'.repeat(20)}`,
  ),
  column(
    'x numeric(31,13)',
    'num',
    '1|-0.5|0.0000000000001',
    `NaN|0|${'9'.repeat(18)}.${'9'.repeat(13)}|-${'9'.repeat(18)}.5`,
  ),
  column(
    'y numeric(64,30)',
    'num',
    '1|-0.5',
    `NaN|0|${'9'.repeat(34)}.${'9'.repeat(30)}|-0.${'0'.repeat(29)}1`,
  ),
  column('d date', 'date', dates, farDates),
  column('e date', 'date', dates, farDates),
  column('ts timestamp', 'ts', moments, lastMoments),
  column('t3 timestamp(3)', 'ts', moments, farMoments),
  column('tz timestamptz', 'tz', moments, lastMoments),
  { name: 'v', type: 'varchar(9)', sort: 'text', tame: texts, extreme: texts },
  {
    name: 't',
    type: 'text',
    sort: 'text',
    tame: texts,
    extreme: [`${'x'.repeat(2000)}a`, `${'x'.repeat(2000)}b`],
  },
  { name: 'c', type: 'char(5)', sort: 'char', tame: texts, extreme: texts },
  column('b boolean', 'bool', 'true|false', 'true'),
];

/** Values that only constants and parameters can have. */
export const unstoredValues: Readonly<Partial<Record<Sort, readonly string[]>>> = {
  num: [
    '978097078031415e12',
    'Infinity',
    '-Infinity',
    '1.000',
    '0.00',
    '2024',
    '1e18',
    '0.1234567890123456789',
  ],
  date: ['10000-01-01', '0001-12-31 BC', '4714-11-24 BC', '5874897-12-31'],
  ts: ['10000-01-01', '0001-12-31 23:59:59 BC', '9999-12-31 23:59:59.999999'],
};

export const typeOfSort: Readonly<Record<Sort, string>> = {
  small: 'smallint',
  int: 'int',
  big: 'bigint',
  num: 'numeric',
  date: 'date',
  ts: 'timestamp',
  tz: 'timestamptz',
  text: 'text',
  char: 'bpchar',
  bool: 'boolean',
};

/** `{sort}` is an operand, and `[a;b]` one of several texts. */
const choices = (sort: Sort): readonly string[] =>
  [
    'CASE WHEN {bool} THEN {?} ELSE {?} END',
    'CASE {int} WHEN 1 THEN {?} WHEN {int} THEN {?} END',
    'coalesce({?}, {?})',
    'nullif({?}, {?})',
    '[greatest;least]({?}, [{?};{?}, {?}])',
  ].map((text) => text.replaceAll('?', sort));

const arithmetic = (sort: Sort, other: Sort): readonly string[] => [
  `{${sort}} [+;-;*;/;%] {[${sort};${other}]}`,
  `{${other}} [+;-;*;/;%] {${sort}}`,
  `{${sort}} [/;%;*] [1;-1;2;-3;0]::${typeOfSort[sort]}`,
  `[-;abs]({${sort}})`,
  `{[small;int;big;num]}::${typeOfSort[sort]}`,
  ...choices(sort),
];

const dateFields = 'year;month;day;quarter;week;dow;isodow;doy;isoyear;decade;century;millennium';
const truncations = '[year;quarter;month;week;day;hour;minute;second]';
const intervals = `interval '[1 day;-90 days;1 microsecond;36 hours;1 day -1 second;700000 days]'`;
const compared = '[=;<>;<;<=;>;>=;IS DISTINCT FROM]';

/** For each sort of result. Those with `timestamptz` are sent in the time zone UTC. */
export const operations: Readonly<Record<Sort, readonly string[]>> = {
  small: arithmetic('small', 'small'),
  int: [
    ...arithmetic('int', 'small'),
    '{date} - {date}',
    'current_date - {date}',
    '{bool}::int',
    'length({[text;char]})',
    `extract([${dateFields}] FROM {[date;ts]})::int`,
    `date_part('[year;month;dow]', {[date;ts]})::int`,
  ],
  big: arithmetic('big', 'int'),
  num: [
    '{num} [+;-;*] {[num;int;big]}',
    '{[int;big]}::numeric [+;-;*] {[int;big]}',
    '{num} * (1 - {num}) * (1 + {num})',
    'CASE WHEN {bool} THEN {num} * (1 - {num}) ELSE 0 END',
    '[-;abs;round;trunc;floor;ceil]({num})',
    '[round;trunc]({num}, [0;1;3;6])',
    '{num}::numeric([5,2;2,2;20,6;10,0])',
    `extract([${dateFields};epoch] FROM {[date;ts;tz]})`,
    'extract([hour;minute;second;milliseconds;microseconds] FROM {[ts;tz]})',
    ...choices('num'),
  ],
  date: [
    '{date} [+;-] [1;30;-366;1700000;{int};{small}]',
    '{int} + {date}',
    '{[ts;tz]}::date',
    ...choices('date'),
  ],
  ts: [
    `date_trunc('${truncations}', {ts})`,
    '{[date;tz]}::timestamp',
    `{[date;ts]} [+;-] ${intervals}`,
    `{tz} AT TIME ZONE 'UTC'`,
    ...choices('ts'),
  ],
  tz: [
    `date_trunc('${truncations}', {[tz;date]})`,
    `date_trunc('${truncations}', {tz}, 'UTC')`,
    '{[date;ts]}::timestamptz',
    `{tz} [+;-] ${intervals}`,
    `{ts} AT TIME ZONE 'UTC'`,
  ],
  text: [
    'substring({[text;char]} FROM [1;2;0;-1;7] FOR [0;1;2;3])',
    'substr({text}, [1;3;0;-2;2001])',
    '[left;right]({text}, [0;1;2;-1;-20])',
    '{[text;char]} || {text}',
    '{char}::text',
    ...choices('text'),
  ],
  char: ['{char}'],
  bool: [
    `{[small;int;big;num]} ${compared} {[int;big;num]}`,
    `{[date;ts;tz]} ${compared} {[date;ts;tz]}`,
    `{date} + [1;-1] ${compared} {date}`,
    `{text} ${compared} {[text;char]}::text`,
    `{char} ${compared} {char}`,
    `{char} [IN;NOT IN] ('a', 'ab  ', [''; NULL])`,
    String.raw`{char} [LIKE;NOT LIKE] '[a;a%;a %;a_%;_____;%a;% ;a    ;%;%🎉%;a\%%;%\\%;a\_   ;%c]'`,
    `{num} [IN;NOT IN] (2024, 1, -1.5)`,
    `extract(year FROM {ts}) [=;>;<] [2024;2023.5;{int}]`,
    `date_part('[year;doy;hour]', {[ts;date]}) [=;>;<] [2024;59.5]`,
    '{int} <> 0 [AND;OR] NOT {bool}',
  ],
};
