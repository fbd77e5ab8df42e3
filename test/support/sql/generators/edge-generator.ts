import { Drawing } from '../../random-numbers.ts';

/** Types that can be compared with each other, and values of which the coarser types hold only some. */
interface Family {
  readonly table: string;
  readonly columns: readonly string[];
  readonly stored: readonly string[];
  /** For many further rows, so that an index pays. */
  readonly filler: string;
  readonly types: readonly string[];
  readonly searched: readonly string[];
}

const fractions = ['00', '00.000001', '00.0004', '00.4', '00.5', '00.6', '00.9996', '01'];
const moments = [
  ...fractions.map((end) => `2023-05-05 00:00:${end}`),
  '2023-05-04 23:59:59.7',
  '2023-05-05 13:00',
  '2023-05-06',
  '0001-01-01',
  '9999-12-31 23:59:59',
  'infinity',
  '-infinity',
];
const times = [...fractions.map((end) => `00:00:${end}`), '23:59:59.7', '24:00'];
const numbers = [
  '0',
  '0.004',
  '-0.004',
  '0.1',
  '0.96',
  '1',
  '1.04',
  '1.05',
  '1.5',
  '-1.5',
  '2',
  '999.9',
  '-999.9',
];
const largeFloats = [
  'NaN',
  'Infinity',
  '-Infinity',
  '1.7976931348623157e308',
  '-1.7976931348623157e308',
  '1e308',
  '1',
];
const texts = ['', ' ', 'a', 'a ', 'ab', 'ab ', 'abc', 'aB', 'é'];

const families: readonly Family[] = [
  {
    table: 'edge_moment',
    columns: ['date', 'timestamp(0)', 'timestamp(3)', 'timestamp', 'timestamptz(0)'],
    stored: moments,
    filler: `timestamp '2023-01-01' + g * interval '25 hours'`,
    types: ['date', 'timestamp', 'timestamp', 'timestamptz', 'timestamp(3)'],
    searched: [...moments, '10000-01-01', '9999-12-31 23:59:59.7', '0001-12-31 23:59:59.7 BC'],
  },
  {
    table: 'edge_time',
    columns: ['time(0)', 'time(3)', 'time'],
    stored: times,
    filler: `time '01:00' + g * interval '1 min'`,
    types: ['time', 'time(3)'],
    searched: times,
  },
  {
    table: 'edge_number',
    columns: ['smallint', 'bigint', 'numeric(4,1)', 'numeric(9,3)', 'real', 'float8'],
    stored: numbers,
    filler: 'g - 100',
    types: ['numeric', 'numeric', 'numeric::bigint', 'real', 'float8'],
    searched: [...numbers, '999.94', '999.96', '-999.96', '70000', '-70000', '1.00000000000000000001'],
  },
  {
    table: 'edge_nan',
    columns: ['numeric(4,1)', 'numeric(30,1)', 'numeric(60,3)', 'real'],
    stored: ['NaN', '999.9', '-999.9', '0'],
    filler: 'g - 100',
    types: ['numeric'],
    searched: ['NaN', 'Infinity', '-Infinity', '999.9', '978097078031415e12', '1e34', '-1e37'],
  },
  {
    table: 'edge_float',
    columns: ['float8', 'float8'],
    stored: largeFloats,
    filler: 'g - 100',
    types: ['float8'],
    searched: largeFloats,
  },
  {
    table: 'edge_text',
    columns: ['char(2)', 'varchar(2)', 'text'],
    stored: texts,
    filler: 'g',
    types: ['text', 'bpchar', 'varchar', 'name'],
    searched: [...texts, 'ab  c'],
  },
];

function tableOf({ table, columns, stored, filler }: Family): readonly string[] {
  const read = table === 'edge_number' ? '::numeric' : '';
  const row = (value: string): string => columns.map((type) => `(${value})::${type}`).join(', ');
  return [
    `CREATE TABLE ${table} (id int PRIMARY KEY, n int, ${columns.map((type, at) => `c${String(at)} ${type}`).join(', ')}) WITH (shard = 1)`,
    ...columns.map((_, at) => `CREATE INDEX ON ${table} (c${String(at)})`),
    `INSERT INTO ${table} SELECT g, 0, ${row(`v${read}`)} FROM unnest(ARRAY['${stored.join("', '")}', NULL]) WITH ORDINALITY AS s (v, g)`,
    `INSERT INTO ${table} SELECT 100 + g, 0, ${row(filler)} FROM generate_series(1, 200) g`,
    `ANALYZE ${table}`,
  ];
}

export const precisionTables = families.flatMap((family) => tableOf(family));

