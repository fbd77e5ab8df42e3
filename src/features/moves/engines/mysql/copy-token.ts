import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import { quoteTable } from '../../../../base/engines/mysql/session/quote.ts';
import { replacePosition } from './row-applier.ts';
import type { TableName } from '../../../../base/engines/mysql/user-tables.ts';

/**
 * Identifies a copy of rows. Only the copy that has begun last may write: an agent that was given up, because it did not
 * answer, may still be copying, and would replace newer rows.
 */
export interface CopyToken {
  /** The table that will store the position of the copied rows. Until then it contains the token. */
  readonly position: TableName;
  readonly token: string;
}

/** Ends all earlier copies. Waits for their open transactions. */
export function beginCopy(session: SqlSession, { position, token }: CopyToken): Promise<void> {
  return replacePosition(session, position, token);
}

/**
 * Must be called in each transaction that writes copied rows. Until the transaction has ended, no other copy can begin.
 * @throws KlusterError when another copy has begun, or the position is stored
 */
export async function requireLastCopy(session: SqlSession, { position, token }: CopyToken): Promise<void> {
  const [row] = await session.rows(`SELECT gtids FROM ${quoteTable(position)} FOR SHARE`);
  if (row !== undefined && textOf(row, 'gtids') === token) return;
  throw new KlusterError('engine_sql', 'this copy has ended, because another one of the same rows has begun');
}
