import type { SqlSession } from '../../../../../base/engines/sql.ts';

/** The application_name of the sessions that read or write rows, on both sides. */
export const sessionName = (name: string, turn: number): string => `${name} ${String(turn)}`;

/** Ends the others on this server, up to this turn. An agent that hangs would keep their locks and snapshots, and a statement whose
 * connection was cut goes on. */
export async function endFormerSessions(
  session: SqlSession,
  name: string,
  turn = Number.MAX_SAFE_INTEGER,
): Promise<void> {
  await session.rows(
    `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
      WHERE usename = session_user AND split_part(application_name, ' ', 1) = $1
        AND substring(application_name FROM ' ([0-9]{1,15})$')::bigint <= $2 AND pid <> pg_backend_pid()`,
    [name, turn],
  );
}
