/** Each session of a follower has a named lock, by which its successor can end it. A lost machine closes no connection. */
import { createHash } from 'node:crypto';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { disconnectHolder, getsLock, releaseLock } from '../session/named-lock.ts';
import type { SqlSession } from '../../sql.ts';

export const rowsLock = 'kluster_follower_rows';
export const definitionLock = 'kluster_follower_definition';

/** At the metadata server. Names of locks have at most 64 characters. */
export const decisionLock = (commitLog: string): string =>
  `kluster_follower_${createHash('sha256').update(commitLog).digest('hex').slice(0, 32)}`;

/** A session that was ended keeps its lock while it rolls back. Shorter than the deadline of a statement. */
const waitSeconds = 8;

/** @throws KlusterError engine_sql */
export async function takeLock(session: SqlSession, name: string): Promise<void> {
  if (!(await getsLock(session, name, waitSeconds)))
    throw new KlusterError('engine_sql', 'a session of an earlier follower is still rolling back');
}

/** @throws KlusterError engine_sql */
export async function takeOverLock(session: SqlSession, name: string): Promise<void> {
  await disconnectHolder(session, name);
  await takeLock(session, name);
}

/**
 * Returns when the sessions of followers on a shard have ended.
 * @throws KlusterError engine_sql
 */
export async function endFollowerSessions(session: SqlSession): Promise<void> {
  for (const name of [rowsLock, definitionLock]) {
    await takeOverLock(session, name);
    await releaseLock(session, name);
  }
}

/** Such a follower ends its prepared branches itself, however long another shard needs to prepare a large one. */
export async function hasFollower(session: SqlSession): Promise<boolean> {
  return (await session.rows('SELECT 1 FROM DUAL WHERE IS_USED_LOCK(?) IS NOT NULL', [rowsLock])).length > 0;
}
