import { numberOf, textOf, type SqlSession } from '../../sql.ts';

export async function executedGtids(session: SqlSession): Promise<string> {
  const [row] = await session.rows('SELECT @@GLOBAL.gtid_executed AS value');
  return row === undefined ? '' : textOf(row, 'value');
}

/** Executed transactions that are no longer in the binary logs. */
export async function purgedGtids(session: SqlSession): Promise<string> {
  const [row] = await session.rows('SELECT @@GLOBAL.gtid_purged AS value');
  return row === undefined ? '' : textOf(row, 'value');
}

/** The server then counts these transactions as executed. It must not have any of them yet, nor be in a group. */
export async function addPurgedGtids(session: SqlSession, gtids: string): Promise<void> {
  await session.execute('SET GLOBAL gtid_purged = ?', [`+${gtids}`]);
}

/** Waits until the server has applied `gtids`; false if this takes longer than `seconds`. */
export async function waitForGtids(session: SqlSession, gtids: string, seconds: number): Promise<boolean> {
  const [row] = await session.rows('SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ?) AS timed_out', [gtids, seconds], {
    timeoutMs: (seconds + 5) * 1000,
  });
  return row !== undefined && numberOf(row, 'timed_out') === 0;
}

/** All transactions received by the replication channels, applied or not. Empty without a channel. */
export async function receivedGtids(session: SqlSession): Promise<string> {
  const rows = await session.rows(
    `SELECT RECEIVED_TRANSACTION_SET AS value FROM performance_schema.replication_connection_status
      WHERE RECEIVED_TRANSACTION_SET <> ''`,
  );
  return rows.map((row) => textOf(row, 'value')).join(',');
}

export async function serverUuid(session: SqlSession): Promise<string> {
  const [row] = await session.rows('SELECT @@GLOBAL.server_uuid AS value');
  return row === undefined ? '' : textOf(row, 'value');
}

/** All transactions that a primary may have sent to a replica, also those whose commit waits for acknowledgements. */
export async function loggedGtids(session: SqlSession): Promise<string> {
  // First, because a transaction goes from this set to the executed ones. Each number is followed by `#` and a thread.
  const [row] = await session.rows('SELECT @@GLOBAL.gtid_owned AS value');
  const owned = row === undefined ? '' : textOf(row, 'value').replaceAll(/#\d+/gu, '');
  return [owned, await executedGtids(session), await receivedGtids(session)].join(',');
}
