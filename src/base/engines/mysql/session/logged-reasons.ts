import type { Connection, RowDataPacket } from 'mysql2/promise';

const shownErrors = 3;
const longestError = 300;

/** Group replication reports only the kind of error; the reason is in the log. */
const reasonIsLogged = /error log|START GROUP_REPLICATION|running replication hook/i;

/**
 * The latest errors in the log of a server that has refused a statement without a reason. They are copied
 * into the message, because the log may be deleted together with the server.
 */
export async function loggedReasons(
  connection: Connection,
  refusal: unknown,
  elapsedMs: number,
): Promise<readonly string[]> {
  if (!(refusal instanceof Error && reasonIsLogged.test(refusal.message))) return [];
  try {
    const [rows] = await connection.query<RowDataPacket[]>(
      `SELECT DATA AS error FROM performance_schema.error_log
        WHERE PRIO = 'Error' AND LOGGED >= NOW(6) - INTERVAL ? SECOND ORDER BY LOGGED DESC LIMIT ?`,
      [Math.ceil(elapsedMs / 1_000) + 1, shownErrors],
    );
    return rows.map(({ error }) => String(error).slice(0, longestError)).toReversed();
  } catch {
    // The refusal is reported also if the log cannot be read.
    return [];
  }
}
