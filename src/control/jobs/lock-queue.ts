import type { JobId } from '../../base/core/ids.ts';
import { isBackupLock } from '../../base/core/backups/lock.ts';
import { isDeepStrictEqual } from 'node:util';

/** A lock that a job waits for, and the job that must release it first. */
export interface Waiting {
  readonly lock: string;
  readonly job: JobId;
}

/** Which jobs may start although they need the locks of a running job. */
export interface Sharing {
  readonly repairs: boolean;
  /** Switchovers, even if other repairs may not. */
  readonly switchovers?: boolean;
  /** Not the repairs of these shards, nor those that name no shard. */
  readonly exceptShards?: readonly number[];
  readonly backups: boolean;
}

export const noSharing: Sharing = { repairs: false, backups: false };

/** For work that survives a failover. */
export const onlySwitchovers: Sharing = { ...noSharing, switchovers: true };

/** What all these steps of a job allow. */
export function commonSharing(steps: readonly Sharing[]): Sharing {
  if (steps.length === 0) return noSharing;
  return {
    repairs: steps.every(({ repairs }) => repairs),
    switchovers: steps.every(({ repairs, switchovers = false }) => repairs || switchovers),
    exceptShards: steps.flatMap(({ exceptShards = [] }) => exceptShards),
    backups: steps.every(({ backups }) => backups),
  };
}

/** The jobs that run under the locks of another one. */
export interface Guests {
  readonly repairs: readonly JobId[];
  /** Those of the repairs that are switchovers. */
  readonly switchovers: readonly JobId[];
  /** Those that could not start with the present sharing. */
  readonly unwanted: readonly JobId[];
  /** How many repairs have ended so far. */
  readonly endedRepairs: number;
}

/** See `Mission.priority`. */
export type Priority = 'background' | 'urgent' | 'switch' | 'repair' | 'switchover';

interface Kind {
  readonly priority?: Priority | undefined;
  /** Whose nodes it changes. 0: no storage nodes. Absent: unknown. */
  readonly shard?: number | undefined;
}

interface Entry extends Kind {
  readonly locks: readonly string[];
  begun: boolean;
  sharing: Sharing;
  endedRepairs: number;
}

const changesNodes = ({ priority }: Kind): boolean => priority === 'repair' || priority === 'switchover';

const areDifferent = (one: Kind['shard'], other: Kind['shard']): boolean =>
  one !== undefined && other !== undefined && one !== other;

/** Repairs of different shards never wait for each other. */
const areApart = (one: Kind, other: Kind): boolean =>
  changesNodes(one) && changesNodes(other) && areDifferent(one.shard, other.shard);

/** Of two running jobs with a common lock, only the host waits for the other one. */
const isGuest = (host: Kind, other: Kind): boolean =>
  !changesNodes(host) ||
  (host.priority === 'repair' && other.priority === 'switchover' && !areApart(host, other));

function admits(host: Entry, guest: Entry): boolean {
  const { repairs, switchovers = false, exceptShards = [], backups } = host.sharing;
  if (!changesNodes(guest)) return backups && guest.locks.every(isBackupLock);
  const isAllowed = repairs || (switchovers && guest.priority === 'switchover');
  return isAllowed && exceptShards.every((shard) => areDifferent(guest.shard, shard));
}

/**
 * Decides which unfinished jobs may start. A job may start if no other unfinished job with a common lock has
 * started or has a smaller id. A job takes all its locks together before it starts, so there are no
 * deadlocks, and no job waits for ever. This is the in-memory copy of `kluster_job_locks`.
 *
 * Only repairs, switches and backups pass waiting jobs. A running job can share its locks.
 */
export class LockQueue {
  readonly #entries = new Map<JobId, Entry>();
  readonly #jobsByLock = new Map<string, Set<JobId>>();

  add(job: JobId, locks: readonly string[], begun: boolean, kind: Kind = {}): void {
    if (this.#entries.has(job)) throw new Error(`job ${String(job)} is in the lock queue already`);
    this.#entries.set(job, { ...kind, locks, begun, sharing: noSharing, endedRepairs: 0 });
    for (const lock of locks) {
      const jobs = this.#jobsByLock.get(lock);
      if (jobs === undefined) this.#jobsByLock.set(lock, new Set([job]));
      else jobs.add(job);
    }
  }

  /** @returns the waiting jobs that may start because of it: backups can now pass the jobs that it has passed */
  begin(job: JobId): readonly JobId[] {
    this.#entry(job).begun = true;
    const passed = this.neighbours(job, { begun: false }).filter((other) => other < job);
    const locks = new Set(passed.flatMap((other) => this.#entry(other).locks.filter(isBackupLock)));
    return [...locks]
      .flatMap((lock) => [...(this.#jobsByLock.get(lock) ?? [])])
      .filter((other) => !this.#entry(other).begun && this.#entry(other).locks.every(isBackupLock));
  }

  /** @returns whether this is a change */
  share(job: JobId, sharing: Sharing): boolean {
    const entry = this.#entries.get(job);
    if (entry === undefined || isDeepStrictEqual(entry.sharing, sharing)) return false;
    entry.sharing = sharing;
    return true;
  }

  guests(job: JobId): Guests {
    const running = this.neighbours(job, { begun: true }).filter((other) =>
      isGuest(this.#entry(job), this.#entry(other)),
    );
    return {
      repairs: running.filter((other) => changesNodes(this.#entry(other))),
      switchovers: running.filter((other) => this.#entry(other).priority === 'switchover'),
      unwanted: running.filter((other) => !admits(this.#entry(job), this.#entry(other))),
      endedRepairs: this.#entries.get(job)?.endedRepairs ?? 0,
    };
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
    const entry = this.#entries.get(job);
    if (entry?.begun === true && changesNodes(entry))
      for (const host of this.neighbours(job, { begun: true }))
        if (isGuest(this.#entry(host), entry)) this.#entry(host).endedRepairs += 1;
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
    const own = this.#entry(job);
    const others = [...(this.#jobsByLock.get(lock) ?? [])].filter(
      (other) => other !== job && !areApart(own, this.#entry(other)),
    );
    return (
      others.find((other) => this.#entry(other).begun && !admits(this.#entry(other), own)) ??
      others
        .filter((other) => other < job && !this.#entry(other).begun)
        .sort((one, other) => one - other)
        .find((older) => !this.#passes(own, older))
    );
  }

  #passes(own: Entry, job: JobId): boolean {
    const older = this.#entry(job);
    // The older repair may wait for a copy that takes hours. If it can start, it goes first.
    if (own.priority === 'switchover' && older.priority === 'repair') return this.waitingFor(job).length > 0;
    if (changesNodes(own)) return !changesNodes(older);
    if (own.priority === 'switch') return older.priority !== 'switch';
    // Not a job that waits only for backups: it might never start.
    return (
      own.locks.every(isBackupLock) &&
      older.locks.some((lock) => !isBackupLock(lock) && this.#firstBefore(job, lock) !== undefined)
    );
  }

  #entry(job: JobId): Entry {
    const entry = this.#entries.get(job);
    if (entry === undefined) throw new Error(`job ${String(job)} is not in the lock queue`);
    return entry;
  }
}
