import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { numberOf, type SqlAddress, type SqlSession } from '../../sql.ts';
import { closeMysql, MysqlSession, openMysql, type MysqlLink } from './connection.ts';
import { getsLock } from './named-lock.ts';

/** The highest value of `max_allowed_packet`. */
const largest = 1024 * 1024 * 1024;
const lockSeconds = 8;

/**
 * Like `withMysql`, for statements that are longer than applications may send. A row can be longer than any statement that
 * has written it, and a BINLOG statement has the row before and after a change, in base64.
 */
export async function withLargePackets<T>(
  address: SqlAddress,
  signal: AbortSignal,
  run: (session: SqlSession) => Promise<T>,
): Promise<T> {
  const link = await openWithLargePackets(address, signal);
  try {
    return await run(new MysqlSession(address, signal, link));
  } finally {
    closeMysql(link);
  }
}

/** The connection of `withLargePackets`. The caller must close it. */
export async function openWithLargePackets(address: SqlAddress, signal: AbortSignal): Promise<MysqlLink> {
  const links: MysqlLink[] = [];
  const guard = await openMysql(address, signal);
  try {
    // Otherwise two copies could each take the raised limit of the other for the server's own.
    if (!(await getsLock(new MysqlSession(address, signal, guard), 'kluster_large_packets', lockSeconds)))
      throw new KlusterError('step_deadline', 'another copy has been connecting to the server for too long');
    // An abort must not leave the limit raised.
    return await withRaisedLimit(new MysqlSession(address, new AbortController().signal, guard), async () => {
      const opened = await openMysql(address, signal);
      links.push(opened);
      return opened;
    });
  } catch (error) {
    for (const link of links) closeMysql(link);
    throw error;
  } finally {
    closeMysql(guard);
  }
}

/** A session cannot set its own limit: it keeps the one that the server had when it connected. */
async function withRaisedLimit<T>(guard: SqlSession, connect: () => Promise<T>): Promise<T> {
  const [row] = await guard.query('SELECT @@GLOBAL.max_allowed_packet AS bytes');
  const former = row === undefined ? largest : numberOf(row, 'bytes');
  await guard.query(`SET GLOBAL max_allowed_packet = ${String(largest)}`);
  try {
    return await connect();
  } finally {
    await guard.query(`SET GLOBAL max_allowed_packet = ${String(former)}`);
  }
}