export const lazyObjects = [
  `CREATE TABLE lazy (id int PRIMARY KEY, kind int, n int, big bigint, word text, day date) WITH (shard = 1);
   CREATE TABLE lazy_source (id int PRIMARY KEY, n int) WITH (shard = 1); CREATE SEQUENCE lazy_calls;
   CREATE DOMAIN lazy_small AS int CHECK (VALUE < 3);
   CREATE FUNCTION lazy_refuse(int) RETURNS int STABLE LANGUAGE plpgsql AS $$ BEGIN PERFORM FROM lazy_source; RAISE 'refused'; END $$`,
  `INSERT INTO lazy VALUES (1, 1, 5, 9007199254740993, 'a', '2024-01-01'), (2, 1, 7, 1, 'b', '2024-01-02'), (3, 2, NULL, NULL, NULL, NULL);
   INSERT INTO lazy_source VALUES (1, 5), (2, 0)`,
];

/** Integers that fail, have an effect, or are NULL. PostgreSQL's planner computes none of them. */
const lazyValues = [
  '(SELECT n FROM lazy_source)',
  '(SELECT 10 / n FROM lazy_source WHERE id = 2)',
  '(SELECT max(10 / n) FROM lazy_source)',
  '(SELECT n FROM lazy_source WHERE id = (SELECT id FROM lazy_source))',
  '(SELECT n FROM lazy_source WHERE id = 1)',
  '(SELECT n FROM lazy_source WHERE id = 9)',
  '(SELECT lazy_refuse(n) FROM lazy_source LIMIT 1)',
  '(SELECT lazy_refuse(1))',
  'lazy_refuse((SELECT 1))',
  '(SELECT 5)::lazy_small::int',
  '(2147483647 + (SELECT 1))',
  '(1 / (SELECT 0))',
  `length(current_setting((SELECT 'lazy.unset')))`,
  `(SELECT nextval('lazy_calls')::int)`,
  `(SELECT max(nextval('lazy_calls'))::int FROM lazy_source)`,
];

export const guestObjects = [
  `CREATE ROLE guest; CREATE TABLE hall (id int PRIMARY KEY) WITH (shard = 1);
   CREATE TABLE visit (id int PRIMARY KEY, hall int REFERENCES hall ON DELETE CASCADE, secret int UNIQUE, n int CHECK (n < 9)) WITH (shard = 1);
   CREATE POLICY low ON visit USING (id < 3 OR id > 8); CREATE VIEW visit_view AS SELECT * FROM visit;
   CREATE VIEW visit_invoker WITH (security_invoker) AS SELECT * FROM visit`,
  'INSERT INTO hall VALUES (1), (2); INSERT INTO visit VALUES (1, 1, 11, 1), (2, 2, 12, 2), (3, 1, 13, 0)',
];

/** Statements at the edges of what a shard may do for the compute node. */
export class EdgeGenerator extends Drawing {
  /** An indexed column against values of another precision or type. */
  precision(): string {
    const family = this.pick(families);
    const { table } = family;
    const type = this.pick(family.types);
    const column = (): string => `c${String(this.pick([...family.columns.keys()]))}`;
    const literal = (): string => `'${this.pick(family.searched)}'::${type}`;
    const value = (): string => (this.maybe(0.5) ? literal() : `(SELECT ${literal()})`);
    const sign = this.pick(['=', '=', '=', '<>', '<', '<=', '>', '>=', 'IS NOT DISTINCT FROM']);
    const own = `t.${column()}`;
    const condition = this.pick([
      `${own} ${sign} ${value()}`,
      `${own} ${sign} ${value()}`,
      `${value()} ${sign} ${own}`,
      `${own} ${this.pick(['= ANY', '<> ALL'])} (ARRAY[${value()}${this.pick(['', `, ${value()}`])}])`,
      `${own} BETWEEN ${value()} AND ${value()}`,
      `${own} = ${value()} OR ${own} = ${value()}`,
      `(${own}, t.id) > (${value()}, 3)`,
      `coalesce(${own}, ${value()}) ${sign} ${value()}`,
    ]);
    const link = `${own} ${sign} ${this.pick([`o.${column()}`, `coalesce(o.${column()}, ${literal()})`])}`;
    const outer = `o.id ${this.pick(['=', '<'])} ${String(this.pick([2, 4, 6, 7, 9, 13]))}`;
    return this.pick([
      `SELECT id FROM ${table} t WHERE ${condition}`,
      `SELECT count(*) FROM ${table} t WHERE ${condition}`,
      `SELECT ${this.pick(['min', 'max'])}(${own}) FROM ${table} t WHERE ${condition}`,
      `SELECT ${own} FROM ${table} t WHERE ${condition} ORDER BY 1 ${this.pick(['ASC', 'DESC'])} LIMIT 2`,
      `UPDATE ${table} t SET n = 0 WHERE ${condition}`,
      `SELECT o.id, count(t.id) FROM ${table} o ${this.pick(['', 'LEFT'])} JOIN ${table} t ON ${link} WHERE ${outer} GROUP BY 1`,
      `SELECT id, (SELECT count(*) FROM ${table} t WHERE ${link}) FROM ${table} o WHERE ${outer}`,
    ]);
  }

