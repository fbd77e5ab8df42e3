import { quoteIdentifier, quoteText } from '../../../src/base/engines/postgres/quote.ts';
import type { Random } from '../../chaos/support/random.ts';
import { columnTypes, text, type ColumnType } from './column-types.ts';
import { namePrefixes, oddSchema } from './names.ts';

export interface Column {
  /** Quoted. */
  readonly name: string;
  readonly type: ColumnType;
}

/**
 * What the writer must know of a table. Besides `columns`, each table has `id`, which numbers its rows, `email`, `amount`,
 * `parent` and `body`, for indexes, constraints and long values, and `serial`.
 */
export interface Table {
  schema: string;
  name: string;
  /** The type of the column `key`, whose value follows from `id`. */
  readonly key: ColumnType;
  readonly columns: Column[];
  /** Whether `id` alone is a key to which others can refer. */
  isReferable: boolean;
  isPartitioned: boolean;
  /** Whether it has the columns of `ballast`. */
  readonly isWide: boolean;
  /** The table to which `parent` refers. */
  parent: Table | null;
  /** The highest `id` so far. */
  rows: number;
}

export const layouts = ['plain', 'mirrored', 'distributed', 'hash', 'range', 'list', 'nested'] as const;
export type Layout = (typeof layouts)[number];

export const nameOf = ({ schema, name }: Pick<Table, 'schema' | 'name'>): string =>
  `${quoteIdentifier(schema)}.${quoteIdentifier(name)}`;

/** Triggers of all tables write to `history`. Each transaction of the writer adds a row to `ledger`. */
export const commonTables: readonly string[] = [
  'CREATE TABLE ledger (id int PRIMARY KEY)',
  'CREATE TABLE history (what text, id int)',
  `CREATE FUNCTION remember() RETURNS trigger LANGUAGE plpgsql AS
     $$BEGIN INSERT INTO history VALUES (TG_OP, coalesce(NEW.id, OLD.id)); RETURN NULL; END$$`,
  `CREATE FUNCTION count_up() RETURNS trigger LANGUAGE plpgsql AS
     $$BEGIN NEW.amount := OLD.amount + 1; RETURN NEW; END$$`,
];

/**
 * Tables whose foreign keys a shard enforces, with actions that fire triggers. Random tables seldom meet all conditions for this.
 * `toy` has no trigger, so the shard runs its action itself when only a pet is deleted.
 */
export const family = (shard: number): readonly string[] => [
  ...[
    'owner (id int PRIMARY KEY)',
    'pet (id int PRIMARY KEY, owner int REFERENCES owner ON DELETE CASCADE ON UPDATE CASCADE)',
    'visit (id int, owner int REFERENCES owner ON DELETE SET NULL ON UPDATE SET NULL)',
    'toy (id int PRIMARY KEY, pet int REFERENCES pet ON DELETE CASCADE)',
  ].map((table) => `CREATE TABLE ${table} WITH (shard = ${String(shard)})`),
  ...['pet', 'visit'].map(
    (table) =>
      `CREATE TRIGGER audit AFTER UPDATE OR DELETE ON ${table} FOR EACH ROW EXECUTE FUNCTION remember()`,
  ),
];

/** They fill a row of MySQL, so that the columns behind them are packed. */
const ballast = Array.from({ length: 176 }, (_, number) => `ballast_${String(number)} text`);

/** Makes tables, and statements that define them. It depends only on the seed and on the ids of the shards. */
export class TableMaker {
  readonly #random: Random;
  #made = 0;
  /** Each type is used before any is used again. */
  #types: ColumnType[] = [];

  constructor(random: Random) {
    this.#random = random;
  }

  /** A name that was not used yet. */
  name(): string {
    this.#made += 1;
    return `${this.#random.pick(namePrefixes)}${String(this.#made)}`;
  }

