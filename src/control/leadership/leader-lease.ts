import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import { pause, within } from '../../base/core/timing.ts';
import type { Change, Condition, Entry, EtcdClient } from './etcd-client.ts';

/** The shortest lease with the timeouts of etcd here. It ends the leadership if no other manager does this before. */
export const leaseSeconds = 2;
/** For an overloaded manager: each new term repeats the present steps of all jobs, which adds to the load. */
export const longLeaseSeconds = 10;
/** In ms; an overload is over when no heartbeat has been late for this time. */
export const overloadMs = 300_000;
/**
 * In ms; without a heartbeat for this time, the other managers revoke the lease of the leader. They do not wait for etcd,
 * which looks for expired leases only twice a second.
 */
export const silenceMs = 1750;
const beatMs = 300;
/** In ms; most members of etcd write a heartbeat to their disks, and a slow disk may need longer than `beatMs`. */
const writeMs = 1000;
const retryMs = 50;
/** In ms; only for differences in the speed of clocks, because the leader counts from the request for its heartbeat. */
const marginMs = 250;

/** Keys of the shared data in etcd. */
export const keys = {
  leader: 'leader',
  /** The leader writes it again and again; its value is the lease that the others may revoke when these writes stop. */
  beat: 'beat',
  epoch: 'epoch',
  next: 'next',
  metadata: 'metadata',
  'server-authority': 'server-authority',
  'machine-secret': 'machine-secret',
} as const;

/** The leader before this one, if its entry has disappeared without a hand-over. */
export interface FormerLeader {
  readonly hostaddr: string;
  /** On the clock of `performance.now()`; it has not renewed its lease since then. */
  readonly silentSince: number;
}

interface LeaderLeaseOptions {
  readonly etcd: Pick<EtcdClient, 'change' | 'entries' | 'renewLease' | 'revokeLease'>;
  readonly lease: string;
  /** The entry that names the leader. */
  readonly entry: Entry;
  readonly epoch: number;
  /** On the clock of `performance.now()`. */
  readonly validUntil: number;
  /** Whether it lasts for `longLeaseSeconds`, also without heartbeats, until the overload is over. */
  readonly isLong?: boolean;
  readonly formerLeader?: FormerLeader | undefined;
}

/**
 * The permission to lead, based on a lease of etcd. It ends earlier than the lease, by the monotonic clock of
 * this machine, so two managers never have it at the same time.
 */
export class LeaderLease {
  readonly #options: LeaderLeaseOptions;
  readonly #lost = new AbortController();
  readonly #resigned = new AbortController();
  readonly #renewing: Promise<void>;
  #epoch: number;
  #validUntil: number;
  #expiry: NodeJS.Timeout | undefined;
  #isLong: boolean;
  #renewedAt = performance.now();
  /** When a short lease would last have ended. */
  #lateAt = performance.now();
  #expiredAt: number | undefined;

  constructor(options: LeaderLeaseOptions) {
    this.#options = options;
    this.#epoch = options.epoch;
    this.#validUntil = options.validUntil;
    this.#isLong = options.isLong ?? false;
    this.#expireInTime();
    this.#renewing = this.#renew();
  }

  /** Higher than the epochs of all earlier leases. */
  get epoch(): number {
    return this.#epoch;
  }

  get formerLeader(): FormerLeader | undefined {
    return this.#options.formerLeader;
  }

  /** On the clock of `performance.now()`; undefined if it lasts, or has ended for another reason. */
  get expiredAt(): number | undefined {
    return this.#expiredAt;
  }

  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  isStillOverloaded(): boolean {
    return this.#isLong && performance.now() - this.#lateAt < overloadMs;
  }

