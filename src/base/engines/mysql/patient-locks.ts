import { retry } from '../../core/retry.ts';
import type { Doubling } from '../../core/timing.ts';
import { withReadLocks } from './table-digest.ts';
import type { TableName } from './user-tables.ts';
import { EngineSqlError } from '../sql-error.ts';
import type { SqlSession } from '../sql.ts';

/** ER_LOCK_WAIT_TIMEOUT: a transaction has changed the tables, and goes on. */
const lockWaitTimeout = 1205;
/** In seconds; short, because other transactions wait behind this one. */
const patienceSeconds = 2;
/** About an hour altogether. */
const attempts = 65;
const pauses: Doubling = { firstDelayMs: 1000, maximumDelayMs: 60_000 };

interface Waiting {
  readonly signal: AbortSignal;
  /** Called when transactions delay the lock. */
  readonly onDelay: () => void;
}

/**
 * Runs `work` while writes to the tables are blocked. If transactions delay it, only the lock is tried again, because the
 * work before it may have taken hours.
 */
export async function withPatientLocks<T>(
  session: SqlSession,
  tables: readonly TableName[],
  { signal, onDelay }: Waiting,
  work: () => Promise<T>,
): Promise<T> {
  const when = (error: unknown): boolean =>
    error instanceof EngineSqlError && error.errno === lockWaitTimeout;
  return retry({ ...pauses, attempts, signal, when, beforeWait: onDelay }, () =>
    withReadLocks(session, tables, work, patienceSeconds),
  );
}
