import { columnsOf, tableNames, type TableName } from '../generated-tables.ts';
import { Drawing } from '../../random-numbers.ts';
import type { Statement } from '../../two-servers.ts';

/** Columns with few rows per value: keys and similar columns. */
const keyColumns: Readonly<Record<TableName, readonly string[]>> = {
  one: ['id'],
  two: ['s'],
  three: ['i4'],
  link: ['a', 'b'],
  far: ['a', 'b'],
};

interface Joined {
  readonly table: TableName;
  readonly alias: string;
}

/**
 * Generates joins of at least three tables over keys, also with several columns, like those of
 * object-relational mappers.
 */
export class JoinGenerator extends Drawing {
  query(): Statement {
    const joined: Joined[] = [{ table: this.pick(['link', 'far', 'one']), alias: 'j0' }];
    const from: string[] = [`${joined[0]?.table ?? ''} j0`];
    const count = this.pick([3, 3, 3, 4, 5]);
    for (let index = 1; index < count; index += 1) {
      const next = { table: this.nextTable(joined), alias: `j${String(index)}` };
      const kind = this.pick(['JOIN', 'JOIN', 'JOIN', 'LEFT JOIN', 'RIGHT JOIN']);
      from.push(`${kind} ${next.table} ${next.alias} ON ${this.match(next, joined)}`);
      joined.push(next);
    }
    const where = this.maybe(0.6) ? ` WHERE ${this.restriction(joined)}` : '';
    return this.maybe(0.2)
      ? { text: `SELECT count(*) FROM ${from.join(' ')}${where}` }
      : { text: `SELECT ${this.outputs(joined)} FROM ${from.join(' ')}${where}` };
  }

  /** Table `three` has no key, so it is used only once; otherwise there would be too many rows. */
  private nextTable(joined: readonly Joined[]): TableName {
    const found = this.pick(tableNames);
    return found === 'three' && joined.some(({ table }) => table === 'three') ? 'one' : found;
  }

  private match(next: Joined, joined: readonly Joined[]): string {
    const conditions = keyColumns[next.table]
      .filter((_, index) => index === 0 || this.maybe(0.7))
      .map((column) => `${next.alias}.${column} = ${this.key(joined)}`);
    if (this.maybe(0.2)) conditions.push(`${next.alias}.i4 IS NOT NULL`);
    return conditions.join(' AND ');
  }

  private key(joined: readonly Joined[]): string {
    const { table, alias } = this.pick(joined);
    return `${alias}.${this.pick(keyColumns[table])}`;
  }

  private restriction(joined: readonly Joined[]): string {
    const key = this.key(joined);
    return this.pick([
      `${key} = ${this.pick(['1', '7', '39'])}`,
      `${key} < 20`,
      `${key} IN (3, 5, 8)`,
      `${key} % 3 = 1`,
      `(${key}, ${this.key(joined)}) IN (SELECT a, b FROM link WHERE i4 > 0)`,
    ]);
  }

  private outputs(joined: readonly Joined[]): string {
    return [0, 1, 2, 3]
      .map(() => this.pick(joined))
      .map(({ table, alias }) => `${alias}.${this.pick(columnsOf(table)).name}`)
      .join(', ');
  }
}
