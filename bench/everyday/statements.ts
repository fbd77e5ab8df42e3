import { insertsOf, shopTables, stock } from './tables.ts';

export interface Statement {
  readonly title: string;
  readonly sql: string;
  /** Runs before each round, and is not timed. */
  readonly before?: readonly string[];
  /** Shows what a change has done. */
  readonly outcome?: string;
  /** It cannot be repeated. */
  readonly once?: boolean;
}

const lookups: Readonly<Record<string, string>> = {
  'login by `lower(email)`': "SELECT id FROM customer WHERE lower(email) = 'customer777@example.com'",
  'login by `citext`': "SELECT id FROM customer WHERE handle = 'handle777'",
  '`jsonb ->> … =`': "SELECT id FROM article WHERE details ->> 'code' = 'C1234'",
  '`jsonb @>`': `SELECT id FROM article WHERE details @> '{"maker": {"id": 77}}' ORDER BY id`,
  'array `@>`': "SELECT id FROM article WHERE labels @> ARRAY['label77'] ORDER BY id",
  'full text `@@`': "SELECT id FROM article WHERE words @@ to_tsquery('simple', 'word77') ORDER BY id",
  '`ILIKE` with trigrams': "SELECT id FROM customer WHERE name ILIKE '%abc12%' ORDER BY id",
  '`~` with trigrams': "SELECT id FROM customer WHERE name ~ 'abc12[0-9]' ORDER BY id",
  '`~*` with alternatives': "SELECT id FROM customer WHERE name ~* 'ABC12|DEF34' ORDER BY id",
  '`~` without four known characters in a row':
    "SELECT id FROM customer WHERE name ~ 'abc[0-9]d' ORDER BY id",
  'first page by name': 'SELECT id FROM customer ORDER BY name LIMIT 20',
  'first page by name, ICU': 'SELECT id FROM customer ORDER BY sort_name LIMIT 20',
  'first page, `DESC NULLS LAST`': 'SELECT closed FROM customer ORDER BY closed DESC NULLS LAST LIMIT 20',
  'range of `numeric`': 'SELECT id FROM customer WHERE credit BETWEEN 10 AND 10.2 ORDER BY id',
  '`inet =`': "SELECT id FROM customer WHERE address = '10.0.3.3'",
  'partial index': "SELECT id FROM article WHERE status = 'draft' ORDER BY id LIMIT 10",
};

const joins: Readonly<Record<string, string>> = {
  '`EXISTS`': `SELECT id FROM customer c
    WHERE id < 50 AND EXISTS (SELECT 1 FROM payment WHERE customer_id = c.id) ORDER BY id`,
  '`IN` with a subquery': `SELECT id FROM article
    WHERE customer_id IN (SELECT id FROM customer WHERE name = md5('77')) ORDER BY id`,
  '`NOT EXISTS`, first page': `SELECT id FROM customer c
    WHERE NOT EXISTS (SELECT 1 FROM article WHERE customer_id = c.id) ORDER BY id LIMIT 20`,
  'join with a `jsonb` condition': `SELECT c.id FROM customer c JOIN article a ON a.customer_id = c.id
    WHERE a.details ->> 'code' = 'C99'`,
  'lateral, newest three': `SELECT c.id, p.id FROM customer c,
    LATERAL (SELECT id FROM payment WHERE customer_id = c.id ORDER BY paid DESC LIMIT 3) p
    WHERE c.id <= 100 ORDER BY 1, 2`,
  '`json_agg` of children': `SELECT c.id, (SELECT json_agg(a.id ORDER BY a.id) FROM article a WHERE a.customer_id = c.id)
    FROM customer c ORDER BY id LIMIT 100`,
};

