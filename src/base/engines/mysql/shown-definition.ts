import type { SqlSession } from '../sql.ts';

/** Quoted names, and texts with the character set that SHOW CREATE puts before them. */
const quoted = /`(?:[^`]|``)*`|(?:_utf8mb4)?('(?:[^'\\]|\\.|'')*')/gs;

/**
 * Runs a statement of SHOW CREATE with the result that it had for the compute node. Texts in the expressions of indexes get the
 * collation of the connection, which SHOW CREATE does not show. With `_utf8mb4` before them they would ignore case and accents.
 */
export async function runShownDefinition(
  session: SqlSession,
  statement: string,
  timeoutMs?: number,
): Promise<void> {
  await session.query("SET SESSION collation_connection = 'utf8mb4_0900_bin'");
  await session.query(
    statement.replaceAll(quoted, (whole, text?: string) => text ?? whole),
    timeoutMs === undefined ? {} : { timeoutMs },
  );
}
