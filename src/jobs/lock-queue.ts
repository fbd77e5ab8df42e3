import type { JobId } from '../core/ids.ts';
import { isBackupLock } from '../core/backup/lock.ts';

/** A lock that a job waits for, and the job that must release it first. */
export interface Waiting {
  readonly lock: string;
  readonly job: JobId;
}

interface Entry {
  readonly locks: readonly string[];
  begun: boolean;
}

/**
 * Decides which unfinished jobs may start. A job may start if no other unfinished job with a common lock has
 * started or has a smaller id. A job takes all its locks together before it starts, so there are no
 * deadlocks, and no job waits for ever. This is the in-memory copy of `kluster_job_locks`.
 *
 * One exception: while a job waits for the lock of a backup, later jobs may take its other locks first. Otherwise they
 * would all wait for the backup.
 */
export class LockQueue {
  readonly #entries = new Map<JobId, Entry>();
  readonly #jobsByLock = new Map<string, Set<JobId>>();

  add(job: JobId, locks: readonly string[], begun: boolean): void {
    if (this.#entries.has(job)) throw new Error(`job ${String(job)} is in the lock queue already`);
    this.#entries.set(job, { locks, begun });
    for (const lock of locks) {
      const jobs = this.#jobsByLock.get(lock);
      if (jobs === undefined) this.#jobsByLock.set(lock, new Set([job]));
      else jobs.add(job);
    }
  }

  begin(job: JobId): void {
    const entry = this.#entries.get(job);
    if (entry === undefined) throw new Error(`job ${String(job)} is not in the lock queue`);
    entry.begun = true;
  }

  /**
   * Removes an ended job.
   * @returns the waiting jobs that shared a lock with it, smallest id first
   */
  remove(job: JobId): readonly JobId[] {
    const entry = this.#entries.get(job);
    if (entry === undefined) return [];
    this.#entries.delete(job);
    const neighbours = new Set<JobId>();
    for (const lock of entry.locks) {
      const jobs = this.#jobsByLock.get(lock);
      jobs?.delete(job);
      if (jobs?.size === 0) this.#jobsByLock.delete(lock);
      for (const other of jobs ?? []) {
        if (this.#entries.get(other)?.begun === false) neighbours.add(other);
      }
    }
    return [...neighbours].sort((one, other) => one - other);
  }

  /**
   * The locks that the job cannot get yet, each with its holder or the first job in its queue. Empty if the
   * job may start.
   */
  waitingFor(job: JobId): readonly Waiting[] {
    const entry = this.#entries.get(job);
    if (entry === undefined || entry.begun) return [];
    return entry.locks.flatMap((lock) => {
      const first = this.#firstBefore(job, lock);
      return first === undefined ? [] : [{ lock, job: first }];
    });
  }

  #firstBefore(job: JobId, lock: string): JobId | undefined {
    let first: JobId | undefined;
    for (const other of this.#jobsByLock.get(lock) ?? []) {
      if (other === job) continue;
      if (this.#entries.get(other)?.begun === true) return other;
      if (other > job || (first !== undefined && other > first)) continue;
      if (isBackupLock(lock) || !this.#waitsForBackup(other)) first = other;
    }
    return first;
  }

  #waitsForBackup(job: JobId): boolean {
    const { locks = [] } = this.#entries.get(job) ?? {};
    return locks.some((lock) => isBackupLock(lock) && this.#firstBefore(job, lock) !== undefined);
  }
}
