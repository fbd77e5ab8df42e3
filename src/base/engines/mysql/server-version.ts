import { textOf, type SqlSession } from '../sql.ts';

/** Without the suffix of a distribution, so that it equals the version of its installation: `9.7.4` for `9.7.4-2`. */
export const serverVersionQuery = "SELECT SUBSTRING_INDEX(VERSION(), '-', 1) AS version";

export async function serverVersion(session: SqlSession): Promise<string> {
  const [row] = await session.rows(serverVersionQuery);
  if (row === undefined) throw new TypeError('the server has no version');
  return textOf(row, 'version');
}
