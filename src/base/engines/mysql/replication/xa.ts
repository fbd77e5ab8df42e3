import { EngineSqlError } from '../../sql-error.ts';
import { numberOf, textOf, type SqlSession } from '../../sql.ts';
import { quoteOption } from '../session/quote.ts';

/** XAER_NOTA: the branch does not exist (any more). */
const unknownBranch = 1397;
/** The format id of names that are given as one text. */
const plainFormat = 1;

/** Names of the prepared branches, which wait for commit or rollback. */
export async function preparedBranches(session: Pick<SqlSession, 'query'>): Promise<readonly string[]> {
  const rows = await session.query('XA RECOVER');
  return rows
    .filter((row) => numberOf(row, 'formatID') === plainFormat && numberOf(row, 'bqual_length') === 0)
    .map((row) => textOf(row, 'data'));
}

/** Commits or rolls back a prepared branch. Nothing happens if it has been ended already. */
export async function endBranch(
  session: SqlSession,
  name: string,
  decision: 'commit' | 'abort',
): Promise<void> {
  const verb = decision === 'commit' ? 'COMMIT' : 'ROLLBACK';
  try {
    await session.query(`XA ${verb} ${quoteOption(name)}`);
  } catch (error) {
    if (!(error instanceof EngineSqlError && error.errno === unknownBranch)) throw error;
  }
}
