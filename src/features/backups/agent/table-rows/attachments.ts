/** A restored partition of an existing table gets its rows and indexes as a table of its own, and is attached then. */
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import { fixedDelay, retry } from '../../../../base/core/retry.ts';
import { isPassingFault } from '../../../../base/engines/faults.ts';
import { withTextSession } from '../../../../base/engines/postgres/text-session.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import { overAllTables, textOf, type SqlAddress, type SqlSession } from '../../../../base/engines/sql.ts';
import {
  attachedBy,
  attachedIndex,
  attachedTo,
  changeStatements,
  isIndex,
  isSetting,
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

/** The indexes of these partitions that are attached to one of their table. The session needs an empty search_path. */
export async function inheritedIndexes(
  session: SqlSession,
  attachments: readonly string[],
): Promise<ReadonlySet<string>> {
  const rows = await session.rows(
    `SELECT indexrelid::regclass::text AS name
       FROM json_array_elements_text($1::json) AS given JOIN pg_index ON indrelid = to_regclass(given)
            JOIN pg_inherits ON inhrelid = indexrelid`,
    [JSON.stringify(attachments.map((statement) => attachedBy(statement)))],
  );
  return new Set(rows.map((row) => textOf(row, 'name')));
}

/**
 * Divides the definitions that come after the rows. An attachment would build the indexes while the table's writers wait, so it follows
 * them. The rest can name inherited triggers.
 * @param inherited the dump attaches them by names that may have changed. ATTACH PARTITION pairs them by their definitions.
 */
export function splitAfterIndexes(
  dump: string,
  inherited: ReadonlySet<string>,
): { readonly indexes: string; readonly rest: string } {
  let [count, end] = [0, 0];
  const all = changeStatements(dump, (statement) => {
    if (inherited.has(attachedIndex(statement) ?? '')) return '';
    count += 1;
    if (isIndex(statement)) end = count;
    return statement;
  });
  const part = (isWanted: (place: number) => boolean): string => {
    let place = 0;
    return changeStatements(all, (statement) =>
      isWanted((place += 1)) || isSetting(statement) ? statement : '',
    );
  };
  return { indexes: part((place) => place <= end), rest: part((place) => place > end) };
}

/** Returns a complaint for each partition that its table refuses, and for each inherited index that the table no longer has. */
export async function attachPartitions(
  target: SqlAddress,
  attachments: readonly string[],
  inherited: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const complaints: string[] = [];
  for (const statement of attachments) {
    try {
      // It locks several tables, and so can meet an application in a deadlock.
      await retry({ ...fixedDelay(1000), attempts: 10, signal, when: isPassingFault }, () =>
        withTextSession(target, signal, (session) => session.query(statement, overAllTables)),
      );
    } catch (error) {
      if (!(error instanceof EngineSqlError) || isPassingFault(error)) throw error;
      complaints.push(`${errorText(error)}: ${statement}`);
    }
  }
  const paired = await withTextSession(target, signal, (session) => inheritedIndexes(session, attachments));
  return [
    ...complaints,
    ...[...inherited.difference(paired)].map(
      (index) => `the index ${index} now belongs to its partition alone`,
    ),
  ];
}
