import { patientLogin, type SqlAddress, type SqlSession } from '../sql.ts';
import { withPostgres } from './connection.ts';

/**
 * Gives the same text for the same value, regardless of the settings of databases and roles. The list is that
 * of pg_dump.
 */
const settings = {
  search_path: '',
  timezone: 'UTC',
  datestyle: 'ISO, YMD',
  intervalstyle: 'postgres',
  extra_float_digits: '1',
  bytea_output: 'hex',
  xmloption: 'content',
  row_security: 'off',
  statement_timeout: '0',
  idle_in_transaction_session_timeout: '0',
} as const;

const statementTimeoutMs = 300_000;

/** A superuser session in which all values are read and written as text. */
export async function withTextSession<T>(
  address: SqlAddress,
  signal: AbortSignal,
  work: (session: SqlSession) => Promise<T>,
): Promise<T> {
  return withPostgres({ ...patientLogin, ...address, statementTimeoutMs }, signal, async (session) => {
    for (const [name, value] of Object.entries(settings))
      await session.rows('SELECT set_config($1, $2, false)', [name, value]);
    return work(session);
  });
}
