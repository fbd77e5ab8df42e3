/** Maximum number of parallel checks. */
export interface CheckLimits {
  /** Regular checks. */
  readonly routine: number;
  /** Urgent checks. They have their own limit, so neither kind delays the other. */
  readonly urgent: number;
}

export type CheckKind = keyof CheckLimits;
const checkKinds = ['urgent', 'routine'] as const satisfies readonly CheckKind[];

export interface AdmittedCheck<Key> {
  readonly key: Key;
  readonly kind: CheckKind;
  /** Delay in ms since the check was due or requested. */
  readonly lateMs: number;
}

export interface NextCheck {
  /** Milliseconds from now. */
  readonly inMs: number;
  /** True if the check must not wait for regular checks. */
  readonly urgent?: boolean;
}

interface Entry {
  /** Time on the caller's clock. */
  dueAt: number;
  kind: CheckKind;
  running: boolean;
  /** The limit that its running check counts against. */
  place: CheckKind | null;
  /**
   * Time of a request during a running check, which may have missed the latest change; null without a
   * request.
   */
  againAt: number | null;
  /** Number of callers that have suspended its checks. */
  holds: number;
  /** Removed, but its last check is still running. */
  gone: boolean;
}

/**
 * Decides what is checked next, within the limits for parallel checks. Among urgent and among regular checks,
 * the one that has waited longest comes first, so every check gets its turn. It has no clock: the caller
 * passes the time in ms.
 */
export class CheckQueue<Key> {
  readonly #limits: CheckLimits;
  #share = 1;
  readonly #entries = new Map<Key, Entry>();
  readonly #taken: Record<CheckKind, number> = { routine: 0, urgent: 0 };

  constructor(limits: CheckLimits) {
    this.#limits = limits;
  }

  /** Sets the usable part of the limits, from 0 to 1. At least one check of each kind can always run. */
  set share(share: number) {
    this.#share = share;
  }

  /** All keys that are checked. */
  keys(): readonly Key[] {
    return [...this.#entries].flatMap(([key, { gone }]) => (gone ? [] : [key]));
  }

  /** Has no effect if the key exists already. */
  add(key: Key, dueAt: number): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) {
      entry.gone = false;
      return;
    }
    const idle = { running: false, place: null, againAt: null, holds: 0, gone: false };
    this.#entries.set(key, { dueAt, kind: 'routine', ...idle });
  }

  remove(key: Key): void {
    const entry = this.#entries.get(key);
    if (entry?.running === true) entry.gone = true;
    else this.#entries.delete(key);
  }

  /** Requests an urgent check, also if a check is running already. */
  checkNow(key: Key, now: number): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    if (entry.running) entry.againAt ??= now;
    else if (entry.kind === 'routine' || entry.dueAt > now) {
      entry.kind = 'urgent';
      entry.dueAt = now;
    }
  }

  /** Moves the next check to `dueAt`, unless it is due earlier. */
  bringForward(key: Key, dueAt: number): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) entry.dueAt = Math.min(entry.dueAt, dueAt);
  }

  /** Suspends the checks of a key until `letGo` has been called as often as `hold`. */
  hold(key: Key): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) entry.holds += 1;
  }

  letGo(key: Key): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) entry.holds = Math.max(0, entry.holds - 1);
  }

  /** Starts at most `count` checks. The caller must call `done` at the end of each. */
  admit(now: number, count: number): readonly AdmittedCheck<Key>[] {
    const admitted: AdmittedCheck<Key>[] = [];
    for (const kind of checkKinds) {
      const free = Math.min(this.#free(kind), count - admitted.length);
      if (free <= 0) continue;
      const due: (readonly [Key, Entry])[] = [];
      for (const [key, entry] of this.#entries) {
        if (isWaiting(entry, kind) && entry.dueAt <= now) due.push([key, entry]);
      }
      due.sort(([, left], [, right]) => left.dueAt - right.dueAt);
      for (const [key, entry] of due.slice(0, free)) {
        admitted.push({ key, kind, lateMs: now - entry.dueAt });
        Object.assign(entry, { running: true, place: kind });
        this.#taken[kind] += 1;
      }
    }
    return admitted;
  }

  /** Frees the place of a running check that only repairs now. Can be repeated. */
  freePlace(key: Key): void {
    const entry = this.#entries.get(key);
    if (entry === undefined || entry.place === null) return;
    this.#taken[entry.place] -= 1;
    entry.place = null;
  }

  /** Ends a check and plans the next one. */
  done(key: Key, now: number, { inMs, urgent = false }: NextCheck): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.freePlace(key);
    if (entry.gone) {
      this.#entries.delete(key);
      return;
    }
    const { againAt } = entry;
    entry.running = false;
    entry.againAt = null;
    entry.kind = urgent || againAt !== null ? 'urgent' : 'routine';
    entry.dueAt = againAt ?? now + inMs;
  }

  /** Time of the next check that can start; Infinity if something else must happen first. */
  nextAt(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const entry of this.#entries.values()) {
      if (isWaiting(entry, entry.kind) && this.#free(entry.kind) > 0) next = Math.min(next, entry.dueAt);
    }
    return next;
  }

  /** Number of checks that are more than `graceMs` late and not running. */
  overdue(now: number, graceMs: number): number {
    return [...this.#entries.values()].filter(
      (entry) => isWaiting(entry, entry.kind) && now - entry.dueAt > graceMs,
    ).length;
  }

  #free(kind: CheckKind): number {
    return Math.max(1, Math.floor(this.#limits[kind] * this.#share)) - this.#taken[kind];
  }
}

const isWaiting = ({ kind, running, holds }: Entry, wanted: CheckKind): boolean =>
  kind === wanted && !running && holds === 0;
