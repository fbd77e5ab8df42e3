import { Drawing } from '../../random-numbers.ts';
import type { Statement } from '../../two-servers.ts';
import { computedColumns, operations, typeOfSort, unstoredValues, type Sort } from '../computed-values.ts';

const rowCount = 90;

/** The rows up to this one have no extreme values, so that many of them together cause no error. */
const lastTame = 29;

const columns = computedColumns.map(({ name, type }) => `${name} ${type}`).join(', ');

const isSort = (text: string): text is Sort => text in typeOfSort;
const sorts = Object.keys(typeOfSort).filter((text) => isSort(text));
const quoted = (text: string): string => `'${text.replaceAll("'", "''")}'`;
const alternatives = /\[([^[\]]*)\]/u;
const operand = /\{(\w+)\}/gu;

function sortNamed(name: string): Sort {
  if (!isSort(name)) throw new Error(`no sort ${name}`);
  return name;
}

function variants(template: string): readonly string[] {
  const [found, texts = ''] = alternatives.exec(template) ?? [];
  if (found === undefined) return [template];
  return texts.split(';').flatMap((text) => variants(template.replace(found, () => text)));
}

/** Every variant of every operation, on columns. */
export const simpleOperations = (): readonly string[] =>
  sorts
    .flatMap((sort) => operations[sort].flatMap((template) => variants(template)))
    .map((text) =>
      text.replaceAll(
        operand,
        (_, name: string) => computedColumns.find(({ sort }) => sort === name)?.name ?? '',
      ),
    );

export interface ComputedStatement extends Statement {
  /** One operation on one row, so only one error is possible. */
  readonly isSingle: boolean;
}

/** Generates statements around the operations that shards compute. */
export class ComputedGenerator extends Drawing {
  private values: string[] = [];

  /** `computed`, and the same rows in partitions and mirrored. */
  tables(): readonly string[] {
    const rows = Array.from({ length: rowCount }, (_, id) => {
      const fields = computedColumns.map(({ tame, extreme }) =>
        this.maybe(0.1) ? 'NULL' : quoted(this.pick(id > lastTame && this.maybe(0.7) ? extreme : tame)),
      );
      return `(${String(id)}, 0, ${fields.join(', ')})`;
    });
    return [
      `CREATE TABLE computed (id int PRIMARY KEY, mark int, ${columns})`,
      'CREATE INDEX ON computed (d); CREATE INDEX ON computed (ts); CREATE INDEX ON computed (c)',
      `CREATE TABLE computed_parts (id int PRIMARY KEY, mark int, ${columns}) PARTITION BY HASH (id)`,
      ...[0, 1].map(
        (n) => `CREATE TABLE computed_${String(n)} PARTITION OF computed_parts
          FOR VALUES WITH (MODULUS 2, REMAINDER ${String(n)}) WITH (shard = ${String(n + 1)})`,
      ),
      `INSERT INTO computed VALUES ${rows.join(', ')}`,
      'INSERT INTO computed_parts SELECT * FROM computed',
      `CREATE TABLE computed_mirror (id int PRIMARY KEY, mark int, ${columns}) WITH (shard = all)`,
      'INSERT INTO computed_mirror SELECT * FROM computed',
    ];
  }

  statement(): ComputedStatement {
    this.values = [];
    const isSingle = this.maybe(0.3);
    const text = isSingle
      ? this.single()
      : this.pick([() => this.several(), () => this.several(), () => this.nested()])();
    return { text, values: this.values, isSingle };
  }

  private single(): string {
    const sort = this.pick(['small', 'int', 'int', 'big', 'big', 'num', 'date'] as const);
    const id = lastTame + 1 + Math.floor(this.random() * (rowCount - lastTame - 1));
    const rows = `id BETWEEN ${String(id)} AND ${String(id)}`;
    return this.pick([
      () =>
        `SELECT ${sort === 'date' ? 'max' : 'sum'}(${this.operation(sort, 0)}) FROM computed WHERE ${rows}`,
      () => `UPDATE computed SET mark = 1 WHERE ${rows} AND ${this.operation(sort, 0)} IS NOT NULL`,
    ])();
  }

