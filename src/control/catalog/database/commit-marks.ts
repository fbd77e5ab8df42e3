import { randomUUID } from 'node:crypto';
import { firstRow, numberOf, type Sql } from './sql.ts';

/**
 * Writes a mark in the current transaction (kluster_commit_marks). If the answer to COMMIT is lost, the mark
 * shows later whether the transaction was committed.
 */
export async function markCommit(sql: Sql): Promise<string> {
  const mark = randomUUID();
  await sql.execute('INSERT INTO kluster_commit_marks (mark) VALUES (?)', [mark]);
  return mark;
}

/**
 * Whether the transaction with this mark was committed. Waits while it is still running, so the result is
 * final.
 */
export async function isCommitted(sql: Sql, mark: string): Promise<boolean> {
  const statement = 'SELECT COUNT(*) AS found FROM kluster_commit_marks WHERE mark = ? FOR UPDATE';
  const found = await firstRow(sql, statement, [mark], (row) => numberOf(row, 'found'));
  return found === 1;
}

/**
 * Deletes old marks.
 * @returns the number of deleted marks
 */
export async function forgetCommitMarks(sql: Sql, limit: number): Promise<number> {
  const { affectedRows } = await sql.execute(
    'DELETE FROM kluster_commit_marks WHERE made_at < UTC_TIMESTAMP() - INTERVAL 1 HOUR ORDER BY made_at LIMIT ?',
    [String(limit)],
  );
  return affectedRows;
}