const reports: Readonly<Record<string, string>> = {
  '`DISTINCT ON`': `SELECT DISTINCT ON (customer_id) id FROM payment
    WHERE customer_id <= 100 ORDER BY customer_id, paid DESC`,
  'page with `count(*) OVER ()`': 'SELECT id, count(*) OVER () FROM payment ORDER BY id LIMIT 20',
  'sums by day': "SELECT date_trunc('day', paid), sum(price * pieces) FROM payment GROUP BY 1 ORDER BY 1",
  'count through an expression index':
    "SELECT count(*) FROM article WHERE details ->> 'code' BETWEEN 'C2' AND 'C3'",
  '`count(*) FILTER`': 'SELECT count(*) FILTER (WHERE pieces > 3), count(DISTINCT pieces) FROM payment',
};

/** The numbers of rows in the titles are those for tables of 200,000 rows. */
function changes(rows: number): readonly Statement[] {
  const share = (part: number): string => String(Math.ceil(rows * part));
  const before = ['TRUNCATE stock', ...insertsOf(stock, 1, Math.ceil(rows / 10)), 'ANALYZE stock'];
  const outcome = "SELECT count(*), md5(string_agg(stock::text, '' ORDER BY id)) FROM stock";
  return Object.entries({
    'update a table with expressions': 'UPDATE stock SET note = upper(note), pieces = pieces * 2 + 1',
    'update a quarter from a list': `UPDATE stock s SET pieces = list.pieces
      FROM (SELECT n AS id, n AS pieces FROM generate_series(1, ${share(1 / 40)}) AS n) list WHERE list.id = s.id`,
    'upsert a quarter': `INSERT INTO stock SELECT n, 1, 'more'
      FROM generate_series(${share(7 / 80)} + 1, ${share(9 / 80)}) AS n
      ON CONFLICT (id) DO UPDATE SET pieces = excluded.pieces`,
    'delete a tenth, `RETURNING`': `WITH gone AS (DELETE FROM stock
      WHERE id IN (SELECT id FROM stock ORDER BY id LIMIT ${share(1 / 100)}) RETURNING id) SELECT count(*) FROM gone`,
  }).map(([title, sql]) => ({ title, sql, before, outcome }));
}

/** One in fifty customers has left. Their payments come back before each round. */
function joinedChanges(rows: number): readonly Statement[] {
  const before = shopTables(rows)
    .filter(({ name }) => name === 'payment')
    .flatMap((payment) => insertsOf(payment, 1, rows))
    .map((insert) => `${insert} WHERE NOT EXISTS (SELECT FROM payment WHERE id = n)`);
  const ofClosed = 'customer c WHERE c.id = p.customer_id AND c.closed IS NOT NULL';
  const outcome = 'SELECT count(*), sum(id * pieces) FROM payment';
  return [
    {
      title: '`UPDATE` with a join',
      sql: `UPDATE payment p SET pieces = pieces + 1 FROM ${ofClosed}`,
      outcome,
    },
    { title: '`DELETE` with a join', sql: `DELETE FROM payment p USING ${ofClosed}`, before, outcome },
    {
      title: '`DELETE` of orphans, which finds none',
      sql: 'DELETE FROM payment p WHERE NOT EXISTS (SELECT FROM customer c WHERE c.id = p.customer_id)',
      outcome,
    },
  ];
}

/** In the order in which they run. */
export function statementsFor(rows: number): readonly Statement[] {
  const reads = {
    ...lookups,
    'next page by `(a, b) >`': `SELECT id FROM customer
      WHERE (joined, id) > ('${new Date(Date.UTC(2025, 0, 1, 0, rows * 0.4)).toISOString()}', 5) ORDER BY joined, id LIMIT 20`,
    ...joins,
    ...reports,
    'recursive descendants': `WITH RECURSIVE below AS (SELECT id FROM category WHERE id = ${String(Math.ceil(rows * 0.0015))}
      UNION ALL SELECT c.id FROM category c JOIN below ON c.parent = below.id) SELECT count(*) FROM below`,
  };
  return [
    ...Object.entries(reads).map(([title, sql]) => ({ title, sql })),
    ...changes(rows),
    ...joinedChanges(rows),
    { title: '`TRUNCATE`', sql: 'TRUNCATE payment', outcome: 'SELECT count(*) FROM payment', once: true },
  ];
}
