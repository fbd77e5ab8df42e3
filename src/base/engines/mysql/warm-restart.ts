import { textOf, type SqlSession } from '../sql.ts';

/**
 * For the next shutdown only. Another version cannot recover from the redo log, so the shutdown must write all pages. It
 * also lists all cached pages instead of a quarter, and the next start reads them again.
 */
export async function prepareForUpgrade(session: SqlSession): Promise<void> {
  await session.query('SET GLOBAL innodb_fast_shutdown = 1, GLOBAL innodb_buffer_pool_dump_pct = 100');
}

export async function isLoadingBufferPool(session: SqlSession): Promise<boolean> {
  const [row] = await session.rows(
    "SELECT VARIABLE_VALUE AS value FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Innodb_buffer_pool_load_status'",
  );
  return row !== undefined && /^(Loading|Loaded \d)/.test(textOf(row, 'value'));
}
