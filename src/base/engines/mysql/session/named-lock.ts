/** Locks that a session takes by name (MySQL manual, "Locking Functions"). They end with the session. */
import { textOrNull, type SqlSession } from '../../sql.ts';
import { disconnect } from './clients.ts';

/** Returns false if another session still has the lock after `waitSeconds`. */
export async function getsLock(session: SqlSession, name: string, waitSeconds: number): Promise<boolean> {
  const [row] = await session.rows('SELECT GET_LOCK(?, ?) AS value', [name, waitSeconds]);
  return row !== undefined && textOrNull(row, 'value') === '1';
}

export async function releaseLock(session: SqlSession, name: string): Promise<void> {
  await session.rows('SELECT RELEASE_LOCK(?) AS value', [name]);
}

/** The id of the session that has the lock, or null. */
export async function holderOf(session: SqlSession, name: string): Promise<number | null> {
  const [row] = await session.rows('SELECT IS_USED_LOCK(?) AS id', [name]);
  const id = row === undefined ? null : textOrNull(row, 'id');
  return id === null ? null : Number(id);
}

/** Disconnects the session that has the lock, if there is one. */
export async function disconnectHolder(session: SqlSession, name: string): Promise<void> {
  const id = await holderOf(session, name);
  if (id !== null) await disconnect(session, id);
}
