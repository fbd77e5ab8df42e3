import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import type { RowKey } from '../../../../../base/changes/rows/changed-keys.ts';
import { idOf, type Cells } from './changed-keys.ts';
import type { Part } from './cluster-tables.ts';
import type { HiddenRows } from './hidden-rows.ts';
import type { OldIndex, OldTable } from './old-tables.ts';
import { indexRows, type RowHash } from './row-index.ts';
import {
  changes,
  collated,
  comparable,
  haveSameText,
  keys,
  storedColumns,
  textOfRow,
  typed,
} from './row-sql.ts';

/** A row of the cluster, as the snapshot of a round has it. */
export interface CurrentRow {
  readonly part: Part;
  /** Null if all rows of the table are read. */
  readonly key: RowKey | null;
  readonly values: Cells;
}

/** The old database lacks a row as a binary log has described it, so all rows of the table must be read. */
export class RowNotFound extends Error {
  readonly table: number;

  constructor(table: OldTable, cause?: unknown) {
    super(`a changed row of ${table.name} was not found in the old database`, { cause });
    this.table = table.oid;
  }
}

/** A subquery for the row `old` that has the key of the row `wanted`. */
function rowWithKey(table: OldTable, identity: OldIndex, selected: string): string {
  const conditions = identity.keys.map(({ column, operator, collation }) => {
    const [left, right] = [
      comparable(table, column ?? '', 'old.'),
      comparable(table, column ?? '', 'wanted.'),
    ];
    return `${left} ${operator} ${collated(right, collation)}`;
  });
  return `LATERAL (SELECT ${selected} FROM ONLY ${table.name} AS old WHERE ${conditions.join(' AND ')} LIMIT 1)`;
}

function addKeyed(table: OldTable, identity: OldIndex): string {
  // A foreign key would act if its key got another spelling, such as 1.0 for 1.
  const fixed = table.columns.filter((column) => column.isAlways || table.finders.includes(column));
  const comparison = `old.ctid AS tid, ${haveSameText(storedColumns(table), 'old', 'wanted')} AS is_same,
    ${haveSameText(fixed, 'old', 'wanted')} AS can_update`;
  return `
    INSERT INTO ${changes} (tab, tid, kind, cells, wave)
    SELECT $1, found.tid, CASE WHEN found.tid IS NULL THEN 'insert' WHEN found.is_same THEN 'same' ELSE 'update' END,
           CASE WHEN found.is_same IS NOT TRUE THEN given.cells END, CASE WHEN NOT (found.is_same OR found.can_update) THEN 0 END
      FROM (SELECT cells::text[] FROM unnest($2::text[]) AS cells OFFSET 0) AS given
     CROSS JOIN ${typed(table.columns, 'given.cells')} AS wanted
      LEFT JOIN ${rowWithKey(table, identity, comparison)} AS found ON true`;
}

/** A row that the last round has carried over is usually as it was written. */
const addKeyless = `
  WITH given AS MATERIALIZED (
    SELECT part, id, cells::text[],
           (SELECT known.old = row.cells::text[] FROM ${keys} AS known WHERE known.tab = $1 AND known.part = row.part AND known.id = row.id) AS is_same
      FROM unnest($2::text[], $3::integer[], $4::text[]) AS row (cells, part, id)
  ), settled AS (
    INSERT INTO ${keys} (tab, part, id) SELECT $1, part, id FROM given WHERE is_same
        ON CONFLICT (tab, part, id) DO UPDATE SET old = NULL)
  INSERT INTO ${changes} (tab, kind, cells) SELECT $1, 'insert', cells FROM given WHERE is_same IS NOT TRUE`;

const formerRows = `${keys} AS known WHERE known.tab = $1 AND known.old IS NOT NULL`;

const findKeyed = (table: OldTable, identity: OldIndex): string => `
  SELECT found.tid FROM (SELECT known.old FROM ${formerRows}) AS former
   CROSS JOIN ${typed(table.finders, 'former.old')} AS wanted CROSS JOIN ${rowWithKey(table, identity, 'old.ctid AS tid')} AS found`;

