import { Drawing } from '../../random-numbers.ts';
import type { Statement } from '../../two-servers.ts';
import { indexedColumns, orderedParts, predicates, searchedParts, type Part } from '../indexed-values.ts';

interface Index {
  readonly parts: readonly Part[];
  /** ` DESC` and the like, for each part. */
  readonly directions: readonly string[];
  readonly predicate: string | null;
  readonly isUnique: boolean;
  readonly definition: string;
}

const rows = 300;
const directions = ['', '', ' DESC', ' NULLS FIRST', ' DESC NULLS LAST'];
const opposites = new Map([
  ['', ' DESC'],
  [' DESC', ''],
  [' NULLS FIRST', ' DESC NULLS LAST'],
  [' DESC NULLS LAST', ' NULLS FIRST'],
]);
const comparisons = ['=', '=', '<', '<=', '>', '>='];

/** With it a unique index leaves room for many rows. It is also the key of the partitions. */
const group: Part = { sql: 'grp', type: 'int', values: ['0', '1', '7', '50'], conditions: [] };

/** Generates the table `indexed` with indexes that MySQL cannot have itself, and statements that can use them. */
export class IndexGenerator extends Drawing {
  readonly #layout = this.pick(['plain', 'plain', 'without key', 'partitioned', 'mirrored'] as const);
  readonly #indexes = Array.from({ length: 7 }, (_, at) => this.#index(at));
  #rows = 0;

  /** Some indexes get the rows one by one, and others all at once. */
  schema(): readonly string[] {
    const early = this.#indexes.filter(({ isUnique }) => this.maybe(isUnique ? 0.9 : 0.5));
    const late = this.#indexes.filter((index) => !early.includes(index));
    return [
      ...this.#table(),
      ...early.map(({ definition }) => definition),
      `${this.#insert(rows)} ON CONFLICT DO NOTHING`,
      ...late.map(({ definition }) => definition),
      ...(this.maybe(0.5) ? ['ANALYZE indexed'] : []),
    ];
  }

  query(): Statement {
    const index = this.pick(this.#indexes);
    const statement =
      index.directions.length > 0 && this.maybe(0.45) ? this.#page(index) : this.#search(index);
    return this.maybe(0.25) ? withGenericPlan(statement) : statement;
  }

  change(): string {
    const { name, values } = this.pick(indexedColumns);
    const index = this.pick(this.#indexes);
    const some = `${this.#condition(index)} AND id % 3 = 0`;
    const keys = this.#indexes.filter(({ isUnique }) => isUnique);
    const key = keys.length === 0 ? null : this.pick(keys);
    const arbiter = key && `(${key.parts.map(element).join(', ')})${where(key.predicate)}`;
    return this.pick([
      `${this.#insert(1)} RETURNING id`,
      `${this.#insert(10)} ON CONFLICT DO NOTHING RETURNING id`,
      `${this.#insert(1)} ON CONFLICT ${arbiter === null ? 'DO NOTHING' : `${arbiter} DO UPDATE SET ${name} = excluded.${name}`}`,
      `UPDATE indexed SET ${name} = ${this.#orNull(values)} WHERE id = ${this.#below(rows)}`,
      `UPDATE indexed SET ${name} = ${this.#orNull(values)} WHERE id % 20 = ${this.#below(20)}`,
      `UPDATE indexed SET ${name} = ${this.#orNull(values)} WHERE ${some} RETURNING id`,
      `UPDATE indexed SET grp = ${this.#below(100)} WHERE id = ${this.#below(rows)}`,
      `DELETE FROM indexed WHERE ${some} AND id % 4 = 0 RETURNING id`,
    ]);
  }

  #table(): readonly string[] {
    const columns = indexedColumns.map(({ name, type }) => `${name} ${type}`).join(', ');
    const head = `CREATE TABLE indexed (id int NOT NULL, grp int NOT NULL, ${columns}`;
    switch (this.#layout) {
      case 'plain':
        return [`${head}, PRIMARY KEY (id)) WITH (shard = 1)`];
      case 'without key':
        return [`${head}) WITH (shard = 2)`];
      case 'mirrored':
        return [`${head}, PRIMARY KEY (id)) WITH (shard = all)`];
      case 'partitioned':
        return [
          `${head}, PRIMARY KEY (id, grp)) PARTITION BY RANGE (grp)`,
          'CREATE TABLE indexed_low PARTITION OF indexed FOR VALUES FROM (0) TO (40) WITH (shard = 1)',
          'CREATE TABLE indexed_high PARTITION OF indexed DEFAULT WITH (shard = 2)',
        ];
    }
  }

  #index(at: number): Index {
    const predicate = this.maybe(0.3) ? this.pick(predicates) : null;
    if (at < 2) {
      const { using, ...part } = this.pick(searchedParts);
      const definition = `CREATE INDEX ON indexed USING ${using}${where(predicate)}`;
      return { parts: [part], directions: [], predicate, isUnique: false, definition };
    }
    const own = Array.from({ length: this.pick([1, 1, 2, 3]) }, () => this.pick(orderedParts));
    const isUnique = at === 2 || this.maybe(0.1);
    const isHash = !isUnique && own.length === 1 && this.maybe(0.15);
    const parts = isUnique ? [...own, group] : own;
    const chosen = parts.map(() => (isHash ? '' : this.pick(directions)));
    const list = parts.map((part, place) => `${element(part)}${chosen[place] ?? ''}`).join(', ');
    const nulls = isUnique && this.maybe(0.3) ? ' NULLS NOT DISTINCT' : '';
    const head = `CREATE ${isUnique ? 'UNIQUE ' : ''}INDEX ON indexed${isHash ? ' USING hash' : ''}`;
    const definition = `${head} (${list})${nulls}${where(predicate)}`;
    return { parts, directions: chosen, predicate, isUnique, definition };
  }

