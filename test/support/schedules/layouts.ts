import { Drawing } from '../random-numbers.ts';

/** Parents, children and grandchildren. All have the columns `id`, `code`, `ref` and `n`. */
export type TableName = 'p' | 'c' | 'g';

export interface Table {
  readonly name: TableName;
  readonly keys: readonly string[];
  readonly rows: readonly string[];
}

export interface Layout {
  readonly schema: string;
  readonly tables: readonly Table[];
  /** The column of `p` to which `c.ref` refers. `g.ref` refers to `c.id`. */
  readonly target: string;
  readonly definitions: readonly string[];
  /** Whether the cluster joins by bare nested loops. Otherwise only outdated statistics lead to them, by chance. */
  readonly repeatsScans: boolean;
}

const placements = ['one shard', 'two shards', 'distributed', 'one shard', 'partitions'] as const;
const actions = ['no action', 'restrict', 'cascade', 'cascade', 'set null', 'set default'];

/** The keys leave gaps for new ones. */
const firstRows = {
  p: ['(2, 4, 2, 0)', '(4, 6, 2, 1)', '(6, 2, 4, 0)'],
  c: ['(2, 2, 2, 0)', '(4, 6, 4, 0)', '(6, 4, 2, 1)'],
  g: ['(2, 2, 2, 0)', '(4, 4, 6, 1)'],
};

export const forPostgres = (sql: string): string =>
  sql.replaceAll(/ with \((?:shard|distribute_by) [^)]*\)/g, '');

class LayoutGenerator extends Drawing {
  readonly #definitions: string[] = [];

  layout(number: number): Layout {
    const placement = placements[number % placements.length] ?? 'one shard';
    const depth = [2, 3, 2, 1][number % 4] ?? 1;
    const tables = (['p', 'c', 'g'] as const).slice(0, Math.max(depth, 2)).map((name, level): Table => {
      const keys = placement !== 'partitions' && this.maybe(0.6) ? ['id', 'code'] : ['id'];
      return { name, keys: level >= depth - 1 && this.maybe(0.25) ? [] : keys, rows: firstRows[name] };
    });
    const target = this.pick(['id', ...(tables[0]?.keys.slice(1) ?? [])]);
    for (const [level, table] of tables.entries()) {
      const parent = level === 1 ? `p (${target})` : 'c (id)';
      this.#define(table, placement, level > 0 && level < depth ? this.#reference(parent) : '');
    }
    const repeatsScans = number % 3 === 2;
    return { schema: `layout_${number}`, tables, target, definitions: this.#definitions, repeatsScans };
  }

  #reference(parent: string): string {
    const timing = this.maybe(0.25) ? ' initially deferred' : '';
    return ` default 6 references ${parent} on delete ${this.pick(actions)} on update ${this.pick(actions)}${timing}`;
  }

  #define({ name, keys }: Table, placement: (typeof placements)[number], reference: string): void {
    const idKey = keys.includes('id')
      ? this.pick([' primary key', ' primary key', ' primary key', ' unique'])
      : '';
    const place = {
      'one shard': 'with (shard = 1)',
      'two shards': `with (shard = ${name === 'c' ? 2 : 1})`,
      distributed: `with (distribute_by = ${this.pick(['id', 'id', 'n', 'ref'])}, partitions = 2)`,
      partitions: 'partition by range (id)',
    }[placement];
    const add = (...statements: string[]) => this.#definitions.push(...statements);
    add(
      `create table ${name} (id int${idKey}, code int${keys.includes('code') ? ' unique' : ''}, ref int${reference}, n int) ${place}`,
    );
    if (placement === 'partitions')
      add(
        `create table ${name}1 partition of ${name} for values from (minvalue) to (5) with (shard = 1)`,
        `create table ${name}2 partition of ${name} for values from (5) to (maxvalue) with (shard = ${this.pick([1, 2])})`,
      );
    if (this.maybe(0.5))
      add(
        `create index on ${name} ${this.pick(['(n)', '(ref)', '(ref, n)', '(abs(n))', '(ref) where n = 0'])}`,
      );
    if (this.maybe(0.2))
      add(
        `alter table ${name} enable row level security`,
        `create policy few on ${name} using (n <> 2) with check (n < 4)`,
      );
  }
}

export const layoutOf = (number: number): Layout => new LayoutGenerator(number).layout(number);
