import type { ClusterId, ShardId } from '../../base/core/ids.ts';

/**
 * How much of the binary logs of a shard is in the backup storage, as reported by the node that stores them.
 */
export interface ArchiveState {
  /** Null for the metadata cluster. */
  readonly cluster: ClusterId | null;
  readonly shard: ShardId | null;
  /** All commits up to this time are stored (ms since 1970); null if none are yet. */
  readonly storedAt: number | null;
  /**
   * Number of transactions that neither the logs nor the newest image contain. Later times can only be
   * restored after the next backup.
   */
  readonly missing: number;
  /** Why storing fails at the moment; empty without an error. */
  readonly error: string;
}

type ArchiveOwner = Pick<ArchiveState, 'cluster' | 'shard'>;

export interface KnownArchive extends ArchiveState {
  readonly seenAt: number;
}

/** In ms; older reports are ignored. */
const freshMs = 30_000;

/** The last known state of all archives. */
export class ArchiveStates {
  readonly #states = new Map<string, KnownArchive>();
  #wanted: ReadonlyMap<string, ArchiveOwner> | null = null;

  /** @param key identifies the archive */
  note(key: string, state: ArchiveState): void {
    this.#states.set(key, { ...state, seenAt: Date.now() });
  }

  /** Sets the archives that should exist, by their keys, and removes all others. */
  keep(wanted: ReadonlyMap<string, ArchiveOwner>): void {
    this.#wanted = wanted;
    for (const key of this.#states.keys()) if (!wanted.has(key)) this.#states.delete(key);
  }

  /** In ms since 1970: the chosen archives have all earlier commits. 0 while this is unknown; null if there are none. */
  storedUntil(isChosen: (archive: ArchiveOwner) => boolean): number | null {
    if (this.#wanted === null) return 0;
    let until: number | null = null;
    for (const [key, owner] of this.#wanted)
      if (isChosen(owner)) until = Math.min(until ?? Infinity, this.#states.get(key)?.storedAt ?? 0);
    return until;
  }

  /** Null if the shard was never backed up, or nothing is known yet. */
  of(shard: ShardId): ArchiveState | null {
    return [...this.#states.values()].find((state) => state.shard === shard) ?? null;
  }

  /** Whether transactions are missing, so that only a new backup makes the present restorable. */
  hasGap(cluster: ClusterId): boolean {
    const own = [...this.#states.values()].filter(
      (state) => state.shard === null || state.cluster === cluster,
    );
    return own.some(({ missing }) => missing > 0);
  }

  /** The states of all archives. */
  get all(): Iterable<KnownArchive> {
    return this.#states.values();
  }
}

/**
 * Data loss in seconds if all machines were lost now: the age of the newest time that can be restored. Null
 * if there is none.
 */
export function archiveLag({ storedAt, seenAt }: KnownArchive): number | null {
  if (storedAt === null) return null;
  const now = Date.now();
  const told = now - seenAt > freshMs ? now : seenAt;
  return Math.max(0, told - storedAt) / 1000;
}
