import type { SharedState } from '../../engines/mysql/position.ts';
import type { Log, Logs, ShardLog } from './logs.ts';
import type { PrimarySite } from './primary-site.ts';

/** Which logs a round waits for, and how far the shards let it go. */
export interface Members {
  readonly awaited: readonly Log[];
  readonly latest: number;
  /** Why it cannot go further. */
  readonly obstacle: string | null;
}

/** In µs; so much must have arrived beyond a copy before the rounds begin to pass it. */
const beyondCopy = 1_000_000;

/** In µs; stands in for marks that are forgotten. */
const longestCycle = 1_000_000;

/** A time after the copy of a shard. */
const copiedBefore = ({ spool }: ShardLog): number => spool.first?.begunAt ?? Infinity;

/** Knows which shards the primary cluster uses at which time, and whether the standby has them. */
export class Membership {
  readonly #logs: Logs;
  readonly #site: PrimarySite;
  readonly #bySource: ReadonlyMap<number, ShardLog>;

  constructor(logs: Logs, site: PrimarySite) {
    this.#logs = logs;
    this.#site = site;
    this.#bySource = new Map(logs.shards.map((log) => [log.followed.source, log]));
  }

  isConsistent({ metadata, broken }: SharedState): boolean {
    const hasJoined = (source: number): boolean =>
      this.#bySource.get(source)?.shard.position.hasJoined === true;
    return metadata.gtids !== null && broken.length === 0 && metadata.inUse.every(hasJoined);
  }

  /** The shards that the primary cluster still has. */
  present(): readonly ShardLog[] {
    return this.#logs.shards.filter(({ followed }) => this.#site.deletedBefore(followed.source) === Infinity);
  }

  /** Up to this time all logs have arrived, and so have all parts of their commits. 0 if no such time is known. */
  receivedUntil(): number {
    const spools = [this.#logs.metadata, ...this.present()].map(({ spool }) => spool);
    const askedAt = Math.min(...spools.map(({ mark }) => mark?.askedAt ?? 0));
    const times = spools.map(
      ({ marks }) => marks.findLast(({ knownAt }) => knownAt <= askedAt)?.at ?? askedAt - longestCycle,
    );
    return Math.max(0, Math.min(...times));
  }

  isGone(source: number, { metadata }: SharedState): boolean {
    return metadata.gtids !== null && !metadata.shards.includes(source) && this.#isDeleted(source);
  }

  /** Whether the shard is deleted, and its log has not arrived up to this time. */
  lacks(source: number, time: number): boolean {
    return this.#hasEnded(source) && (this.#bySource.get(source)?.backlog.completeUntil ?? -Infinity) < time;
  }

  /**
   * A consistent standby stays so: it waits before a shard comes into use until it can pass the copy of this shard at once.
   * @param latest what the orders allow
   * @param isFinal whether nothing will arrive any more
   */
  members(state: SharedState, latest: number, isFinal: boolean): Members {
    const { metadata } = this.#logs;
    const isConsistent = this.isConsistent(state);
    const reachable = Math.min(latest, this.receivedUntil());
    const awaited: Log[] = [metadata];
    for (const [source, at] of this.#usedSince(state)) {
      const log = this.#bySource.get(source);
      if (state.broken.includes(source) || (!isFinal && this.#hasEnded(source))) continue;
      const isTooNew =
        isConsistent && log?.shard.position.hasJoined === false && reachable < copiedBefore(log) + beyondCopy;
      if (log === undefined || isTooNew) {
        const isMissed = log === undefined && at <= latest;
        const obstacle = isMissed
          ? `it waits for a copy of shard ${String(source)} of the primary cluster`
          : null;
        return { awaited, latest: Math.min(latest, at - 1), obstacle };
      }
      awaited.push(log);
    }
    return { awaited, latest, obstacle: null };
  }

  /**
   * The copies that the other shards have come up to. A copy may have committed a transaction that is still only prepared on
   * another shard, so such branches must be decided too.
   */
  joining({ awaited }: Members): readonly ShardLog[] {
    return this.#logs.shards.filter(
      (log) =>
        !log.shard.position.hasJoined &&
        [log, ...awaited].every(({ backlog }) => backlog.hasPassed(copiedBefore(log), 'shared')),
    );
  }

  /** The shards that are in use, or will be, in the order of these times. */
  #usedSince(state: SharedState): ReadonlyMap<number, number> {
    const now = state.metadata.gtids === null ? [...this.#bySource.keys()] : state.metadata.inUse;
    const since = new Map(now.map((source) => [source, -Infinity]));
    for (const item of this.#logs.metadata.backlog.items) {
      if (item.kind === 'transaction' || item.knownAt <= state.through) continue;
      for (const source of item.position?.inUse ?? []) if (!since.has(source)) since.set(source, item.at);
    }
    return since;
  }

  /** The metadata log that has arrived has its deletion. */
  #isDeleted(source: number): boolean {
    return this.#site.deletedBefore(source) <= (this.#logs.metadata.spool.mark?.askedAt ?? 0);
  }

  #hasEnded(source: number): boolean {
    return this.#isDeleted(source) && this.#bySource.get(source)?.spool.isScanned !== false;
  }
}
