/**
 * A read-only server still accepts XA COMMIT and XA ROLLBACK. If it is then replaced as the primary, it has a transaction
 * that its shard lacks. So a branch is ended only after a check that the server is writable, and a lock keeps a
 * switchover from closing the server between the check and the end.
 */
import { randomUUID } from 'node:crypto';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import type { SqlSession } from '../../sql.ts';
import { disconnectHolder, getsLock, releaseLock } from '../session/named-lock.ts';
import { isSuperReadOnly } from './read-only.ts';
import { endBranch } from './xa.ts';

/** Not guessable, because every account may take named locks. Only the leading manager ends branches and moves primaries. */
const lockName = `kluster_branch_end_${randomUUID()}`;
/** Longer than the closing of a server takes, and shorter than the deadlines of statements. */
const waitSeconds = 3;

/**
 * Runs `work` while no other session ends a branch with `endBranchIfWritable`. After an error the lock lasts until the
 * session ends.
 * @throws KlusterError engine_sql if another session does not release the lock
 */
export async function withBranchLock<T>(session: SqlSession, work: () => Promise<T>): Promise<T> {
  if (!(await getsLock(session, lockName, waitSeconds))) {
    // After a network fault, the server may keep an abandoned session and its lock for hours.
    await disconnectHolder(session, lockName);
    if (!(await getsLock(session, lockName, waitSeconds)))
      throw new KlusterError(
        'engine_sql',
        'the end of a prepared transaction hangs on the primary: check that its replicas acknowledge commits',
      );
  }
  const result = await work();
  await releaseLock(session, lockName);
  return result;
}

/** See `endBranch`. Returns false, and leaves the branch prepared, if the server is read-only. */
export function endBranchIfWritable(
  session: SqlSession,
  name: string,
  decision: 'commit' | 'abort',
): Promise<boolean> {
  return withBranchLock(session, async () => {
    if (await isSuperReadOnly(session)) return false;
    await endBranch(session, name, decision);
    return true;
  });
}
