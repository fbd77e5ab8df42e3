import type { JobId } from '../../base/core/ids.ts';
import { isBackupLock } from '../../base/core/backups/lock.ts';

/** A lock that a job waits for, and the job that must release it first. */
export interface Waiting {
  readonly lock: string;
  readonly job: JobId;
}

interface Entry {
  readonly locks: readonly string[];
  readonly isRepair: boolean;
  begun: boolean;
  /** Whether it only waits now, and lets repairs use its locks. */
  allowsRepairs: boolean;
}

/**
 * Decides which unfinished jobs may start. A job may start if no other unfinished job with a common lock has
 * started or has a smaller id. A job takes all its locks together before it starts, so there are no
 * deadlocks, and no job waits for ever. This is the in-memory copy of `kluster_job_locks`.
 *
 * Two exceptions. While a job waits for the lock of a backup, later jobs may take its other locks first. Otherwise they
 * would all wait for the backup. And while a job allows repairs, these and backups may start, also before the jobs that
 * wait for it.
 */
export class LockQueue {
  readonly #entries = new Map<JobId, Entry>();
  readonly #jobsByLock = new Map<string, Set<JobId>>();

  add(job: JobId, locks: readonly string[], begun: boolean, isRepair = false): void {
    if (this.#entries.has(job)) throw new Error(`job ${String(job)} is in the lock queue already`);
    this.#entries.set(job, { locks, isRepair, begun, allowsRepairs: false });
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

  /** @returns whether this is a change */
  allowRepairs(job: JobId, isAllowed: boolean): boolean {
    const entry = this.#entries.get(job);
    if (entry === undefined || entry.allowsRepairs === isAllowed) return false;
    entry.allowsRepairs = isAllowed;
    return true;
  }

  /** The other jobs with a common lock that have started, or those that have not; smallest id first. */
  neighbours(job: JobId, { begun }: Pick<Entry, 'begun'>): readonly JobId[] {
    const { locks = [] } = this.#entries.get(job) ?? {};
    const others = new Set(locks.flatMap((lock) => [...(this.#jobsByLock.get(lock) ?? [])]));
    return [...others]
      .filter((other) => other !== job && this.#entries.get(other)?.begun === begun)
      .sort((one, other) => one - other);
  }

  /**
   * Removes an ended job.
   * @returns the waiting jobs that shared a lock with it, smallest id first
   */
  remove(job: JobId): readonly JobId[] {
    const neighbours = this.neighbours(job, { begun: false });
    for (const lock of this.#entries.get(job)?.locks ?? []) {
      const jobs = this.#jobsByLock.get(lock);
      jobs?.delete(job);
      if (jobs?.size === 0) this.#jobsByLock.delete(lock);
    }
    this.#entries.delete(job);
    return neighbours;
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
    const all = [...(this.#jobsByLock.get(lock) ?? [])];
    const mayPass = (one: JobId): boolean => this.#mayPass(one);
    const allows = (one: JobId): boolean => this.#entries.get(one)?.allowsRepairs === true;
    for (const other of mayPass(job) && all.some(allows) ? all.filter(mayPass) : all) {
      if (other === job) continue;
      if (this.#entries.get(other)?.begun === true) return other;
      if (other > job || (first !== undefined && other > first)) continue;
      if (isBackupLock(lock) || !this.#waitsForBackup(other)) first = other;
    }
    return first;
  }

  /** Whether the job may start while another one allows repairs. */
  #mayPass(job: JobId): boolean {
    const entry = this.#entries.get(job);
    return entry !== undefined && (entry.isRepair || entry.locks.every(isBackupLock));
  }

  #waitsForBackup(job: JobId): boolean {
    const { locks = [] } = this.#entries.get(job) ?? {};
    return locks.some((lock) => isBackupLock(lock) && this.#firstBefore(job, lock) !== undefined);
  }
}
