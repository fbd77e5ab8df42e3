import { anyHost, createAccount } from '../../../../base/engines/mysql/accounts/accounts.ts';
import { quoteAccount, quoteOption } from '../../../../base/engines/mysql/session/quote.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { pairUser, type PairLogin } from '../../../../base/core/pairs/pair-account.ts';

const account = quoteAccount(pairUser, anyHost);

/** On the primary of a shard. The statements are logged, so that the replicas get the account. Can be repeated. */
export async function keepPairAccount(session: SqlSession, { password }: PairLogin): Promise<void> {
  await session.query(`${createAccount(account, password)} REQUIRE SSL`);
  // An earlier pair may have left it.
  await session.query(`ALTER USER ${account} IDENTIFIED BY ${quoteOption(password)}`);
  await session.query(
    `GRANT REPLICATION SLAVE, REPLICATION CLIENT, BACKUP_ADMIN, XA_RECOVER_ADMIN ON *.* TO ${account}`,
  );
}

/** On the primary of a shard. Can be repeated. */
export async function removePairAccount(session: SqlSession): Promise<void> {
  const found = await session.rows('SELECT user FROM mysql.user WHERE user = ? AND host = ?', [
    pairUser,
    anyHost,
  ]);
  if (found.length > 0) await session.query(`DROP USER IF EXISTS ${account}`);
}
