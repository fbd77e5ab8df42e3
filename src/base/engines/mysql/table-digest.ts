import { textOf, type SqlSession } from '../sql.ts';
import type { Condition } from './key-ranges.ts';
import { quoteIdentifier, quoteTable } from './session/quote.ts';
import type { TableName } from './user-tables.ts';
import { stalledMs } from '../../core/progress.ts';

/** From now on the session reads the data of this moment. */
export async function freezeReads(session: SqlSession): Promise<void> {
  await session.query('SET SESSION transaction_isolation = "REPEATABLE-READ"');
  await session.query('START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY');
}

const everything: Condition = { text: 'TRUE', parameters: [] };

/** A checksum that is equal for tables with the same rows in any order. It begins with their number. */
export async function digestOf(
  session: SqlSession,
  table: TableName,
  where: Condition = everything,
): Promise<string> {
  const columns = await session.rows(
    `SELECT COLUMN_NAME AS name FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? ORDER BY ORDINAL_POSITION`,
    [table.database, table.table],
  );
  // The values themselves cannot be joined: their collations may differ, and a text beyond max_allowed_packet is NULL.
  const cells = columns.map((row) => `COALESCE(CRC32(${quoteIdentifier(textOf(row, 'name'))}), -1)`);
  const row = `CRC32(CONCAT_WS('#', ${cells.join(', ')}))`;
  const [digest] = await session.rows(
    `SELECT CONCAT(COUNT(*), ' rows, ', COALESCE(BIT_XOR(${row}), 0), ' ', COALESCE(SUM(${row}), 0)) AS digest FROM ${quoteTable(table)} WHERE ${where.text}`,
    where.parameters,
    { timeoutMs: stalledMs },
  );
  return digest === undefined ? '' : textOf(digest, 'digest');
}

/**
 * Runs `work` while writes to the tables are blocked; it must be short.
 * @param patienceSeconds how long open transactions may delay it
 */
export async function withReadLocks<T>(
  session: SqlSession,
  tables: readonly TableName[],
  work: () => Promise<T>,
  patienceSeconds = 5,
): Promise<T> {
  await session.query(`SET SESSION lock_wait_timeout = ${String(patienceSeconds)}`);
  await session.query(`LOCK TABLES ${tables.map((table) => `${quoteTable(table)} READ`).join(', ')}`);
  const result = await work();
  await session.query('UNLOCK TABLES');
  return result;
}
