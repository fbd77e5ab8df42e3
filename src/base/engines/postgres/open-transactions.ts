import { numberOf, textOf, type SqlSession } from '../sql.ts';

export async function serverTime(session: SqlSession): Promise<string> {
  const [row] = await session.rows('SELECT clock_timestamp()::text AS now');
  return row === undefined ? '' : textOf(row, 'now');
}

/** Number of transactions of other clients that began before a time of the server, or some time ago. */
export async function openTransactions(
  session: SqlSession,
  began: { readonly before: string } | { readonly olderThanMs: number },
): Promise<number> {
  const [row] = await session.rows(
    `SELECT count(*)::int AS found FROM pg_stat_activity
      WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()
        AND xact_start < coalesce($1::timestamptz, clock_timestamp() - $2::float8 * interval '1 ms')`,
    'before' in began ? [began.before, null] : [null, began.olderThanMs],
  );
  return row === undefined ? 0 : numberOf(row, 'found');
}