  #insert(count: number): string {
    const row = (): string => {
      this.#rows += 1;
      const cells = indexedColumns.map(({ values }) => this.#orNull(values));
      return `(${String(this.#rows)}, ${this.#below(100)}, ${cells.join(', ')})`;
    };
    return `INSERT INTO indexed VALUES ${Array.from({ length: count }, row).join(', ')}`;
  }

  #search(index: Index): Statement {
    const condition = this.#condition(index);
    const [first = group] = index.parts;
    const other = this.#condition(this.pick(this.#indexes));
    const simple = [
      `SELECT id FROM indexed WHERE ${condition}`,
      `SELECT id, md5(indexed::text) FROM indexed WHERE ${condition}`,
      `SELECT count(*) FROM indexed WHERE ${condition}`,
      `SELECT id FROM indexed WHERE (${condition}) ${this.pick(['AND', 'OR', 'AND NOT'])} (${other})`,
      `SELECT id FROM indexed WHERE ${condition} ORDER BY id LIMIT 3 FOR UPDATE`,
    ];
    if (index.directions.length === 0 || this.maybe(0.75)) return { text: this.pick(simple) };
    const wanted = `(VALUES (${this.#value(first)}), (${this.#value(first)}), (NULL)) AS wanted (w)`;
    const matches = `${first.sql} = w AND ${index.predicate ?? 'true'}`;
    return {
      text: this.pick([
        `SELECT id FROM ${wanted} JOIN indexed ON ${matches}`,
        `SELECT w FROM ${wanted} WHERE ${this.pick(['', 'NOT '])}EXISTS (SELECT FROM indexed WHERE ${matches})`,
        `SELECT w, (SELECT min(id) FROM indexed WHERE ${matches}) FROM ${wanted}`,
      ]),
    };
  }

  /** Equal values can look different, so their hashes are compared. */
  #page(index: Index): Statement {
    const count = 1 + Math.floor(this.random() * index.parts.length);
    const parts = index.parts.slice(0, count).map(({ sql }) => sql);
    const isBackward = this.maybe(0.3);
    const order = parts.map((sql, at) => {
      const direction = index.directions[at] ?? '';
      return `${sql}${isBackward ? (opposites.get(direction) ?? '') : direction}`;
    });
    const from = `FROM indexed WHERE ${this.maybe(0.5) ? this.#condition(index) : (index.predicate ?? 'true')}`;
    const limit = `LIMIT ${this.pick(['1', '5', '40', '150'])}${this.pick(['', '', ' OFFSET 17'])}`;
    const selected = index.parts
      .slice(0, count)
      .map((part, at) => `${part.sql}${hashable(part)} AS v${String(at)}`)
      .join(', ');
    const [first = group] = index.parts;
    const ends = /jsonb|uuid|bytea|range|boolean/.test(first.type)
      ? []
      : [`SELECT hash_record(ROW(${this.pick(['min', 'max'])}(${first.sql})${hashable(first)})) ${from}`];
    const text = this.pick([
      `SELECT id ${from} ORDER BY ${order.join(', ')}, id ${limit}`,
      `SELECT hash_record(page) FROM (SELECT ${selected} ${from} ORDER BY ${order.join(', ')} ${limit}) AS page`,
      ...ends,
    ]);
    return { text, ordered: true };
  }

  /** Mostly one that the index serves. */
  #condition({ parts, directions: ordered, predicate }: Index): string {
    const count = 1 + Math.floor(this.random() * parts.length);
    const used = parts.slice(this.maybe(0.1) ? count - 1 : 0, count);
    const names = used.map(({ sql }) => sql).join(', ');
    const conditions =
      used.length > 1 && this.maybe(0.3)
        ? [`(${names}) ${this.pick(comparisons)} (${used.map((part) => this.#value(part)).join(', ')})`]
        : used.map((part, at) =>
            at < used.length - 1 && this.maybe(0.8)
              ? `${part.sql} = ${this.#value(part)}`
              : this.#about(part, ordered.length > 0),
          );
    return [...conditions, ...(predicate !== null && this.maybe(0.85) ? [predicate] : [])].join(' AND ');
  }

  #about(part: Part, isOrdered: boolean): string {
    const { sql, conditions } = part;
    const special = (): string => `${sql} ${this.pick(conditions)}`;
    if (!isOrdered) return this.maybe(0.2) ? `${special()} AND ${special()}` : special();
    if (conditions.length > 0 && this.maybe(0.25)) return special();
    const value = (): string => this.#value(part);
    return this.pick([
      `${sql} = ${value()}`,
      `${sql} ${this.pick(comparisons)} ${value()}`,
      `${value()} ${this.pick(comparisons)} ${sql}`,
      `${sql} BETWEEN ${value()} AND ${value()}`,
      `${sql} IN (${value()}, ${value()}, ${this.pick([value(), 'NULL'])})`,
      `${sql} IS ${this.pick(['', 'NOT '])}NULL`,
    ]);
  }

  #value({ values, type }: Part): string {
    return `CAST(${this.pick(values)} AS ${type})`;
  }

  #orNull(values: readonly string[]): string {
    return this.maybe(0.1) ? 'NULL' : this.pick(values);
  }

  #below(limit: number): string {
    return String(Math.floor(this.random() * limit));
  }
}

const element = ({ sql }: Part): string => /^\(?(\w+(?: COLLATE "[^"]+")?)\)?$/.exec(sql)?.[1] ?? `(${sql})`;
/** The hash of an enumeration is that of an oid. */
const hashable = ({ type }: Part): string => (type === 'stage' ? '::text' : '');
const where = (predicate: string | null): string => (predicate === null ? '' : ` WHERE ${predicate}`);

/** The values of the comparisons become parameters, which the session must plan without their values. */
function withGenericPlan(statement: Statement): Statement {
  const values: string[] = [];
  const text = statement.text.replaceAll(/CAST\('([^']*)' AS /g, (_, value: string) => {
    values.push(value);
    return `CAST($${String(values.length)} AS `;
  });
  return { ...statement, text, values };
}
