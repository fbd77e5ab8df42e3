import { withBranchLock } from '../../../base/engines/mysql/replication/branch-lock.ts';
import { rowsLock } from '../../../base/engines/mysql/replication/follower-locks.ts';
import { closeForWrites, type ClosingSessions } from '../../../base/engines/mysql/replication/read-only.ts';
import { endClients } from '../../../base/engines/mysql/session/clients.ts';
import { holderOf } from '../../../base/engines/mysql/session/named-lock.ts';
import type { PhaseClock } from './phase-clock.ts';

/** Writes are paused meanwhile. A session that needs longer cleans up after a query, because all writes have ended. */
const endingMs = 1000;

interface Closing extends ClosingSessions {
  readonly serviceUsers: readonly string[];
  /** It is started when writes begin to wait. */
  readonly clock: PhaseClock;
}

/**
 * Closes the primary of a switchover, so that its transactions are final. A read-only server still commits XA branches that have
 * begun before, so the sessions of clients and of a standby's follower must have ended. Those of the manager stay connected, and
 * obey a lock instead.
 */
export async function closeOldPrimary(
  { closing, control, serviceUsers: spare, clock }: Closing,
  signal: AbortSignal,
): Promise<void> {
  await withBranchLock(closing, () => {
    clock.start();
    return closeForWrites({ closing, control }, spare);
  });
  const follower = await holderOf(control, rowsLock);
  await endClients(
    control,
    { spare, further: follower === null ? [] : [follower], waitMs: endingMs },
    signal,
  );
}