  private several(): string {
    const depth = this.pick([0, 0, 1, 1, 2]);
    const first = Math.floor(this.random() * rowCount);
    const rows = this.pick([
      'true',
      `id <= ${String(lastTame)}`,
      `id BETWEEN ${String(first)} AND ${String(first + 3)}`,
    ]);
    const any = (): string => this.operation(this.pick(sorts), depth);
    const number = (): string =>
      this.operation(this.pick(['small', 'int', 'big', 'num', 'num', 'num']), depth);
    const condition = (): string => this.operation('bool', depth);
    const filter = (): string => (this.maybe(0.3) ? ` FILTER (WHERE ${condition()})` : '');
    const from = `FROM ${this.pick(['computed', 'computed_parts'])} WHERE ${rows}`;
    const ordered = this.pick(['int', 'big', 'num', 'date', 'ts', 'tz', 'text'] as const);
    return this.pick([
      () => `SELECT id, ${any()}, count(*) ${from} GROUP BY 1, 2`,
      () => `SELECT count(*), min(id) FROM (SELECT id, ${any()} AS k ${from}) computed GROUP BY k`,
      () => `SELECT id ${from} AND ${condition()}`,
      () => `SELECT id ${from} AND ${condition()}`,
      () =>
        `SELECT id FROM (SELECT id, ${any()} AS k ${from}) computed ORDER BY k${this.pick(['', ' DESC'])}, id LIMIT 7`,
      () =>
        `SELECT sum(k), avg(k), count(k), count(*)${filter()} FROM (SELECT *, ${number()} AS k ${from}) computed`,
      () => `SELECT b, ${this.pick(['sum', 'avg'])}(${number()})${filter()} ${from} GROUP BY b`,
      () => `SELECT id / 3, sum(${number()}) ${from} GROUP BY 1 HAVING sum(${number()}) > 1`,
      () => `SELECT count(DISTINCT ${any()})${filter()} ${from}`,
      // Which of 1.0 and 1.00 is the least depends on the order of the rows.
      () =>
        `SELECT ${ordered === 'num' ? 'id' : 'b'}, ${this.pick(['min', 'max'])}(${this.operation(ordered, depth)})${filter()} ${from} GROUP BY 1`,
      () => `UPDATE computed SET mark = 1 WHERE ${rows} AND ${condition()}`,
      () => `DELETE ${from} AND ${any()} IS NULL`,
    ])();
  }

  /** Conditions that PostgreSQL does not turn into joins. Unqualified columns belong to the nearest table. */
  private nested(): string {
    const sort = this.pick(sorts);
    const column = (): string => this.pick(computedColumns.filter((other) => other.sort === sort)).name;
    const table = this.pick(['computed', 'computed_mirror']);
    const value = (): string => (this.maybe(0.8) ? column() : this.operation(sort, 0));
    const where = (): string =>
      this.pick(['id < 4', 'id % 7 = 3', 'false OR id < 0', this.operation('bool', 0)]);
    const near = (): string =>
      this.pick(['id = o.id + 1', 'id = o.s', 'id BETWEEN o.id AND o.id + 2 AND d = o.d', 'c = o.c']);
    const compared = (): string => `o.${column()} ${this.pick(['=', '<', '>=', 'IS DISTINCT FROM'])}`;
    const test = this.pick([
      () =>
        `${value()} ${this.pick(['IN', 'NOT IN', '<> ALL'])} (SELECT ${value()} FROM ${table} WHERE ${where()})`,
      () =>
        `${column()} NOT IN (SELECT ${column()} FROM ${table} WHERE ${where()} GROUP BY 1 HAVING count(*) > 1)`,
      () => `EXISTS (SELECT FROM ${table} WHERE ${near()} AND ${compared()} ${value()})`,
      () => `EXISTS (SELECT FROM ${table} WHERE ${column()} = o.${column()} AND ${where()})`,
      () => `${compared()} (SELECT ${column()} FROM ${table} WHERE ${near()})`,
      () =>
        `o.n ${this.pick(['<', '='])} (SELECT ${this.pick(['min(n)', 'sum(n * m)', 'count(*)'])} FROM ${table} WHERE ${near()})`,
    ])();
    const condition = this.pick([
      `(b OR ${test})`,
      `(NOT (${test}) OR b)`,
      `(${test}) IS NULL`,
      `(${test}) IS FALSE`,
    ]);
    const outer = this.pick(['computed', 'computed', 'computed_parts', 'computed_mirror']);
    return `SELECT ${this.pick(['id', 'count(*), sum(id)'])} FROM ${outer} o WHERE ${condition}`;
  }

  private operation(sort: Sort, depth: number): string {
    let text = this.pick(operations[sort]);
    while (alternatives.test(text))
      text = text.replace(alternatives, (_, texts: string) => this.pick(texts.split(';')));
    return `(${text.replaceAll(operand, (_, name: string) => this.operand(sortNamed(name), depth))})`;
  }

  private operand(sort: Sort, depth: number): string {
    if (depth > 0 && this.maybe(0.5)) return this.operation(sort, depth - 1);
    const { name, tame, extreme } = this.pick(computedColumns.filter((column) => column.sort === sort));
    if (this.maybe(0.75)) return name;
    const value = this.pick(this.pick([tame, extreme, unstoredValues[sort] ?? tame]));
    if (this.maybe(0.7)) return `${quoted(value)}::${typeOfSort[sort]}`;
    return `$${String(this.values.push(value))}::${typeOfSort[sort]}`;
  }
}
