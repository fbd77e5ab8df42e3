import { quoteIdentifier } from '../../../../../base/engines/mysql/session/quote.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';

/** The last transaction in a DDL log. The entries that managers write at its start have no token. */
export async function lastTokenIn(session: SqlSession, definitionLog: string): Promise<string | null> {
  const [row] = await session.rows(
    `SELECT CAST(txn_id AS CHAR) AS token FROM ${quoteIdentifier(definitionLog)} WHERE txn_id <> 0 ORDER BY id DESC LIMIT 1`,
  );
  return row === undefined ? null : textOf(row, 'token');
}