  column(): Column {
    if (this.#types.length === 0) this.#types = [...this.#random.shuffled(columnTypes)];
    return { name: quoteIdentifier(this.name()), type: this.#types.pop() ?? text };
  }

  table(columns: number): Table {
    return {
      schema: this.#random.pick(['public', 'public', oddSchema]),
      name: this.name(),
      key: this.#random.pick(columnTypes.filter(({ key }) => key !== null)),
      columns: Array.from({ length: columns }, () => this.column()),
      isReferable: false,
      isPartitioned: false,
      isWide: this.#made % 3 === 0,
      parent: null,
      rows: 0,
    };
  }

  /** Creates the table and its partitions. */
  create(table: Table, layout: Layout, shards: readonly number[]): readonly string[] {
    const random = this.#random;
    table.isPartitioned = layout !== 'plain' && layout !== 'mirrored' && layout !== 'distributed';
    const keys = ['PRIMARY KEY (id)', 'PRIMARY KEY (key, id)', 'PRIMARY KEY (id, key)'];
    if (!table.isPartitioned) keys.push('PRIMARY KEY (key)');
    if (layout !== 'mirrored') keys.push('UNIQUE (id)', 'CHECK (id > 0)', 'PRIMARY KEY (id) DEFERRABLE');
    const key = layout === 'mirrored' && table.key.key === 'digest' ? 'PRIMARY KEY (id)' : random.pick(keys);
    table.isReferable = key.endsWith('(id)');
    const parts = [
      'id int NOT NULL',
      `key ${table.key.sql} NOT NULL`,
      `serial ${random.pick(['bigserial', 'bigint GENERATED ALWAYS AS IDENTITY'])}`,
      ...(table.isWide ? ballast : []),
      String.raw`email text DEFAULT 'it''s é \', amount int NOT NULL DEFAULT 0, parent int, body text`,
      'twice bigint GENERATED ALWAYS AS (amount * 2) STORED',
      ...table.columns.map(({ name, type }) => `${name} ${type.sql}`),
      key,
    ];
    const head = `CREATE TABLE ${nameOf(table)} (${parts.join(', ')})`;
    const place = (): string => `WITH (shard = ${String(random.pick(shards))})`;
    const part = (of: string, bound: string, rest = place(), name = this.name()): string =>
      `CREATE TABLE ${nameOf({ ...table, name })} PARTITION OF ${of} ${bound} ${rest}`;
    const halves = (of: string): readonly string[] =>
      ['0', '1'].map((rest) => part(of, `FOR VALUES WITH (MODULUS 2, REMAINDER ${rest})`));
    const [own, low] = [nameOf(table), 'FOR VALUES FROM (MINVALUE) TO (8)'];
    switch (layout) {
      case 'plain':
        return [`${head} ${place()}`];
      case 'mirrored':
        return [`${head} WITH (shard = all)`];
      case 'distributed':
        // Most of its keys lack the column, and rows move when `amount` changes.
        return [`${head} WITH (distribute_by = ${random.pick(['id', 'amount', 'amount'])}, partitions = 3)`];
      case 'hash':
        return [`${head} PARTITION BY HASH (id)`, ...halves(own)];
      case 'range':
        return [`${head} PARTITION BY RANGE (id)`, part(own, low), part(own, 'DEFAULT')];
      case 'list':
        return [
          `${head} PARTITION BY LIST (id)`,
          part(own, 'FOR VALUES IN (1, 3, 20)'),
          part(own, 'DEFAULT'),
        ];
      case 'nested': {
        const name = this.name();
        return [
          `${head} PARTITION BY RANGE (id)`,
          part(own, low),
          part(own, 'DEFAULT', 'PARTITION BY HASH (id)', name),
          ...halves(nameOf({ ...table, name })),
        ];
      }
    }
  }

  /** One statement for each kind of index, constraint and trigger. */
  additions(table: Table): readonly string[] {
    const on = nameOf(table);
    const name = (): string => quoteIdentifier(this.name());
    // Keys of a partitioned table must contain its partition key.
    const id = table.isPartitioned ? ', id' : '';
    const column = table.columns.length === 0 ? 'key' : this.#random.pick(table.columns).name;
    const index = (rest: string): string => `CREATE INDEX ${name()} ON ${on} ${rest}`;
    const unique = (rest: string): string => `CREATE UNIQUE INDEX ${name()} ON ${on} ${rest}`;
    const constraint = (rest: string): string => `ALTER TABLE ${on} ADD CONSTRAINT ${name()} ${rest}`;
    return [
      unique(`(lower(email)${id})`),
      unique(`((email || ${quoteText("é'\\ 😀")})${id})`),
      unique(`(coalesce(email, 'none'), (abs(amount) + 1)${id})`),
      unique(`(email${id}) WHERE amount > 5 AND email <> 'Größe'`),
      unique(`(id) WHERE email LIKE 'User%'`),
      unique(`(email DESC${id}) INCLUDE (amount)`),
      constraint(`UNIQUE (key${id})`),
      constraint(`UNIQUE NULLS NOT DISTINCT (email, parent${id})`),
      constraint(`UNIQUE (email${id}) DEFERRABLE INITIALLY DEFERRED`),
      constraint('CHECK (amount < 95)'),
      constraint('EXCLUDE USING gist (email WITH =, int4range(amount, amount + 50) WITH &&)'),
      index(`(${column})`),
      index('(body, amount DESC)'),
      index('(upper(email)) WHERE amount > 0'),
      index('USING hash (email)'),
      index("USING gin (to_tsvector('simple', email))"),
      index('(email COLLATE "de-x-icu" DESC NULLS LAST, (amount / 3.0))'),
      index("USING gin (jsonb_set('{}', '{a}', amount::text::jsonb) jsonb_path_ops) WHERE parent IS NULL"),
      index('USING gist (int4range(amount, amount + 5))'),
      unique(`((email::citext)${id})`),
      unique(`(md5(body), (id::numeric)${id})`),
      this.audit(table),
      `CREATE TRIGGER ${name()} BEFORE UPDATE OF email ON ${on} FOR EACH ROW EXECUTE FUNCTION count_up()`,
    ];
  }

  /** A trigger that also the actions of foreign keys fire. */
  audit(table: Table): string {
    return `CREATE TRIGGER ${quoteIdentifier(this.name())} AFTER UPDATE OF amount, parent OR DELETE ON ${nameOf(table)}
      FOR EACH ROW EXECUTE FUNCTION remember()`;
  }

  foreignKey(table: Table, parent: Table): string {
    const action = this.#random.pick([
      'ON DELETE CASCADE',
      'ON DELETE SET NULL ON UPDATE CASCADE',
      'ON DELETE SET DEFAULT',
      'DEFERRABLE INITIALLY DEFERRED',
      '',
    ]);
    return `ALTER TABLE ${nameOf(table)} ADD CONSTRAINT ${quoteIdentifier(this.name())}
      FOREIGN KEY (parent) REFERENCES ${nameOf(parent)} (id) ${action}`;
  }
}
