/** Restored partitions of tables that exist in the target. */
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import { isPassingFault } from '../../../../base/engines/faults.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import { overAllTables, textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import { attachedBy, attachedTo, changeStatements } from '../../core/dump-statements.ts';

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

/** The statements that give the table $2 the keys and indexes of the partitioned table $1, in the order of ATTACH PARTITION. */
const selectIndexes = `
  SELECT coalesce('ALTER TABLE ' || $2 || ' ADD ' || pg_get_constraintdef(key.oid),
                  format('CREATE %sINDEX ON %s %s', uniqueness, $2::text, substr(pg_get_indexdef(indexrelid), length(head) + 1))) AS statement
    FROM pg_index JOIN pg_class ON pg_class.oid = indexrelid
         LEFT JOIN pg_constraint AS key ON conindid = indexrelid AND contype IN ('p', 'u', 'x'),
         LATERAL (SELECT CASE WHEN indisunique THEN 'UNIQUE ' ELSE '' END) AS kind (uniqueness),
         format('CREATE %sINDEX %I ON ONLY %s ', uniqueness, relname, indrelid::regclass) AS head
   WHERE indrelid = to_regclass($1) AND relkind = 'I' ORDER BY indexrelid`;

/** Returns the error if the server refuses the statement. */
async function refusalOf(session: SqlSession, statement: string): Promise<string | null> {
  try {
    await session.query(statement, overAllTables);
    return null;
  } catch (error) {
    if (!(error instanceof EngineSqlError) || isPassingFault(error)) throw error;
    return errorText(error);
  }
}

/**
 * The session needs an empty search_path.
 * @returns a complaint for each partition that its table refuses. It stays a table of its own.
 */
export async function attachPartitions(
  session: SqlSession,
  attachments: readonly string[],
): Promise<readonly string[]> {
  const complaints: string[] = [];
  for (const attachment of attachments) {
    // The attachment would build them while the writers of the table wait. It also reports why one cannot be built.
    for (const row of await session.rows(selectIndexes, [attachedTo(attachment), attachedBy(attachment)]))
      await refusalOf(session, textOf(row, 'statement'));
    const refusal = await refusalOf(session, attachment);
    if (refusal !== null) complaints.push(`${refusal}: ${attachment}`);
  }
  return complaints;
}
