import { isAbsolute } from 'node:path';
import { textOrNull, type SqlSession, type TlsOf } from '../sql.ts';

/**
 * The file with which the server of this session verifies other servers; null if it cannot verify all of them. A
 * server that has its own certificate from the authority has this file too. All other servers name a file in their data
 * directory, without its path.
 */
export async function authorityFile(
  session: SqlSession,
  tlsOf: TlsOf | undefined,
  servers: readonly { readonly hostaddr: string }[],
): Promise<string | null> {
  if (!servers.every(({ hostaddr }) => tlsOf?.(hostaddr) !== undefined)) return null;
  const [row] = await session.rows('SELECT @@GLOBAL.ssl_ca AS file');
  const file = row === undefined ? null : textOrNull(row, 'file');
  return file !== null && isAbsolute(file) ? file : null;
}
