import { Drawing } from '../../random-numbers.ts';

/** Each gives rows `o` with a unique `n` and a key `k`. */
const outerRows = [
  'SELECT n, nullif(n % 23, 3) AS k FROM generate_series(1, 60) AS n',
  'SELECT * FROM (VALUES (1, 7), (2, NULL), (3, 7), (4, 999), (5, -1)) AS v (n, k)',
  'SELECT id AS n, boss AS k FROM person WHERE id < 70',
  'SELECT id AS n, person AS k FROM parted WHERE id BETWEEN 970 AND 1030',
  'SELECT id AS n, at AS k FROM far WHERE person = 5',
  'SELECT id AS n, at AS k FROM near ORDER BY id DESC LIMIT 40',
  'SELECT p.id AS n, e.at AS k FROM person p LEFT JOIN far e ON e.id = p.boss WHERE p.id < 40',
  'SELECT person AS n, count(*)::int AS k FROM near WHERE person < 30 GROUP BY 1',
  'SELECT id AS n, boss AS k FROM person WHERE id < 0',
];

const links = [
  'e.id = o.k',
  'o.k = e.person',
  'e.person = o.k',
  'e.person = o.k + 1',
  'e.person = o.k AND e.at = o.k * 7',
  'e.person = o.k AND e.id > o.n * 50',
  'e.id BETWEEN o.k AND o.k + 2',
  'e.id IN (o.k, o.n)',
  '(e.id = o.n OR e.person = o.k)',
  "upper(e.note) = 'N' || o.k",
];

const filters = ['', '', '', ' AND e.at > 2000', " AND e.note ~ '[1-5]$'", ' AND e.person IS NOT NULL'];

const settings = [
  'enable_hashjoin = off',
  'enable_mergejoin = off',
  'enable_nestloop = off',
  'enable_memoize = off',
  'enable_material = off',
  'enable_hashagg = off',
  'enable_async_append = off',
  "work_mem = '64kB'",
  'kluster.batch_size = 7',
  'kluster.consistent_reads = on',
];

/** Generates queries in which rows of `near`, `far` and `parted` are looked up. Their rows have a unique order. */
export class LookupGenerator extends Drawing {
  /** Begins a transaction with random settings. */
  begin(): string {
    const level = this.pick(['READ COMMITTED', 'READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE']);
    const chosen = settings.filter(() => this.maybe(0.3)).map((setting) => `SET LOCAL ${setting}`);
    return [`BEGIN ISOLATION LEVEL ${level}`, ...chosen].join('; ');
  }

  query(): string {
    const outer = `(${this.pick(outerRows)}${this.pick(['', '', ' OFFSET 0'])}) AS o`;
    const query = `${this.loop(outer)} ORDER BY 1, 2${this.pick(['', '', ' LIMIT 5', ' LIMIT 30 OFFSET 2'])}`;
    if (!this.maybe(0.2)) return query;
    // The loop then runs several times itself.
    const repeated = query.replaceAll('o.k', '(o.k + r)');
    return `SELECT r, ARRAY(SELECT q::text FROM (${repeated}) AS q)::text FROM generate_series(0, 2) AS r`;
  }

  private table(): string {
    return `${this.pick(['near', 'far', 'parted'])} e`;
  }

  private condition(): string {
    return `${this.pick(links)}${this.pick(filters)}`;
  }

  private partners(): string {
    return `FROM ${this.table()} WHERE ${this.condition()}`;
  }

  private value(): string {
    const order = `ORDER BY ${this.pick(['e.at', 'e.at DESC', 'e.id DESC'])}`;
    return this.pick([
      `(SELECT ${this.pick(['count(*)', 'max(e.at)', 'min(e.id)', 'avg(e.at)'])} ${this.partners()})`,
      `(SELECT e.note ${this.partners()} ${order} LIMIT 1${this.pick(['', ' OFFSET 1'])})`,
      `ARRAY(SELECT e.id ${this.partners()} ${order})::text`,
      `(SELECT sum((SELECT n FROM pair WHERE a = e.person AND b = 'b1')) ${this.partners()})`,
      `(SELECT count(p.code) FROM ${this.table()} JOIN person p ON p.id = e.at WHERE ${this.condition()})`,
      `ARRAY(SELECT count(*) ${this.partners()} GROUP BY e.person ORDER BY e.person)::text`,
      `(SELECT sum(p.id) FROM ${this.table()} JOIN person p ON p.boss = e.person WHERE ${this.condition()})`,
      `EXISTS (SELECT ${this.partners()})`,
      `CASE WHEN o.n % 4 = 0 THEN (SELECT count(*) ${this.partners()}) END`,
    ]);
  }

  private loop(outer: string): string {
    const [join, not] = [this.pick(['JOIN', 'LEFT JOIN']), this.pick(['', 'NOT '])];
    const latest = `SELECT e.id, e.note ${this.partners()} ORDER BY e.at DESC${this.pick(['', ' LIMIT 2'])}`;
    return this.pick([
      `SELECT o.n, e.id, e.note FROM ${outer} ${join} ${this.table()} ON ${this.condition()}`,
      `SELECT o.n, e.id, ${this.value()} FROM ${outer} ${join} ${this.table()} ON ${this.condition()}`,
      `SELECT o.n, e.id FROM ${outer} ${join} ${this.table()} ON ${this.condition()} AND ${this.value()}::text > e.at::text`,
      `SELECT o.n, l.* FROM ${outer} ${join} LATERAL (${latest}) AS l ON true`,
      `SELECT o.n, o.k FROM ${outer} WHERE ${this.pick(['', 'o.n = 2 OR '])}${not}EXISTS (SELECT ${this.partners()})`,
      `SELECT o.n, o.k FROM ${outer} WHERE o.n ${not}IN (SELECT e.id / 4 ${this.partners()})`,
      `SELECT o.n, ${this.value()}, ${this.value()} FROM ${outer}`,
      `SELECT o.n, ${this.value()} FROM ${outer} WHERE ${this.value()}::text > '1'`,
      `SELECT o.n % 3, max(${this.value()}::text) FROM ${outer} GROUP BY 1`,
    ]);
  }
}
