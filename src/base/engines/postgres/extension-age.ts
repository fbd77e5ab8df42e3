import type { SqlSession } from '../sql.ts';

/**
 * Whether another extension has been installed since the server started. A server keeps the library that it has loaded,
 * and a fix may keep the number of the version.
 */
export async function runsEarlierExtension(session: SqlSession): Promise<boolean> {
  const [row] = await session.rows(
    `SELECT EXISTS (SELECT FROM pg_available_extensions WHERE name = 'kluster' AND installed_version <> default_version)
         OR EXISTS (SELECT FROM pg_config WHERE name = 'PKGLIBDIR'
                       AND (pg_stat_file(setting || '/kluster.so', true)).change > pg_postmaster_start_time()) AS is_earlier`,
  );
  return row?.['is_earlier'] === true;
}
