import type { Logger } from 'pino';
import Type from 'typebox';
import Value from 'typebox/value';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import { pause } from '../../base/core/timing.ts';
import { EtcdRefusal, unlessUnreachable, type Entry, type EtcdClient } from './etcd-client.ts';
import {
  longLeaseSeconds,
  overloadMs,
  keys,
  leaseSeconds,
  LeaderLease,
  silenceMs,
  validUntil,
  type FormerLeader,
} from './leader-lease.ts';

/** In ms, between checks who leads. */
const lookMs = 150;
/** In ms, between looks at the last result; short, because everything waits for a leader. */
const standMs = 30;
/** In ms; older information is ignored. */
const freshMs = 1000;
/** In ms; a lost leader has not renewed its lease for at least this time when its entry disappears. */
const unrenewedMs = leaseSeconds * 1000 - 500;
/** In seconds; for this time only the named successor can become the leader. */
const courtesySeconds = 5;

/** A manager as the others reach it. */
export const managerPlace = Type.Object({
  hostaddr: Type.String(),
  /** Port of the API. */
  port: Type.Integer(),
  /** Port for requests of other managers. */
  channelPort: Type.Integer(),
});

export type ManagerPlace = Type.Static<typeof managerPlace>;

interface ElectionOptions {
  readonly etcd: EtcdClient;
  readonly self: ManagerPlace;
  readonly logger: Logger;
}

const isSame = (one: ManagerPlace, other: ManagerPlace): boolean =>
  one.hostaddr === other.hostaddr && one.port === other.port;

/**
 * Elects the leader among several managers: the one whose entry is in etcd, as long as its lease is valid.
 */
export class Election {
  readonly #options: ElectionOptions;
  readonly #closing = new AbortController();
  readonly #watching: Promise<void>;
  #leader: ManagerPlace | null = null;
  #lastContactAt = -Infinity;
  #leaderLease: LeaderLease | undefined;
  /** When the last two leases of this manager have expired. */
  #expiries: readonly number[] = [];
  #entries: ReadonlyMap<string, Entry> = new Map();
  #formerLeader: FormerLeader | undefined;
  /** The last heartbeat of the leader. */
  #beat: { readonly revision: string; readonly seenAt: number } | undefined;

  constructor(options: ElectionOptions) {
    this.#options = options;
    this.#watching = this.#watch();
  }