  /** A value that only some rows need, or none. */
  lazy(): string {
    const value = this.pick(lazyValues);
    const rows = this.pick(['id = 1', 'id = 3', 'id = 99', 'kind < 2', 'kind > 1', 'kind > 9']);
    const number = this.pick([
      value,
      `n + ${value}`,
      `coalesce(n, ${value})`,
      `coalesce(n + ${value}, n) + 1`,
      `CASE WHEN kind = 2 THEN ${value} ELSE 1 END`,
    ]);
    const condition = this.pick([
      `coalesce(n, ${value}) > 5`,
      `(kind < 2 OR n > ${value})`,
      `(kind < 2 OR n = ANY (ARRAY[1, ${value}]))`,
      `coalesce(big - ${value}, big) = 9007199254740992`,
      `coalesce(word, repeat('a', ${value})) > 'a'`,
      `coalesce(day, date '2024-01-01' + ${value}) > '2024-01-01'`,
    ]);
    return this.pick([
      `UPDATE lazy SET n = ${number} WHERE ${rows}`,
      `UPDATE lazy SET word = ${value}, day = NULL WHERE ${rows}`,
      `DELETE FROM lazy WHERE ${rows} AND ${condition}`,
      `SELECT id FROM lazy WHERE ${rows} AND ${condition}`,
      `SELECT count(*) FILTER (WHERE ${condition}) FROM lazy WHERE ${rows}`,
      `SELECT sum(${number}) FROM lazy WHERE ${rows}`,
      `SELECT id FROM lazy WHERE ${rows} ORDER BY coalesce(n, ${value}), id LIMIT 1`,
      `SELECT kind FROM lazy WHERE ${rows} GROUP BY 1 HAVING coalesce(sum(n), ${value}) / (count(*) - ${this.pick(['0', '2'])}) > 1`,
    ]);
  }

  /** Privileges for a role that owns nothing. */
  grants(): string {
    const tables = 'visit, visit_view, visit_invoker';
    const some = (): string => this.pick(['', '', '(id)', '(id, n)', '(id, hall, n)', '(id, secret)']);
    return `REVOKE ALL ON hall, ${tables} FROM guest; GRANT ${this.pick(['SELECT', 'ALL', 'DELETE'])} ON hall TO guest;
      GRANT SELECT ${some()}, UPDATE ${some()}, INSERT ${some()}${this.pick(['', ', DELETE'])} ON ${tables} TO guest;
      ALTER TABLE visit ${this.pick(['ENABLE', 'DISABLE'])} ROW LEVEL SECURITY`;
  }

  /** A statement of this role. */
  asGuest(): string {
    const table = this.pick(['visit', 'visit', 'visit_view', 'visit_invoker']);
    const column = this.pick(['id', 'hall', 'secret', 'n']);
    const rows = this.pick(['id = 1', 'id = 3', 'secret = 12', '2 / n = 1']);
    const value = this.pick(['2', '7', '13']);
    const inserted = this.pick(['hall', 'secret', 'n']);
    // A shard checks the foreign key of a row before it looks for duplicates.
    const id = inserted === 'hall' ? '9' : this.pick(['1', '3', '9']);
    const returning = this.pick(['', '', ` RETURNING ${column}`]);
    return this.pick([
      `SELECT ${this.pick([column, `max(${column})`, 'count(*)'])} FROM ${table} WHERE ${rows}`,
      `SELECT id FROM ${table} WHERE ${rows} FOR UPDATE`,
      `SELECT id FROM hall WHERE id NOT IN (SELECT ${column} FROM ${table})`,
      `UPDATE ${table} SET ${column} = ${value} WHERE ${this.pick(['id = 1', 'id = 3', 'secret = 12'])}${returning}`,
      `DELETE FROM ${table} WHERE ${rows}${returning}`,
      'DELETE FROM hall',
      `INSERT INTO ${table} (id, ${inserted}) VALUES (${id}, ${value})
       ${this.pick(['', 'ON CONFLICT DO NOTHING', 'ON CONFLICT (id) DO UPDATE SET n = 4'])}${returning}`,
    ]);
  }
}
