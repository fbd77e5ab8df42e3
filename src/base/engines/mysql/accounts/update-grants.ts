import type { SqlSession } from '../../sql.ts';
import { isSuperReadOnly } from '../replication/read-only.ts';
import { readSemiSync } from '../replication/semi-sync.ts';
import { completeComputeGrants } from './compute-grants.ts';
import { hasWideMonitorGrants, narrowMonitorGrants } from './monitor-grants.ts';

/** Nobody can log in while a change of an account waits for its acknowledgements. */
async function commitsAtOnce(session: SqlSession): Promise<boolean> {
  if (await isSuperReadOnly(session)) return false;
  const { enabled, clients, waitForReplicaCount } = await readSemiSync(session);
  return !enabled || clients >= waitForReplicaCount;
}

/**
 * Narrows the rights of the account of consoles on a primary, and so on all its replicas.
 * @returns false if the server does not accept a change now
 */
export async function narrowWithReplicas(session: SqlSession, monitor: string): Promise<boolean> {
  if (!(await commitsAtOnce(session))) return false;
  await narrowMonitorGrants(session, monitor);
  return true;
}

/**
 * Gives the accounts that an earlier version has created on a primary their present rights. The session is of no other use afterwards.
 * @returns false if the server does not accept a change now
 */
export async function updateGrants(
  session: SqlSession,
  users: { readonly compute: string; readonly monitor: string },
): Promise<boolean> {
  const isWide = await hasWideMonitorGrants(session, users.monitor);
  const isNarrow = !isWide || (await narrowWithReplicas(session, users.monitor));
  return (await completeComputeGrants(session, users.compute)) && isNarrow;
}
