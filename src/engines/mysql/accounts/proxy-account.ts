import { textOf, type SqlSession } from '../../sql.ts';
import { accountStatements, anyHost } from './accounts.ts';
import { mysqlDialect } from '../dialect.ts';
import { proxySchema } from '../proxy-directory.ts';

/** The account with which proxies read the directory of a shard. Writes only when it is missing or has no rights. */
export async function keepProxyAccount(
  session: SqlSession,
  login: { readonly user: string; readonly password: string },
): Promise<void> {
  const granted = await session.rows(
    "SELECT user FROM mysql.db WHERE user = ? AND host = ? AND db = ? AND Select_priv = 'Y'",
    [login.user, anyHost, proxySchema],
  );
  if (granted.length > 0) return;
  const [row] = await session.rows('SELECT VERSION() AS version');
  const dialect = mysqlDialect(row === undefined ? '' : textOf(row, 'version'));
  for (const statement of accountStatements({ purpose: 'proxy', ...login }, dialect)) {
    await session.query(statement);
  }
}