  /**
   * The current leader; null if there is none; undefined if it is unknown, because this manager's member has
   * no majority.
   */
  get leader(): ManagerPlace | null | undefined {
    if (this.#leads()) return this.#options.self;
    return performance.now() - this.#lastContactAt < freshMs ? this.#leader : undefined;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#watching;
  }

  /** Resolves when this manager becomes the leader; undefined if the signal was aborted before. */
  async win(signal: AbortSignal): Promise<LeaderLease | undefined> {
    const expiredAt = this.#leaderLease?.expiredAt;
    if (expiredAt !== undefined) this.#expiries = [...new Set([...this.#expiries, expiredAt])].slice(-2);
    while (!signal.aborted) {
      const leaderLease = await this.#stand().catch((error: unknown) => {
        if (!(error instanceof KlusterError || error instanceof EtcdRefusal)) throw error;
        this.#options.logger.debug({ reason: errorText(error) }, 'not elected');
        return undefined;
      });
      if (leaderLease !== undefined) return leaderLease;
      await pause(standMs, signal);
    }
    return undefined;
  }

  /**
   * Reserves the next term for a successor for some seconds. The caller must end its own lease afterwards.
   */
  async nameSuccessor(leaderLease: LeaderLease, successor: ManagerPlace): Promise<void> {
    const { id: lease } = await this.#options.etcd.grantLease(courtesySeconds);
    await leaderLease.change([], [{ key: keys.next, value: JSON.stringify(successor), lease }]);
  }

  /** Not if there is another leader or another named successor. An outdated entry of its own is always removed. */
  #mayStand(entries: ReadonlyMap<string, Entry>): boolean {
    const place = placeOf(entries.get(keys.leader)) ?? placeOf(entries.get(keys.next));
    return place === undefined || isSame(place, this.#options.self);
  }

  async #stand(): Promise<LeaderLease | undefined> {
    const { etcd, self } = this.#options;
    if (!this.#mayStand(this.#entries)) return undefined;
    const entries = await etcd.entries({ local: false });
    if (!this.#mayStand(entries)) return undefined;
    const before = entries.get(keys.leader);
    if (before !== undefined) {
      // The entry belongs to an earlier process or lease of this manager, so it is removed.
      if (before.lease !== undefined) await etcd.revokeLease(before.lease);
      return undefined;
    }
    const askedAt = performance.now();
    const isLong =
      this.#leaderLease?.isStillOverloaded() === true ||
      this.#expiries.filter((at) => askedAt - at < overloadMs).length > 1;
    const { id: lease, milliseconds } = await etcd.grantLease(isLong ? longLeaseSeconds : leaseSeconds);
    const epochEntry = entries.get(keys.epoch);
    const epoch = Number(epochEntry?.value ?? 0) + 1;
    const isElected = await etcd.change(
      [
        { key: keys.leader, entry: undefined },
        { key: keys.epoch, entry: epochEntry },
        { key: keys.next, entry: entries.get(keys.next) },
      ],
      [
        { key: keys.leader, value: JSON.stringify(self), lease },
        { key: keys.epoch, value: String(epoch) },
        { key: keys.next, value: null },
      ],
    );
    const entry = isElected ? (await etcd.entries({ local: false })).get(keys.leader) : undefined;
    if (entry === undefined) {
      await etcd.revokeLease(lease).catch(() => undefined);
      return undefined;
    }
    if (isLong)
      this.#options.logger.warn(
        { seconds: longLeaseSeconds },
        'this manager has missed its leases, and takes a longer one; check its load, disk and network',
      );
    this.#leaderLease = new LeaderLease({
      etcd,
      lease,
      entry,
      epoch,
      validUntil: validUntil(askedAt, milliseconds, isLong),
      isLong,
      // A named successor takes over from a leader that is still there.
      formerLeader: entries.has(keys.next) ? undefined : this.#formerLeader,
    });
    return this.#leaderLease;
  }

  async #watch(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      const askedAt = performance.now();
      // Reads with a majority, because this member's own data may be old if it has lost contact.
      const entries = await unlessUnreachable(this.#options.etcd.entries({ local: false }));
      if (entries !== undefined) {
        if (await this.#endSilentLease(entries, askedAt)) continue;
        this.#entries = entries;
        this.#lastContactAt = askedAt;
        const leader = placeOf(entries.get(keys.leader));
        // An entry of this manager without a lease is outdated and will expire soon.
        if (leader === undefined) this.#forget(askedAt);
        this.#leader = leader === undefined || isSame(leader, this.#options.self) ? null : leader;
      }
      await pause(Math.min(lookMs, this.#msUntilSilent()), signal);
    }
  }

  /**
   * Revokes the lease of a leader that sends no heartbeats. It has stopped leading by then: it counts from its request for
   * the last heartbeat, and this manager from the moment when it saw the heartbeat. Returns whether it did.
   */
  async #endSilentLease(entries: ReadonlyMap<string, Entry>, askedAt: number): Promise<boolean> {
    const lease = entries.get(keys.leader)?.lease;
    const beat = entries.get(keys.beat);
    // Leaders of earlier versions have no heartbeat, and only etcd ends a long lease.
    if (lease === undefined || beat?.value !== lease) this.#beat = undefined;
    else if (this.#beat?.revision !== beat.revision)
      this.#beat = { revision: beat.revision, seenAt: performance.now() };
    else if (askedAt - this.#beat.seenAt >= silenceMs)
      return (await unlessUnreachable(this.#options.etcd.revokeLease(lease).then(() => true))) ?? false;
    return false;
  }

  #msUntilSilent(): number {
    const { seenAt } = this.#beat ?? { seenAt: performance.now() };
    return Math.max(standMs, seenAt + silenceMs - performance.now());
  }

  #forget(now: number): void {
    if (this.#leader === null) return;
    this.#formerLeader = { hostaddr: this.#leader.hostaddr, silentSince: now - unrenewedMs };
  }

  #leads(): boolean {
    return this.#leaderLease?.isValid() ?? false;
  }
}

function placeOf(entry: Entry | undefined): ManagerPlace | undefined {
  if (entry === undefined) return undefined;
  const parsed: unknown = JSON.parse(entry.value);
  return Value.Check(managerPlace, parsed) ? parsed : undefined;
}
