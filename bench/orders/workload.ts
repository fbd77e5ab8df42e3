/**
 * A small order system after TPC-C: its three most frequent transactions, with its shares of customers and goods from another
 * warehouse. Tables are partitioned by warehouse, and the items are mirrored.
 */
const warehouses = 10;
const districts = 10;
const customers = 300;
const linesOfOrder = 5;

export interface Layout {
  readonly schema: string;
  /** For warehouses 1 to 5, and for 6 to 10. */
  readonly shards: readonly [number, number];
  readonly items: number;
}

const tables = {
  warehouse: 'w int PRIMARY KEY, sales numeric(12,2)',
  district: 'w int, d int, sales numeric(12,2), next_order int, PRIMARY KEY (w, d)',
  customer: 'w int, d int, c int, balance numeric(12,2), name varchar(40), PRIMARY KEY (w, d, c)',
  stock: 'w int, i int, quantity int, PRIMARY KEY (w, i)',
  orders: 'w int, d int, o int, c int, placed timestamp, PRIMARY KEY (w, d, o)',
  line: 'w int, d int, o int, n int, i int, amount numeric(8,2), PRIMARY KEY (w, d, o, n)',
};

const series = (name: string, last: number): string => `generate_series(1, ${String(last)}) ${name}`;

export function definitions({ schema, shards, items }: Layout): readonly string[] {
  const half = warehouses / 2;
  const partitions = (table: string): readonly string[] =>
    shards.map(
      (shard, index) =>
        `CREATE TABLE ${table}_${String(index)} PARTITION OF ${table}
           FOR VALUES FROM (${String(1 + index * half)}) TO (${String(1 + (index + 1) * half)}) WITH (shard = ${String(shard)})`,
    );
  const [w, d] = [series('w', warehouses), series('d', districts)];
  return [
    `CREATE SCHEMA ${schema}`,
    `SET search_path = ${schema}`,
    'CREATE TABLE item (i int PRIMARY KEY, price numeric(6,2)) WITH (shard = all)',
    ...Object.entries(tables).flatMap(([table, columns]) => [
      `CREATE TABLE ${table} (${columns}) PARTITION BY RANGE (w)`,
      ...partitions(table),
    ]),
    `INSERT INTO item SELECT i, 1 + i % 100 FROM ${series('i', items)}`,
    `INSERT INTO warehouse SELECT w, 0 FROM ${w}`,
    `INSERT INTO district SELECT w, d, 0, 1 FROM ${w}, ${d}`,
    `INSERT INTO customer SELECT w, d, c, 0, md5(c::text) FROM ${w}, ${d}, ${series('c', customers)}`,
    `INSERT INTO stock SELECT w, i, 1000 + i % 90 FROM ${w}, ${series('i', items)}`,
  ];
}

const customer = `\\set w random(1, ${String(warehouses)})
\\set d random(1, ${String(districts)})
\\set c random(1, ${String(customers)})`;

/** Sets the variable `at` to another warehouse in this share of all cases. */
const elsewhere = (percent: number): string =>
  `\\set at CASE WHEN random(1, 100) <= ${String(percent)} THEN 1 + (:w + random(0, ${String(warehouses - 2)})) % ${String(warehouses)} ELSE :w END`;

function newOrder({ schema: s, items }: Layout): string {
  const lines = Array.from(
    { length: linesOfOrder },
    (_, number) => `\\set i random(1, ${String(items)})
${elsewhere(2)}
SELECT price FROM ${s}.item WHERE i = :i \\gset
UPDATE ${s}.stock SET quantity = quantity - 1 WHERE w = :at AND i = :i;
INSERT INTO ${s}.line VALUES (:w, :d, :o, ${String(number)}, :i, :price);`,
  );
  return `${customer}
BEGIN;
SELECT name FROM ${s}.customer WHERE w = :w AND d = :d AND c = :c;
UPDATE ${s}.district SET next_order = next_order + 1 WHERE w = :w AND d = :d RETURNING next_order AS o \\gset
INSERT INTO ${s}.orders VALUES (:w, :d, :o, :c, now());
${lines.join('\n')}
COMMIT;
`;
}

const payment = ({ schema: s }: Layout): string => `${customer}
\\set amount random(1, 5000)
${elsewhere(15)}
BEGIN;
UPDATE ${s}.warehouse SET sales = sales + :amount WHERE w = :w;
UPDATE ${s}.district SET sales = sales + :amount WHERE w = :w AND d = :d;
UPDATE ${s}.customer SET balance = balance - :amount WHERE w = :at AND d = :d AND c = :c;
COMMIT;
`;

const orderStatus = ({ schema: s }: Layout): string => `${customer}
SELECT balance FROM ${s}.customer WHERE w = :w AND d = :d AND c = :c;
SELECT o, n, i, amount FROM ${s}.line WHERE w = :w AND d = :d ORDER BY o DESC LIMIT ${String(linesOfOrder)};
`;

/** Scripts for pgbench, with their weights. */
export const scripts = (layout: Layout) => [
  { name: 'new-order', weight: 45, text: newOrder(layout) },
  { name: 'payment', weight: 43, text: payment(layout) },
  { name: 'order-status', weight: 12, text: orderStatus(layout) },
];
