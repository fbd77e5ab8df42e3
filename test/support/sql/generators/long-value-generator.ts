import { Drawing } from '../../random-numbers.ts';
import type { Statement } from '../../two-servers.ts';

export const longValueTables = [
  `CREATE TABLE long_values (id int PRIMARY KEY, n int, k text UNIQUE, v varchar(1000), c char(300), t text, i text, y bytea,
     a int[], w text[], j jsonb) WITH (shard = 1)`,
  `CREATE INDEX ON long_values (i)`,
] as const;

/** Lengths around the limits of MySQL: the prefix of an index, a key, `max_sort_length`, `text`, and the sort buffer. */
const lengths = [1, 190, 191, 255, 767, 768, 1023, 1024, 4096, 65_535, 300_000] as const;

/** The longest text that a column gets. */
const textColumns = { k: 4096, v: 1000, c: 300, t: 300_000, i: 4096 } as const;
type TextColumn = keyof typeof textColumns;
const textNames = ['k', 'v', 'c', 't', 'i'] as const;
const ids = 12;

/** Generates changes and queries of values that are equal but for their ends. */
export class LongValueGenerator extends Drawing {
  change(): string {
    const column = this.pick(textNames);
    const row = `INSERT INTO long_values VALUES (${this.id()}, ${this.pick(['1', '2', '3'])},
      ${textNames.map((name) => this.text(name)).join(', ')}, convert_to(${this.text('t')}, 'UTF8'),
      array(SELECT generate_series(1, ${this.pick(['1', '100', '60000'])})), ARRAY[${this.text('t')}], to_jsonb(${this.text('t')}))`;
    return this.pick([
      `${row} ON CONFLICT DO NOTHING`,
      `${row} ON CONFLICT (id) DO UPDATE SET ${column} = excluded.${column}`,
      `UPDATE long_values SET ${column} = ${this.text(column)} WHERE id = ${this.id()}`,
      // The longest values do not fit into an index of PostgreSQL.
      `UPDATE long_values SET ${column} = ${column === 'i' ? 'k' : this.pick(textNames)} WHERE id = ${this.id()}`,
    ]);
  }

  query(): Statement {
    const column = this.pick(textNames);
    const compared = this.pick([column, column, 'y', 'a', 'w']);
    const order = `${this.pick([compared, 'n'])}${this.pick(['', ' DESC'])}, id${this.pick(['', ' LIMIT 3'])}`;
    const shown = (value: string): string => `md5(${value}::text)`;
    return this.pick([
      {
        text: `SELECT id, ${shown(this.pick(['t', 'y', 'a', 'w', 'j']))} FROM long_values ORDER BY ${order}`,
        ordered: true,
      },
      {
        text: `SELECT id, ${shown('l')} FROM long_values l ORDER BY ${order}${this.pick(['', ' FOR UPDATE'])}`,
        ordered: true,
      },
      { text: `SELECT ${shown(compared)}, count(*) FROM long_values GROUP BY ${compared}` },
      { text: `SELECT count(DISTINCT ${compared}) FROM long_values` },
      {
        text: `SELECT n, ${shown(`min(${column})`)}, ${shown(`max(${column})`)} FROM long_values GROUP BY n`,
      },
      {
        text: `SELECT id, length(${column}) FROM long_values WHERE ${column} ${this.pick(['=', '<', '>=', 'LIKE'])} ${this.text(column)}`,
      },
      {
        text: `SELECT l.id, r.id FROM long_values l JOIN long_values r ON l.${column} = r.${this.pick(textNames)}`,
      },
    ]);
  }

  private id(): string {
    return String(Math.floor(this.random() * ids));
  }

  private text(column: TextColumn): string {
    const most = textColumns[column];
    const length = this.maybe(0.3)
      ? most - this.pick([0, 1, 2])
      : this.pick(lengths.filter((one) => one <= most));
    return `(repeat('${this.pick(['x', 'x', 'x', '🎉'])}', ${String(length)}) || ${this.pick(["''", "''", "'a'", "'b'", "' '", "'   '", 'chr(9)'])})`;
  }
}
