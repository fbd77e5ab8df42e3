/** A table with its rows and indexes. */
export interface Table {
  readonly name: string;
  readonly columns: string;
  /** The values of the row with the number `n`. */
  readonly values: string;
  readonly indexes: readonly string[];
}

export const extensions = 'CREATE EXTENSION IF NOT EXISTS pg_trgm; CREATE EXTENSION IF NOT EXISTS citext';

const minute = (n: string): string => `timestamptz '2025-01-01' + ${n} * interval '1 minute'`;

/** One in ten customers has articles and payments, ten of each. Referenced tables come first. */
export const shopTables = (rows: number): readonly Table[] => [
  {
    name: 'customer',
    columns: `id bigint PRIMARY KEY, email text NOT NULL, handle citext, name text, sort_name text COLLATE "en-x-icu",
      credit numeric, address inet, joined timestamptz NOT NULL, closed timestamptz`,
    values: `n, 'Customer' || n || '@Example.com', 'Handle' || n, md5(n::text), md5((-n)::text), n / 100.0,
      inet '10.0.0.0' + n, ${minute('n')}, CASE WHEN n % 50 = 0 THEN ${minute('2 * n')} END`,
    indexes: [
      '(lower(email))',
      '(handle)',
      '(name)',
      '(sort_name)',
      'USING gin (name gin_trgm_ops)',
      '(credit)',
      '(address)',
      '(joined, id)',
      '(closed DESC NULLS LAST)',
    ],
  },
  {
    name: 'article',
    columns: `id bigint PRIMARY KEY, customer_id bigint NOT NULL REFERENCES customer, body text, details jsonb,
      labels text[], words tsvector, status text`,
    values: `n, n % ${String(Math.ceil(rows / 10))} + 1, 'word' || n % 9973 || ' ' || md5(n::text),
      jsonb_build_object('code', 'C' || n, 'size', n % 7, 'maker', jsonb_build_object('id', n % 20011)),
      ARRAY['label' || n % 10007, 'any'], to_tsvector('simple', 'word' || n % 9973),
      CASE WHEN n % 1000 = 0 THEN 'draft' ELSE 'published' END`,
    indexes: [
      '(customer_id)',
      'USING gin (details)',
      "((details ->> 'code'))",
      'USING gin (labels)',
      'USING gin (words)',
      "(id) WHERE status = 'draft'",
    ],
  },
  {
    name: 'payment',
    columns:
      'id bigint PRIMARY KEY, customer_id bigint NOT NULL, paid timestamptz NOT NULL, price numeric(12,2), pieces int',
    values: `n, n % ${String(Math.ceil(rows / 10))} + 1, ${minute('n')}, n % 997, n % 9`,
    indexes: ['(customer_id, paid)', '(paid)'],
  },
  {
    name: 'category',
    columns: 'id int PRIMARY KEY, parent int',
    values: 'n, nullif(n / 4, 0)',
    indexes: ['(parent)'],
  },
];

/** Has a tenth of the rows of the other tables, and is filled again before each change. */
export const stock: Table = {
  name: 'stock',
  columns: 'id bigint PRIMARY KEY, pieces int, note text',
  values: "n, 0, 'new'",
  indexes: [],
};

/** For the cost of indexes, and for what happens when a table grows. */
export const account: Table = {
  name: 'account',
  columns: 'id bigint PRIMARY KEY, email text NOT NULL, details jsonb, visits int',
  values: `n, 'Account' || n || '@Example.com', jsonb_build_object('code', 'C' || n, 'size', n % 7), 0`,
  indexes: ['(lower(email))', 'USING gin (details)'],
};

/** Has 13 indexes with its primary key, and a tenth of the rows. */
export function withManyIndexes(): Table {
  const [customer] = shopTables(0);
  if (customer === undefined) throw new Error('the shop has no tables');
  const further = ['(email)', '(upper(name))', '(id) WHERE closed IS NOT NULL'];
  return { ...customer, name: 'member', indexes: [...customer.indexes, ...further] };
}

export const creationOf = ({ name, columns }: Table): string => `CREATE TABLE ${name} (${columns})`;

export const indexesOf = ({ name, indexes }: Table): readonly string[] =>
  indexes.map((index) => `CREATE INDEX ON ${name} ${index}`);

const rowsAtOnce = 100_000;

export function insertsOf({ name, values }: Table, first: number, last: number): readonly string[] {
  return Array.from({ length: Math.ceil((last - first + 1) / rowsAtOnce) }, (_, part) => {
    const from = first + part * rowsAtOnce;
    const to = Math.min(last, from + rowsAtOnce - 1);
    return `INSERT INTO ${name} SELECT ${values} FROM generate_series(${String(from)}, ${String(to)}) AS n`;
  });
}
