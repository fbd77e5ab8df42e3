import { textOrNull, type SqlSession, defaultStatementTimeoutMs } from '../../sql.ts';

/**
 * A text that changes while a statement works. MySQL counts pages only for the whole server, so other statements change it too.
 * @param thread the id of a connection, or the threads that apply replicated transactions
 * @returns null if no statement runs there, or if it waits for a lock or for another server
 */
export async function readStatementWork(
  session: SqlSession,
  thread: number | 'appliers',
): Promise<string | null> {
  const [row] = await session.rows(
    `SELECT GROUP_CONCAT(VARIABLE_VALUE) AS work FROM performance_schema.global_status
      WHERE VARIABLE_NAME IN ('Innodb_buffer_pool_read_requests', 'Innodb_data_read', 'Innodb_data_written')
        AND EXISTS (SELECT 1 FROM information_schema.PROCESSLIST
                     WHERE COALESCE(ID = ?, USER = 'system user') AND COMMAND IN ('Query', 'Execute')
                       AND LOWER(STATE) NOT REGEXP 'waiting|user lock'
                       AND ID NOT IN (SELECT trx_mysql_thread_id FROM information_schema.INNODB_TRX
                                       WHERE trx_state = 'LOCK WAIT'))`,
    [thread === 'appliers' ? null : thread],
    { timeoutMs: defaultStatementTimeoutMs },
  );
  return row === undefined ? null : textOrNull(row, 'work');
}
