import { Drawing } from '../random-numbers.ts';
import { tableNames } from './layouts.ts';

/** Queries over the tables of layouts.ts. Each has its rows in one order. `$1` is a key. */
export class PartitionJoinGenerator extends Drawing {
  query(): string {
    const first = this.pick(tableNames);
    const visible = ['a'];
    const conditions: string[] = [];
    let from = `${first} a`;
    for (const alias of ['b', 'c', 'e'].slice(0, this.pick([0, 1, 1, 1, 2, 2, 3]))) {
      const table = `${this.#partner(first)} ${alias}`;
      const on = this.#on(this.pick(visible), alias);
      const kind = this.pick([
        'JOIN',
        'JOIN',
        'JOIN',
        'LEFT JOIN',
        'LEFT JOIN',
        'RIGHT JOIN',
        'EXISTS',
        'NOT EXISTS',
      ]);
      if (kind.endsWith('EXISTS')) conditions.push(`${kind} (SELECT FROM ${table} WHERE ${on})`);
      else {
        from += ` ${kind} ${table} ON ${on}`;
        visible.push(alias);
      }
    }
    while (this.maybe(0.4)) conditions.push(this.#condition(this.pick(visible)));
    return this.#around(`FROM ${from} WHERE ${[...conditions, 'true'].join(' AND ')}`, visible);
  }

  #partner(first: string): string {
    if (this.maybe(0.2)) return 'mirrored';
    return this.pick(tableNames.filter((name) => name.startsWith(first.charAt(0)) || this.maybe(0.05)));
  }

  #on(one: string, other: string): string {
    const keys = `${one}.k = ${other}.k`;
    const equality = this.maybe(0.7)
      ? keys
      : this.pick([
          `${keys} AND ${one}.n = ${other}.n`,
          `${one}.n = ${other}.k`,
          `${one}.id = ${other}.id`,
          `${one}.k < ${other}.k AND ${one}.id = ${other}.id`,
          `(${keys} OR ${one}.id = ${other}.id)`,
          `${one}.k = $1 AND ${other}.k = $1`,
          `${one}.k IS NOT DISTINCT FROM ${other}.k`,
        ]);
    return this.maybe(0.3) ? `${equality} AND ${this.#condition(this.pick([one, other]))}` : equality;
  }

  #condition(alias: string): string {
    return `${alias}.${this.pick([
      'k = 5',
      'k = $1',
      'k > $1',
      'k = (SELECT 6)',
      'k IN (1, 2, 14)',
      'k < 8',
      'k >= 12',
      'k IS NULL',
      'n < 3',
      'n = 4',
      't IS NULL',
      "t <> 't1'",
      "t ~ '[12]'",
    ])}`;
  }

  #around(from: string, visible: readonly string[]): string {
    const column = (...names: readonly string[]): string => `${this.pick(visible)}.${this.pick(names)}`;
    const aggregate = (): string =>
      this.pick([
        'count(*)',
        `sum(${column('d', 'n')} * ${column('d', 'n')}) FILTER (WHERE ${column('n')} > 1)`,
        `count(${column('t', 'k')})`,
        `${this.pick(['sum', 'avg', 'min', 'max'])}(${column('n', 'd', 'k')})`,
        `${this.pick(['count', 'sum', 'avg'])}(DISTINCT ${column('k', 'k', 'n')})`,
      ]);
    const keys = `${column('k', 'k', 'n', 't')}, ${column('k', 'n', 't')}`;
    const having = this.maybe(0.4) ? `HAVING ${aggregate()} ${this.pick(['>', '<='])} 2` : '';
    const direction = (): string => this.pick(['', ' DESC', ' NULLS FIRST']);
    const order = `ORDER BY ${this.pick(['1', '3'])}${direction()}, 2${direction()}, 1, 3`;
    const limit = this.maybe(0.5) ? this.pick(['LIMIT 3', 'LIMIT 7 OFFSET 4', 'OFFSET 9', 'LIMIT 0']) : '';
    return this.pick([
      `SELECT ${keys}, ${column('id', 'd')} ${from} ${order} ${limit}`,
      `SELECT DISTINCT ${keys}, ${column('n', 'k')} ${from} ${order} ${limit}`,
      `SELECT ${keys}, ${aggregate()} ${from} GROUP BY 1, 2 ${having} ${order} ${limit}`,
      `SELECT ${column('k', 'n')}, ${aggregate()}, ${aggregate()} ${from} GROUP BY 1 ${having} ${order} ${limit}`,
      `SELECT ${aggregate()}, ${aggregate()} ${from} ${having}`,
    ]);
  }
}
