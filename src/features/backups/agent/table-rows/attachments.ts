/** A restored partition of an existing table gets its rows and indexes as a table of its own, and is attached then. */
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import {
  attachedTo,
  changeStatements,
  indexAttachedTo,
  isIndexOrSetting,
} from '../../core/dump-statements.ts';

/**
 * Takes the statements out of a dump that attach a partition to a table that is not restored. They must wait for the rows, which the
 * triggers of that table would change.
 */
export function splitAttachments(
  dump: string,
  restored: readonly string[],
): { readonly rest: string; readonly attachments: readonly string[] } {
  const tables = new Set(restored);
  const attachments: string[] = [];
  const rest = changeStatements(dump, (statement) => {
    const parent = attachedTo(statement);
    if (parent === null || tables.has(parent)) return statement;
    attachments.push(statement);
    return '';
  });
  return { rest, attachments };
}

/** The indexes of the tables that get these partitions. The session needs an empty search_path. */
export async function parentIndexes(
  session: SqlSession,
  attachments: readonly string[],
): Promise<ReadonlySet<string>> {
  const rows = await session.rows(
    `SELECT indexrelid::regclass::text AS name
       FROM json_array_elements_text($1::json) AS parent JOIN pg_index ON indrelid = to_regclass(parent)`,
    [JSON.stringify(attachments.map((statement) => attachedTo(statement)))],
  );
  return new Set(rows.map((row) => textOf(row, 'name')));
}

/**
 * Puts the attachments into the definitions that come after the rows. They follow the indexes, which they would otherwise build while the
 * table's writers wait, and they precede the statements for inherited triggers.
 * @param indexes the dump attaches indexes to these, by names that may have changed. ATTACH PARTITION pairs them by their definitions.
 */
export function withAttachments(
  dump: string,
  attachments: readonly string[],
  indexes: ReadonlySet<string>,
): string {
  let left = 0;
  const rest = changeStatements(dump, (statement) => {
    if (indexes.has(indexAttachedTo(statement) ?? '')) return '';
    if (isIndexOrSetting(statement)) left += 1;
    return statement;
  });
  return changeStatements(rest, (statement) =>
    isIndexOrSetting(statement) && (left -= 1) === 0 ? [statement, ...attachments].join('\n') : statement,
  );
}
