import type { SqlSession, OnServer } from '../../sql.ts';
import { MysqlSession, valueOptions } from './connection.ts';
import { logIn } from './log-in.ts';

export interface SocketLogin {
  readonly socket: string;
  readonly user: string;
  readonly password: string;
}

const connectMs = 30_000;

/** Like `withMysql`, over the socket of a server on this machine. */
export async function withLocalMysql<T>(
  { socket: socketPath, user, password }: SocketLogin,
  signal: AbortSignal,
  run: (session: SqlSession) => Promise<T>,
): Promise<T> {
  signal.throwIfAborted();
  const connection = await logIn({
    socketPath,
    user,
    password,
    connectTimeout: connectMs,
    ...valueOptions,
  });
  let isOpen = true;
  const cut = (): void => {
    isOpen = false;
    connection.destroy();
  };
  connection.on('error', cut);
  const address = { hostaddr: socketPath, port: 0, user, password };
  const beside: OnServer = (watching, work) =>
    withLocalMysql({ socket: socketPath, user, password }, watching, work);
  try {
    return await run(new MysqlSession(address, signal, { connection, cut, isOpen: () => isOpen }, beside));
  } finally {
    cut();
  }
}