/** Of equal rows, any will do. */
const findKeyless = (table: OldTable, hash: RowHash | null): string => `
  SELECT found.tid
    FROM (SELECT min(former.old) AS old, count(*) AS count
            FROM (SELECT known.old FROM ${formerRows}) AS former, ${typed(table.columns, 'former.old')} AS wanted
           GROUP BY ${textOfRow(storedColumns(table), 'wanted')}) AS equal
   CROSS JOIN ${typed(table.columns, 'equal.old')} AS wanted
   CROSS JOIN LATERAL (
           SELECT old.ctid AS tid FROM ONLY ${table.name} AS old
            WHERE ${hash === null ? '' : `${hash('old.')} = ${hash('wanted.')} AND`} ${haveSameText(storedColumns(table), 'old', 'wanted')}
            LIMIT equal.count) AS found`;

/** Rows that the cluster still has are in the table of changes already. */
const addDeletions = (found: string): string =>
  `INSERT INTO ${changes} (tab, tid, kind) SELECT $1, tid, 'delete' FROM ${found} ON CONFLICT DO NOTHING`;

/** Compares rows of the cluster with those of the old database, and notes what must change there. */
export class NetChanges {
  readonly #source: SqlSession;
  readonly #name: string;
  readonly #hidden: HiddenRows;
  readonly #hashes = new Map<OldTable, RowHash | null>();

  constructor(source: SqlSession, name: string, hidden: HiddenRows) {
    this.#source = source;
    this.#name = name;
    this.#hidden = hidden;
  }

  async add(table: OldTable, rows: readonly CurrentRow[]): Promise<void> {
    await this.#hidden.show(table);
    const given = [table.oid, textArray(rows.map(({ values }) => textArray(values)))];
    if (table.identity !== null) await this.#source.execute(addKeyed(table, table.identity), given);
    else
      await this.#source.execute(addKeyless, [
        ...given,
        textArray(rows.map(({ part }) => String(part.number))),
        textArray(rows.map(({ key }) => (key === null ? null : idOf(key)))),
      ]);
  }

  /** Call it after `add` has got all rows of the table. */
  async deleteOthers(table: OldTable): Promise<void> {
    await this.#hidden.show(table);
    await this.#source.execute(addDeletions(`(SELECT ctid AS tid FROM ONLY ${table.name}) AS found`), [
      table.oid,
    ]);
  }

  /**
   * Call it after `add` has got the rows of all changed keys of the table.
   * @param mustExist whether the keys tell exactly which rows the old database has
   * @throws RowNotFound
   */
  async deleteFormer(table: OldTable, mustExist: boolean): Promise<void> {
    if ((await this.#source.rows(`SELECT FROM ${formerRows} LIMIT 1`, [table.oid])).length === 0) return;
    await this.#hidden.show(table);
    const { identity } = table;
    const find =
      identity === null ? findKeyless(table, await this.#hashOf(table)) : findKeyed(table, identity);
    const [row] = await this.#source
      .rows(
        `WITH found AS MATERIALIZED (${find}), deleted AS (${addDeletions('found')})
         SELECT (SELECT count(*) FROM found) = (SELECT count(*) FROM ${formerRows}) AS has_all`,
        [table.oid],
      )
      .catch((error: unknown) => {
        // The log may have a value in a form that PostgreSQL does not read, such as the former name of a label.
        const isUnreadable = error instanceof EngineSqlError && error.sqlState?.startsWith('22') === true;
        throw isUnreadable ? new RowNotFound(table, error) : error;
      });
    if (mustExist && row?.['has_all'] !== true) throw new RowNotFound(table);
  }

  async #hashOf(table: OldTable): Promise<RowHash | null> {
    if (!this.#hashes.has(table)) this.#hashes.set(table, await indexRows(this.#source, this.#name, table));
    return this.#hashes.get(table) ?? null;
  }
}
