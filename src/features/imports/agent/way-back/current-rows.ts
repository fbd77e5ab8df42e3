import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { rowColumn } from '../../../../base/engines/postgres/table-shape.ts';
import { textOrNull, type SqlRow, type SqlSession } from '../../../../base/engines/sql.ts';
import { hasOneOf } from '../../../../base/changes/postgres/key-condition.ts';
import { SourcePart } from '../../../../base/changes/postgres/source-part.ts';
import type { RowKey } from '../../../../base/changes/rows/changed-keys.ts';
import { sourceRowColumn } from '../../../../base/changes/copy-notes.ts';
import { bytesOfRows, fittingCount } from '../../../../base/changes/pipeline/batch-size.ts';
import type { Part } from '../../engines/postgres/way-back/cluster-tables.ts';
import type { CurrentRow } from '../../engines/postgres/way-back/net-changes.ts';

function selectFrom({ old }: Part, relation: string): string {
  const values = old.columns.map(
    (column, index) => `entry.${quoteIdentifier(column.name)}::text AS v${String(index)}`,
  );
  return `SELECT ${values.join(', ')} FROM ${relation} AS entry`;
}

/** All parts of its table. A table that is its own part can have heirs, which are other tables in the old database too. */
const wholeTableOf = ({ old, name }: Part): string => (name === old.name ? `ONLY ${name}` : old.name);

const rowsOf = (part: Part, rows: readonly SqlRow[]): readonly CurrentRow[] =>
  rows.map((row) => ({
    part,
    key: null,
    values: part.old.columns.map((_, index) => textOrNull(row, `v${String(index)}`)),
  }));

/** Only a definition of its own lets a session search by the hidden number. */
function openNumbered(cluster: SqlSession, part: Part, number: number): Promise<SourcePart> {
  const columns = part.old.columns.map(({ name, type, baseType, isGenerated }) => ({
    name,
    type,
    baseType: baseType ?? type,
    isGenerated,
    sequence: null,
  }));
  const shape = { schema: part.database, name: part.table, columns, key: [], parts: [] };
  const table = { from: shape, to: shape, columns, key: [sourceRowColumn], isNumbered: true };
  return SourcePart.open(cluster, table, { ...part, rowColumn, number, at: part.shard });
}

/** Reads rows through a compute node, from one snapshot of all shards. */
export class CurrentRows {
  readonly #cluster: SqlSession;
  readonly #numbered: ReadonlyMap<Part, SourcePart>;
  readonly #searchPath: string;
  readonly #used = new Set<Part>();

  private constructor(cluster: SqlSession, numbered: ReadonlyMap<Part, SourcePart>, searchPath: string) {
    this.#searchPath = searchPath;
    this.#cluster = cluster;
    this.#numbered = numbered;
  }

  static async open(cluster: SqlSession, parts: readonly Part[], searchPath: string): Promise<CurrentRows> {
    const numbered = new Map<Part, SourcePart>();
    for (const part of parts.filter(({ isNumbered }) => isNumbered))
      numbered.set(part, await openNumbered(cluster, part, numbered.size));
    // An error is better than snapshots of different moments.
    await cluster.query('SET kluster.consistent_reads = on');
    // If the old database hangs, the snapshot must not keep TRUNCATE and moves waiting for hours.
    await cluster.query("SET idle_in_transaction_session_timeout = '2min'");
    return new CurrentRows(cluster, numbered, searchPath);
  }

  /** Takes the snapshot. A cluster with one shard does so with the first statement there. */
  async begin(): Promise<void> {
    this.#used.clear();
    await this.#cluster.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
    await this.#cluster.rows("SELECT set_config('search_path', $1, true)", [this.#searchPath]);
  }

  async end(): Promise<void> {
    await this.#cluster.query('COMMIT');
  }

  /**
   * Deleted rows are missing. A hidden number is searched in its part. A primary key is searched in the whole table, because
   * its row can change the part, and the logs of the two parts can tell this in different rounds.
   * @returns only the rows of numbered parts have their `key`
   */
  async withKeys(part: Part, keys: readonly RowKey[]): Promise<readonly CurrentRow[]> {
    const numbered = this.#numbered.get(part);
    if (numbered === undefined) {
      const columns = part.old.finders.map((column) => ({ ...column, comparedAs: column.baseType }));
      const { text, parameters } = hasOneOf(columns, keys);
      const select = `${selectFrom(part, wholeTableOf(part))} WHERE ${text}`;
      return rowsOf(part, await this.#cluster.rows(select, parameters));
    }
    // This waits for DDL on the table, and fails if the snapshot is too old for it.
    if (!this.#used.has(part)) await this.#cluster.query(`SELECT FROM ONLY ${part.name} LIMIT 1`);
    this.#used.add(part);
    return (await numbered.rows.withKeys(keys)).map(({ key, values }) => ({ part, key, values }));
  }

  async *all(part: Part): AsyncGenerator<readonly CurrentRow[]> {
    await this.#cluster.query(
      `DECLARE all_rows NO SCROLL CURSOR FOR ${selectFrom(part, `ONLY ${part.name}`)}`,
    );
    for (let count = 1; ;) {
      const rows = rowsOf(part, await this.#cluster.query(`FETCH ${String(count)} FROM all_rows`));
      yield rows;
      if (rows.length < count) break;
      count = fittingCount(count, bytesOfRows(rows));
    }
    await this.#cluster.query('CLOSE all_rows');
  }
}
