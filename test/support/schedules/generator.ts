import { Drawing } from '../random-numbers.ts';
import { layoutOf, type Layout, type Table } from './layouts.ts';

export interface Step {
  readonly session: number;
  readonly text: string;
}

export interface Schedule {
  readonly seed: number;
  readonly layout: Layout;
  /** The steps of a session that waits are put off. At the end, all sessions commit. */
  readonly steps: readonly Step[];
}

/** So many seeds in a row share their tables. */
const seedsOfLayout = 50;

const levels = [
  '',
  '',
  '',
  ' isolation level repeatable read',
  ' isolation level repeatable read',
  ' isolation level serializable',
];

class ScheduleGenerator extends Drawing {
  readonly #layout: Layout;
  /** Most statements use them, so that the sessions meet. */
  readonly #hot: { readonly table: Table; readonly key: number; readonly newKey: number };

  constructor(seed: number, layout: Layout) {
    super(seed);
    this.#layout = layout;
    this.#hot = {
      table: this.pick(layout.tables),
      key: this.pick([2, 4, 6]),
      newKey: this.pick([1, 3, 5, 7]),
    };
  }

  steps(): readonly Step[] {
    const level = this.pick(levels);
    const queues = Array.from({ length: this.pick([2, 2, 3]) }, (_, session) =>
      this.#script(this.maybe(0.85) ? level : this.pick(levels)).map((text) => ({ session, text })),
    );
    const steps: Step[] = [];
    // Longer queues are drawn more often, so that the transactions overlap.
    while (queues.some(({ length }) => length > 0))
      steps.push(...this.pick(queues.flatMap((queue) => queue.map(() => queue))).splice(0, 1));
    return steps;
  }

  #script(level: string): readonly string[] {
    const some = (...counts: number[]) => Array.from({ length: this.pick(counts) }, () => this.#statement());
    if (this.maybe(0.15)) return some(1, 2, 3);
    const body = this.maybe(0.15)
      ? [
          ...some(0, 1),
          'savepoint s',
          ...some(1, 2),
          this.pick(['rollback to s', 'rollback to s', 'release s']),
          ...some(0, 1),
        ]
      : some(1, 2, 2, 3, 4);
    return [`begin${level}`, ...body, this.maybe(0.8) ? 'commit' : 'rollback'];
  }

  #key(): number {
    if (this.maybe(0.1)) return this.#hot.newKey;
    return this.maybe(0.6) ? this.#hot.key : this.pick([2, 4, 6]);
  }

  #newKey(): number {
    if (this.maybe(0.15)) return this.#key();
    return this.maybe(0.4) ? this.#hot.newKey : this.pick([1, 3, 5, 7, 8, 9]);
  }

  #condition({ name }: Table): string {
    const [key, n] = [this.#key(), this.pick([0, 0, 1])];
    const conditions = this.maybe(0.6)
      ? [
          'id = ?',
          'id = ?',
          'id = ?',
          'code = ?',
          `id = ? and ${name}.n = ${n}`,
          `code = ? and ${name}.n = ${n}`,
        ]
      : [
          'ref = ?',
          `n = ${n}`,
          'id >= ?',
          'code <= ?',
          `id in (?, ${this.#key()})`,
          "id::text ~ '^?'",
          `ref = ? and abs(${name}.n) = ${n}`,
        ];
    return `${name}.${this.pick(conditions).replace('?', String(key))}`;
  }

  #assignment({ name }: Table): string {
    const count = `n = ${name}.n + 1`;
    return this.pick([
      count,
      count,
      count,
      `n = ${this.pick([0, 1, 2])}`,
      `id = ${name}.id, code = ${name}.code`,
      `id = ${this.#newKey()}`,
      `id = ${name}.id + 10`,
      `code = ${this.#newKey()}`,
      `code = ${name}.code + 10, ${count}`,
      `ref = ${this.maybe(0.85) ? this.#key() : 'null'}`,
    ]);
  }

  #lock(of = ''): string {
    const mode = this.pick(['update', 'no key update', 'share', 'key share']);
    return `for ${mode}${of}${this.pick(['', '', '', '', ' nowait', ' skip locked'])}`;
  }

  #row(id: number): string {
    return `(${id}, ${this.#newKey()}, ${this.#key()}, ${this.pick([0, 1])})`;
  }

  #upsert(table: Table): string {
    const insert = `insert into ${table.name} values ${this.#row(this.maybe(0.5) ? this.#key() : this.#newKey())} on conflict`;
    if (table.keys.length === 0 || this.maybe(0.3)) return `${insert} do nothing`;
    const assignment = this.pick([
      `n = ${table.name}.n + 1`,
      'n = excluded.n',
      'code = excluded.code',
      'ref = excluded.ref',
    ]);
    const where = this.maybe(0.2) ? ` where ${table.name}.n = 0` : '';
    return `${insert} (${this.pick(table.keys)}) do update set ${assignment}${where}`;
  }

  #statement(): string {
    const { tables, target } = this.#layout;
    const table = this.maybe(0.5) ? this.#hot.table : this.pick(tables);
    const { name } = table;
    const other = this.pick(tables.filter((one) => (one.name === 'c') !== (name === 'c')));
    const link = [name, other.name].includes('p') ? `c.ref = p.${target}` : 'g.ref = c.id';
    const joined = `${link} and ${this.#condition(this.pick([table, other]))}`;
    const where = `where ${this.#condition(table)}`;
    const total = ({ name: of, keys }: Table) =>
      keys.length > 0 ? `${of}.id` : `${of}.id, ${of}.code, ${of}.ref, ${of}.n`;
    const order = `order by ${this.pick(['', '', `${name}.n, `, `${name}.code desc, `])}${total(table)}`;
    const returning = this.maybe(0.4) ? ` returning ${name}.*` : '';
    const update = `update ${name} set ${this.#assignment(table)}`;
    const change = this.maybe(0.7) ? update : `delete from ${name}`;
    const weighted: readonly (readonly [number, string])[] = [
      [2, `select * from ${name} ${this.pick([where, order])}`],
      [5, `select * from ${name} ${where} ${this.maybe(0.6) ? `${order} ` : ''}${this.#lock()}`],
      [
        2,
        `select * from ${name} ${this.pick([where, 'where n = 0'])} ${order} limit ${this.pick([1, 1, 2])} ${this.#lock()}`,
      ],
      [
        1,
        `select * from ${name}, ${other.name} where ${joined} ${order}, ${total(other)} ${this.#lock(this.pick(['', ` of ${name}`]))}`,
      ],
      [11, `${change} ${where}${returning}`],
      [1, `${change} ${change === update ? 'from' : 'using'} ${other.name} where ${joined}${returning}`],
      [
        1,
        `${change} where ${this.pick(['', 'not '])}exists (select from ${other.name} where ${joined})${returning}`,
      ],
      [
        1,
        `${change} where id = (select id from ${name} where n = 0 ${order} limit 1 ${this.#lock()})${returning}`,
      ],
      [1, `update ${name} set n = (select sum(n) from ${this.pick(tables).name}) ${where}${returning}`],
      [
        4,
        `insert into ${name} values ${this.#row(this.#newKey())}${this.maybe(0.2) ? `, ${this.#row(this.#newKey())}` : ''}${returning}`,
      ],
      [1, `insert into ${name} select id + 20, code + 20, ref, n from ${name} ${where} ${order}${returning}`],
      [3, `${this.#upsert(table)}${returning}`],
    ];
    return this.pick(weighted.flatMap(([weight, text]) => Array.from({ length: weight }, () => text)));
  }
}

export function scheduleOf(seed: number): Schedule {
  const layout = layoutOf(Math.floor(seed / seedsOfLayout));
  return { seed, layout, steps: new ScheduleGenerator(seed, layout).steps() };
}
