import type { Connection } from 'mysql2/promise';
import { whenAborted } from '../../../core/timing.ts';
import { logIn } from './log-in.ts';

interface LocalLogin {
  readonly socket: string;
  readonly user: string;
  readonly password: string;
  readonly connectMs: number;
}

/** Runs `work` in a session over the local socket. Aborting closes the connection. */
export async function withLocalSession<Result>(
  login: LocalLogin,
  signal: AbortSignal,
  work: (session: Connection) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted();
  const session = await logIn({
    socketPath: login.socket,
    user: login.user,
    password: login.password,
    connectTimeout: login.connectMs,
  });
  const cut = (): void => {
    session.destroy();
  };
  // mysql2 reports a broken connection twice: to the running statement, which is enough, and as an event.
  session.on('error', cut);
  const stopListening = whenAborted(signal, cut);
  try {
    return await work(session);
  } finally {
    stopListening();
    session.destroy();
  }
}

/** Error numbers of the server (MySQL manual, "Server Error Message Reference"). */
const accessDenied = 1045;
const pluginNotLoaded = 1524;
export const accountLocked = 3118;

/**
 * Whether the server knows no such user and password. To hide that a user does not exist, it pretends an account with a
 * random method of authentication. In MySQL 8.4 this may be mysql_native_password, which is not loaded.
 */
export const isLoginDenied = (number: unknown): boolean =>
  number === accessDenied || number === pluginNotLoaded;

export function serverErrorNumber(error: unknown): number | null {
  return error instanceof Error && 'errno' in error && typeof error.errno === 'number' ? error.errno : null;
}
