import type { Spooled } from '../../core/follow/items.ts';
import type { MetadataPosition } from '../../core/metadata-log.ts';
import type { SharedState } from '../../engines/mysql/position.ts';
import type { Log, Logs, ShardLog } from './logs.ts';
import type { PrimarySite } from './primary-site.ts';

/** Which logs a round waits for, and how far the shards let it go. */
export interface Members {
  readonly awaited: readonly Log[];
  readonly latest: number;
  /** Why it cannot go further. */
  readonly obstacle: string | null;
  /** It could go further through a time in which the standby is not consistent, if nobody read meanwhile. */
  readonly needsClosure: boolean;
  /** It waits before such a time until the spools reach beyond its end. */
  readonly needsArrival?: boolean;
}

export interface Permission {
  readonly latest: number;
  /** Whether the standby may be inconsistent for a while. */
  readonly mayPass: boolean;
}

/** In µs; so much must have arrived beyond an inconsistent time before the rounds enter it. */
const beyond = 1_000_000;

/** In µs; stands in for marks that are forgotten. */
const longestCycle = 1_000_000;

/** A time after the copy of a shard. */
const copiedBefore = ({ spool }: ShardLog): number => spool.first?.begunAt ?? Infinity;

interface Pending {
  readonly at: number;
  readonly knownAt: number;
  readonly position: MetadataPosition;
}

const isCopied = ({ gtids }: MetadataPosition): boolean => gtids !== null;
const isWithout =
  (source: number) =>
  ({ gtids, inUse }: MetadataPosition): boolean =>
    gtids !== null && !inUse.includes(source);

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
   * Three things make a standby inconsistent for a while: a new copy of the definitions, a shard that comes into use before the time
   * of its copy, and a deleted shard whose last changes have not arrived. A consistent standby enters such a time only if it has all
   * that it needs to leave it again.
   */
  members(state: SharedState, permission: Permission): Members {
    const isConsistent = this.isConsistent(state);
    const reachable = Math.min(permission.latest, this.receivedUntil());
    let { latest } = permission;
    let needsClosure = false;
    let needsArrival = false;
    const mayEnter = (end: number): boolean => {
      const canLeave = reachable >= end + beyond;
      needsClosure ||= isConsistent && canLeave && !permission.mayPass;
      needsArrival ||= isConsistent && !canLeave && end < Infinity && permission.latest >= end + beyond;
      return !isConsistent || (canLeave && permission.mayPass);
    };
    const copy = this.#pending(state).find(({ position }) => position.gtids === null);
    if (copy !== undefined && !mayEnter(this.#timeOf(state, copy.knownAt, isCopied)))
      latest = Math.min(latest, copy.at - 1);
    const awaited: Log[] = [this.#logs.metadata];
    for (const [source, { at, knownAt }] of this.#usedSince(state)) {
      const log = this.#bySource.get(source);
      if (state.broken.includes(source)) continue;
      const hasEnded = this.#hasEnded(source);
      if (hasEnded && mayEnter(this.#timeOf(state, knownAt, isWithout(source)))) continue;
      if (log === undefined) {
        const obstacle =
          at > latest || hasEnded
            ? null
            : `it waits for a copy of shard ${String(source)} of the primary cluster`;
        return {
          awaited,
          latest: Math.min(latest, at - 1),
          obstacle,
          needsClosure: needsClosure && obstacle === null,
        };
      }
      if (!log.shard.position.hasJoined && !mayEnter(copiedBefore(log))) latest = Math.min(latest, at - 1);
      awaited.push(log);
    }
    return { awaited, latest, obstacle: null, needsClosure, needsArrival };
  }

  /** The copied shards in use that go out of use up to this time, each with the last time at which it is used. */
  leaving(state: SharedState, latest: number): ReadonlyMap<number, number> {
    const pending = this.#pending(state).filter(({ at }) => at <= latest);
    return new Map(
      state.metadata.inUse.flatMap((source) => {
        const end = pending.find(({ position }) => isWithout(source)(position));
        return end === undefined || !this.#bySource.has(source) ? [] : [[source, end.at - 1] as const];
      }),
    );
  }

  /** A time at which a standby that is not consistent will be so, unless it must wait for prepared branches. */
  consistentAt(state: SharedState): number {
    const copies = this.#logs.shards.filter(
      ({ followed, shard }) => !shard.position.hasJoined && state.metadata.inUse.includes(followed.source),
    );
    return Math.max(
      state.metadata.gtids === null ? this.#timeOf(state, 0, isCopied) : 0,
      ...state.broken.map((source) => this.#timeOf(state, 0, isWithout(source))),
      ...copies.map(copiedBefore),
    );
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

  /** The positions of the metadata log that are not applied yet. */
  #pending({ through }: SharedState): readonly Pending[] {
    return this.#logs.metadata.backlog.items.filter(
      (item): item is Spooled & Pending =>
        item.kind !== 'transaction' && item.position !== undefined && item.knownAt > through,
    );
  }

  /** When the metadata log has such a position, after this stamp. It may be too late; Infinity if none has arrived. */
  #timeOf(state: SharedState, after: number, isWanted: (position: MetadataPosition) => boolean): number {
    const { mark } = this.#logs.metadata.spool;
    const found = this.#pending(state).find(({ knownAt, position }) => knownAt > after && isWanted(position));
    return found?.at ?? (mark?.position !== undefined && isWanted(mark.position) ? mark.at : Infinity);
  }

  /** The shards that are in use, or will be, in the order of these times. */
  #usedSince(state: SharedState): ReadonlyMap<number, Pick<Pending, 'at' | 'knownAt'>> {
    const now = state.metadata.gtids === null ? [...this.#bySource.keys()] : state.metadata.inUse;
    const since = new Map(now.map((source) => [source, { at: -Infinity, knownAt: 0 }]));
    for (const item of this.#pending(state))
      for (const source of item.position.inUse) if (!since.has(source)) since.set(source, item);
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
