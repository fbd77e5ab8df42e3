import { EngineSqlError } from '../sql-error.ts';
import type { SqlAddress, SqlSession } from '../sql.ts';
import { anyHost } from './accounts/accounts.ts';
import { withMysql } from './session/connection.ts';
import { quoteAccount, quoteOption } from './session/quote.ts';
import { isLoginDenied } from './session/session.ts';

interface Login {
  readonly user: string;
  readonly password: string;
}

/**
 * Adds a password. The present one stays valid, so clients can change to the new one at different times (MySQL manual,
 * "Dual Password Support"). A second call with the same password would end the present one. Replicas get the change too.
 */
export async function addPassword(session: SqlSession, { user, password }: Login): Promise<void> {
  await session.query(
    `ALTER USER ${quoteAccount(user, anyHost)} IDENTIFIED BY ${quoteOption(password)} RETAIN CURRENT PASSWORD`,
  );
}

/** Ends the older one of two passwords. Has no effect if there is only one. */
export async function endOldPassword(session: SqlSession, { user }: Pick<Login, 'user'>): Promise<void> {
  await session.query(`ALTER USER ${quoteAccount(user, anyHost)} DISCARD OLD PASSWORD`);
}

/** Makes this the only password of the account. */
export async function setOnlyPassword(session: SqlSession, login: Login): Promise<void> {
  await session.query(
    `ALTER USER ${quoteAccount(login.user, anyHost)} IDENTIFIED BY ${quoteOption(login.password)}`,
  );
  await endOldPassword(session, login);
}

/** Whether the server accepts this password. Other errors are thrown. */
export async function acceptsPassword(address: SqlAddress, signal: AbortSignal): Promise<boolean> {
  try {
    await withMysql(address, signal, (session) => session.query('DO 0'));
    return true;
  } catch (error) {
    if (error instanceof EngineSqlError && isLoginDenied(error.errno)) return false;
    throw error;
  }
}