  /** Also detects an expired lease itself, because the timers of a suspended process run too late. */
  isValid(): boolean {
    if (performance.now() >= this.#validUntil) this.#lose('its lease was not renewed in time');
    return !this.#lost.signal.aborted;
  }

  /** Raises the epoch if the metadata database has a higher one, e.g. after etcd was bootstrapped again. */
  async raise(epoch: number): Promise<void> {
    if (epoch <= this.#epoch) return;
    // Only the leader changes the epoch, so there is no condition.
    await this.change([], [{ key: keys.epoch, value: String(epoch) }]);
    this.#epoch = epoch;
  }

  /**
   * Changes data that only the leader may change. Returns false and changes nothing if a condition is not
   * met.
   * @throws KlusterError stale_epoch when another manager leads, managers_unavailable
   */
  async change(conditions: readonly Condition[], changes: readonly Change[]): Promise<boolean> {
    const { etcd, entry } = this.#options;
    if (await etcd.change([{ key: keys.leader, entry }, ...conditions], changes)) return true;
    const leader = (await etcd.entries({ local: false })).get(keys.leader);
    if (leader?.revision === entry.revision) return false;
    this.#lose('another manager has become the leader');
    throw new KlusterError('stale_epoch', 'a change was refused: this manager does not lead any more');
  }

  /** Ends the permission to lead at once; the lease is kept until `resign`. */
  giveUp(reason: string): void {
    this.#lose(reason);
  }

  /** Revokes the lease, so that another manager can lead at once. */
  async resign(): Promise<void> {
    this.#lose('it was released');
    this.#resigned.abort();
    await this.#renewing;
    // If this fails, the lease expires by itself.
    await this.#options.etcd.revokeLease(this.#options.lease).catch(() => undefined);
  }

  #lose(reason: string): void {
    clearTimeout(this.#expiry);
    if (this.#lost.signal.aborted) return;
    if (performance.now() >= this.#validUntil) this.#expiredAt = this.#validUntil;
    this.#lost.abort(new KlusterError('not_leader', `this manager does not lead any more: ${reason}`));
  }

  #expireInTime(): void {
    clearTimeout(this.#expiry);
    this.#expiry = setTimeout(() => this.isValid(), Math.max(0, this.#validUntil - performance.now()) + 1);
  }

  async #renew(): Promise<void> {
    const { signal } = this.#resigned;
    while (!signal.aborted && this.isValid()) {
      // The next heartbeat does not wait for a slow one.
      const isRenewed = await within(beatMs, this.#beat());
      if (isRenewed !== 'late') await pause(isRenewed ? beatMs : retryMs, signal);
    }
  }

  /** One renewal with a heartbeat. Returns whether it has succeeded; the next one may succeed. */
  async #beat(): Promise<boolean> {
    const { etcd, lease, entry } = this.#options;
    const askedAt = performance.now();
    try {
      const milliseconds = await etcd.renewLease(lease);
      const beat = { key: keys.beat, value: this.#isLong ? 'long' : lease, lease };
      if (milliseconds === 0) this.#lose('its lease has ended');
      else if (await etcd.change([{ key: keys.leader, entry }], [beat], writeMs))
        this.#extend(askedAt, milliseconds);
      else this.#lose('another manager has revoked its lease');
      return true;
    } catch (error) {
      if (!(error instanceof KlusterError)) this.#lose(errorText(error));
      return false;
    }
  }

  /**
   * Never after the end of the permission. Another manager decides to revoke the lease when it has seen no heartbeat for
   * `silenceMs`, and all permissions from earlier heartbeats have ended by then. But a heartbeat can still be written between
   * this decision and the revocation. Its answer comes after the end, and must not count.
   */
  #extend(askedAt: number, milliseconds: number): void {
    if (!this.isValid()) return;
    const now = performance.now();
    if (now >= validUntil(this.#renewedAt, milliseconds, false)) this.#lateAt = now;
    // Answers may arrive in another order.
    this.#renewedAt = Math.max(this.#renewedAt, askedAt);
    // The permission shrinks before a heartbeat lets the others revoke it. It never grows again: they may have decided already.
    this.#isLong = this.isStillOverloaded();
    this.#validUntil = validUntil(this.#renewedAt, milliseconds, this.#isLong);
    this.#expireInTime();
  }
}

/** How long a manager may lead after it has asked for a lease, or for its renewal with a heartbeat. */
export function validUntil(askedAt: number, milliseconds: number, isLong: boolean): number {
  return askedAt + (isLong ? milliseconds : Math.min(milliseconds, silenceMs)) - marginMs;
}
