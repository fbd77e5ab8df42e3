import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { withBranchLock } from '../../../base/engines/mysql/replication/branch-lock.ts';
import { rowsLock } from '../../../base/engines/mysql/replication/follower-locks.ts';
import { closeForWrites, type ClosingSessions } from '../../../base/engines/mysql/replication/read-only.ts';
import { endClients } from '../../../base/engines/mysql/session/clients.ts';
import { holderOf } from '../../../base/engines/mysql/session/named-lock.ts';
import type { PhaseClock } from './phase-clock.ts';

/** Writes are paused meanwhile. Only an XA statement can still write after this time; others clean up after a query. */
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
 * @throws KlusterError switchover_refused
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
  const further = follower === null ? [] : [follower];
  const running = await endClients(control, { spare, further, waitMs: endingMs }, signal);
  if (running.some((statement) => /^\s*XA\s/iu.test(statement)))
    throw new KlusterError(
      'switchover_refused',
      `the old primary is still writing an XA transaction ${String(endingMs)} ms after writes were stopped`,
      { code: 70_020 },
    );
}
