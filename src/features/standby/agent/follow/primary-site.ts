import { setImmediate } from 'node:timers/promises';
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import { colonAddress, type HostPort } from '../../../../base/core/model.ts';
import type { SqlAddress } from '../../../../base/engines/sql.ts';
import { Bell } from '../../../../base/system/bell.ts';
import type { Clocks, RemoteClock } from '../../core/follow/clocks.ts';
import { readPrimaries, type Primaries } from '../../core/follow/protocol.ts';
import type { Peer } from '../../../../base/core/pairs/peer.ts';

export interface SiteAccess {
  readonly peer: Peer;
  /** @param authority PEM */
  readonly addressOf: (server: HostPort, authority: string) => SqlAddress;
}

/** In ms, from one cycle to the next. A change waits for up to two of them. */
const cycleMs = { hurried: 10, busy: 200, idle: 300 };
const busyMs = 3000;

/**
 * Sets the pace of the receivers, and learns from the primary cluster's manager which servers are the primaries. In each cycle
 * every receiver asks its server what it has. A former primary would say that it has everything, so its answer counts only when
 * the manager has confirmed afterwards that it is the primary.
 */
export class PrimarySite {
  readonly #access: SiteAccess;
  readonly #clocks: Clocks;
  readonly #metadataClock: RemoteClock;
  /** Rings when a cycle begins, and when the manager has answered. */
  readonly bell = new Bell();
  readonly #pace = new Bell();
  #cycles = 0;
  #last: (Primaries & { readonly askedAt: number }) | null = null;
  /** For shards that the primary cluster does not have: since when this is known. */
  readonly #missing = new Map<number, number>();
  #problem: string | null = null;
  #isHurried = false;
  #busyUntil = 0;

  constructor(access: SiteAccess, clocks: Clocks, metadataClock: RemoteClock) {
    this.#access = access;
    this.#clocks = clocks;
    this.#metadataClock = metadataClock;
  }

  get cycles(): number {
    return this.#cycles;
  }

  get hasAnswered(): boolean {
    return this.#last !== null;
  }

  get problem(): string | null {
    return this.#problem;
  }

  /** While applications wait for the follower. */
  hurry(isHurried: boolean): void {
    if (isHurried && !this.#isHurried) this.#pace.ring();
    this.#isHurried = isHurried;
  }

  /** Transactions have arrived. */
  noteTraffic(): void {
    this.#busyUntil = performance.now() + busyMs;
  }

  /** Null while the shard has no primary. */
  addressOf(shard: number): SqlAddress | null {
    const primary = this.#primaryOf(shard);
    return primary === null || this.#last === null
      ? null
      : this.#access.addressOf(primary, this.#last.authority);
  }

  /** The time at which the server was still the primary of the shard; null if it is not the primary. */
  confirmedAt(shard: number, server: HostPort): number | null {
    const primary = this.#primaryOf(shard);
    return primary !== null && colonAddress(primary) === colonAddress(server)
      ? (this.#last?.askedAt ?? null)
      : null;
  }

  /** How far the clock of the shard's primary is ahead of the metadata server's; null if it is not known. */
  aheadOf(shard: number): number | null {
    return this.#last?.shards.find(({ id }) => id === shard)?.aheadUs ?? null;
  }

  /** A time before which the primary cluster has deleted the shard; Infinity if it has not. */
  deletedBefore(shard: number): number {
    if (this.#last === null || this.#last.shards.some(({ id }) => id === shard)) {
      this.#missing.delete(shard);
      return Infinity;
    }
    const time = this.#missing.get(shard) ?? this.#clocks.now();
    this.#missing.set(shard, time);
    // It may have been created since the last answer.
    return this.#last.askedAt > time ? time : Infinity;
  }

  async run(signal: AbortSignal): Promise<never> {
    for (;;) {
      const [begun, rings] = [performance.now(), this.#pace.rings];
      this.#cycles += 1;
      this.bell.ring();
      // The receivers ask first, so that this answer confirms theirs.
      await setImmediate();
      await this.#ask(signal);
      this.bell.ring();
      const pace = this.#isHurried ? 'hurried' : performance.now() < this.#busyUntil ? 'busy' : 'idle';
      const restMs = cycleMs[this.#problem === null ? pace : 'idle'] - (performance.now() - begun);
      await this.#pace.after(rings, Math.max(1, restMs), signal);
    }
  }

  #primaryOf(shard: number): HostPort | null {
    return this.#last?.shards.find(({ id }) => id === shard)?.primary ?? null;
  }

  async #ask(signal: AbortSignal): Promise<void> {
    const askedAt = this.#clocks.now();
    try {
      this.#last = { ...(await this.#access.peer.call(readPrimaries, {}, signal)), askedAt };
      this.#metadataClock.read(this.#last.now, askedAt, this.#clocks.now());
      this.#problem = null;
    } catch (error) {
      signal.throwIfAborted();
      this.#problem = errorText(error);
    }
  }
}
