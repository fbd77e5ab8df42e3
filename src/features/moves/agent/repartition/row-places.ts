import type { CopiedTable } from '../../../../base/changes/postgres/copied-table.ts';
import type { CopiedRow, SourcePart } from '../../../../base/changes/postgres/source-part.ts';
import { keyText, type RowKey } from '../../../../base/changes/rows/changed-keys.ts';
import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { textArray } from '../../../../base/engines/postgres/text-array.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';

/** An expression has the number 0, and so no column. */
const selectOtherColumns = `
  SELECT 1 AS found
    FROM pg_partition_tree($1::regclass) AS tree
    JOIN pg_partitioned_table ON partrelid = tree.relid
   CROSS JOIN LATERAL unnest(partattrs::int2[]) AS part (number)
    LEFT JOIN pg_attribute ON attrelid = partrelid AND attnum = part.number
   WHERE attname IS NULL OR attname::text <> ALL ($2::text[])`;

/** Whether a row can keep its key when it goes to another partition. A hidden number belongs to one partition. */
async function hasGlobalKey(session: SqlSession, { from, isNumbered }: CopiedTable): Promise<boolean> {
  if (isNumbered) return false;
  const name = `${quoteIdentifier(from.schema)}.${quoteIdentifier(from.name)}`;
  return (await session.rows(selectOtherColumns, [name, textArray(from.key)])).length > 0;
}

/** Finds the present rows of keys, in whichever part they are now. */
export class RowPlaces {
  /** Only of tables with a global key. For all others, each deleted row would cost a query of every part in vain. */
  readonly #parts: ReadonlyMap<CopiedTable, readonly SourcePart[]>;

  private constructor(parts: ReadonlyMap<CopiedTable, readonly SourcePart[]>) {
    this.#parts = parts;
  }

  static async open(session: SqlSession, parts: readonly SourcePart[]): Promise<RowPlaces> {
    const global = new Map<CopiedTable, readonly SourcePart[]>();
    for (const table of new Set(parts.map((part) => part.table)))
      if (await hasGlobalKey(session, table))
        global.set(
          table,
          parts.filter((part) => part.table === table),
        );
    return new RowPlaces(global);
  }

  /**
   * Deleted rows are missing. A row that moves meanwhile can be missing or come twice; the logs then name it again.
   * @param part where the rows have changed
   */
  async rowsOf(part: SourcePart, keys: readonly RowKey[]): Promise<readonly CopiedRow[]> {
    const others = (this.#parts.get(part.table) ?? []).filter((other) => other !== part);
    const missing = new Map(keys.map((key) => [keyText(key), key]));
    const found: CopiedRow[] = [];
    for (const place of [part, ...others]) {
      if (missing.size === 0) break;
      for (const row of await place.rows.withKeys([...missing.values()])) {
        missing.delete(keyText(row.key));
        found.push(row);
      }
    }
    return found;
  }
}
