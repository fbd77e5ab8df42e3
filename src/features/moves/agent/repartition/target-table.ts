import { keyText, type RowKey } from '../../../../base/changes/rows/changed-keys.ts';
import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { textArray } from '../../../../base/engines/postgres/text-array.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import type { CopiedTable } from '../../../../base/changes/postgres/copied-table.ts';
import { hasOneOf } from '../../../../base/changes/postgres/key-condition.ts';
import { wholeKeys, type LongKeys } from '../../../../base/changes/postgres/long-keys.ts';
import { sourceRowColumn } from '../../../../base/changes/copy-notes.ts';
import { digestOf, type CopiedRow } from '../../../../base/changes/postgres/source-part.ts';

/** The tables of one session. */
export type Targets = ReadonlyMap<CopiedTable, TargetTable>;

export function targetOf(targets: Targets, table: CopiedTable): TargetTable {
  const target = targets.get(table);
  if (target === undefined) throw new TypeError('a table has no target');
  return target;
}

export const isUniqueViolation = (error: unknown): error is EngineSqlError =>
  error instanceof EngineSqlError && error.sqlState === '23505';

/** The rows of a target table, written through a compute node, which chooses the shard. */
export class TargetTable {
  readonly table: CopiedTable;
  readonly #session: SqlSession;
  readonly #name: string;

  constructor(session: SqlSession, table: CopiedTable) {
    this.table = table;
    this.#session = session;
    this.#name = `${quoteIdentifier(table.to.schema)}.${quoteIdentifier(table.to.name)}`;
  }

  async insert(rows: readonly CopiedRow[]): Promise<void> {
    if (rows.length === 0) return;
    const { columns, isNumbered } = this.table;
    const all = isNumbered ? [...columns, sourceRowColumn] : columns;
    const names = all.map(({ name }) => quoteIdentifier(name)).join(', ');
    const values = all.map(({ type }, index) => `value.v${String(index)}::${type}`).join(', ');
    const arrays = all.map((_, index) => `$${String(index + 1)}::text[]`).join(', ');
    const aliases = all.map((_, index) => `v${String(index)}`).join(', ');
    const parameters = all.map((_, index) =>
      textArray(rows.map((row) => (index < columns.length ? row.values[index] : row.targetKey[0]) ?? null)),
    );
    await this.#session.execute(
      `INSERT INTO ${this.#name} (${names}) OVERRIDING SYSTEM VALUE
       SELECT ${values} FROM unnest(${arrays}) AS value (${aliases})`,
      parameters,
    );
  }

  /** @param keys keys in the target */
  async remove(keys: readonly RowKey[]): Promise<void> {
    if (keys.length === 0) return;
    const { text, parameters } = hasOneOf(this.table.key, keys);
    await this.#session.execute(`DELETE FROM ${this.#name} AS entry WHERE ${text}`, parameters);
  }

  wholeKeys(keys: LongKeys): Promise<readonly RowKey[]> {
    return wholeKeys(this.#session, this.#name, keys);
  }

  /** Digests of rows by the text of their keys. */
  async digests(keys: readonly RowKey[]): Promise<ReadonlyMap<string, string>> {
    if (keys.length === 0) return new Map();
    const { key } = this.table;
    const { text, parameters } = hasOneOf(key, keys);
    const names = key.map(({ name }, index) => `entry.${quoteIdentifier(name)}::text AS k${String(index)}`);
    const rows = await this.#session.rows(
      `SELECT ${names.join(', ')}, ${digestOf(this.table)} AS digest FROM ${this.#name} AS entry WHERE ${text}`,
      parameters,
    );
    return new Map(
      rows.map((row) => [
        keyText(key.map((_, index) => textOf(row, `k${String(index)}`))),
        textOf(row, 'digest'),
      ]),
    );
  }

  async count(): Promise<number> {
    const [row] = await this.#session.rows(`SELECT count(*)::text AS count FROM ${this.#name}`);
    return row === undefined ? 0 : Number(textOf(row, 'count'));
  }

  /**
   * Advances the target's own sequences beyond the copied values that they could return. One that is far enough is not set,
   * not even to its own position: an old table may use it too, and take values between the look and the change.
   */
  async advanceSequences(): Promise<void> {
    for (const { name, sequence } of this.table.to.columns) {
      if (sequence === null) continue;
      const [range] = await this.#session.rows(
        'SELECT seqmin::text, seqmax::text, seqincrement > 0 AS ascends FROM pg_sequence WHERE seqrelid = $1::regclass',
        [sequence],
      );
      if (range === undefined) continue;
      const column = quoteIdentifier(name);
      const [furthest, isAhead] = range['ascends'] === true ? ['max', '>'] : ['min', '<'];
      await this.#session.rows(
        `SELECT kluster.setval($1::regclass, value)
           FROM (SELECT ${furthest}(${column})::bigint AS value FROM ${this.#name} WHERE ${column} BETWEEN $2::bigint AND $3::bigint) AS used
          WHERE (SELECT value ${isAhead} last_value OR value = last_value AND NOT is_called FROM ${sequence})`,
        [sequence, textOf(range, 'seqmin'), textOf(range, 'seqmax')],
      );
    }
  }
}
