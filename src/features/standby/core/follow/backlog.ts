import { GtidRuns } from '../../../../base/core/binary-log/gtid-runs.ts';
import type { GtidSet } from '../../../../base/core/gtid-set.ts';
import { isShared, partsOf, type ShardTransaction, type Spooled } from './items.ts';

const mostItems = 20_000;
const mostBytes = 1024 ** 3;
/** In µs. A full backlog covers at least this time. */
const leastSpan = 15_000_000;
const widest = 16;

/** A prepared branch that waits for its decision. */
interface Held {
  readonly prepare: Spooled<ShardTransaction>;
  /** `#passed` when it was taken. */
  readonly passed: number;
}

export interface Taken {
  readonly items: readonly Spooled[];
  /** The transactions whose rows are to be applied, in this order. */
  readonly committed: readonly Spooled<ShardTransaction>[];
  /** The transactions that need no more work afterwards. */
  readonly gtids: GtidSet;
}

export const bytesOf = (item: Spooled): number => (item.kind === 'mark' ? 0 : item.to - item.from);

/** The next items of one log, which are read from the spool and not applied yet. Their times never fall. */
export class Backlog {
  readonly #items: Spooled[] = [];
  /** The number of the item with a part of a transaction, among all items since the start. */
  readonly #parts = new Map<string, number>();
  readonly #held = new Map<string, Held>();
  #taken = 0;
  #bytes = 0;
  #width = 1;
  #completeUntil = -Infinity;
  #askedAt = 0;
  #passed = 0;
  #segment = 0;

  get items(): readonly Spooled[] {
    return this.#items;
  }

  /** Nothing that happened before this time is still to come. */
  get completeUntil(): number {
    return this.#completeUntil;
  }

  /** Nor is anything that the follower knew of at this time. */
  get askedAt(): number {
    return this.#askedAt;
  }

  /** Whether more items would only cost memory. */
  get isFull(): boolean {
    const span = this.#completeUntil - (this.#items[0]?.at ?? Infinity);
    const isLarge = this.#items.length >= mostItems * this.#width || this.#bytes >= mostBytes * this.#width;
    return isLarge && span >= leastSpan * this.#width;
  }

  /** The first segment of the spool that is still needed. */
  get firstSegment(): number {
    return [...this.#held.values()].reduce(
      (low, { prepare }) => Math.min(low, prepare.segment),
      this.#segment,
    );
  }

  /** The prepared branches that have been taken, and wait for their decisions. */
  get undecided(): readonly string[] {
    return [...this.#held.keys()];
  }

  add(item: Spooled): void {
    this.#completeUntil = Math.max(this.#completeUntil, item.at);
    if (item.kind === 'mark') this.#askedAt = Math.max(this.#askedAt, item.askedAt);
    for (const name of partsOf(item)) this.#parts.set(name, this.#taken + this.#items.length);
    this.#items.push(item.at === this.#completeUntil ? item : { ...item, at: this.#completeUntil });
    this.#bytes += bytesOf(item);
  }

  /** Lets it hold more, for logs whose times are far apart. False if it is as wide as it can be. */
  widen(): boolean {
    if (this.#width >= widest) return false;
    this.#width *= 2;
    return true;
  }

  /** Whether a part of this transaction comes after the first `count` items. */
  hasPartAfter(name: string, count: number): boolean {
    return (this.#parts.get(name) ?? -1) >= this.#taken + count;
  }

  /** The number of items up to this time. */
  countUntil(time: number): number {
    const later = this.#items.findIndex(({ at }) => at > time);
    return later === -1 ? this.#items.length : later;
  }

  /**
   * Whether all is taken and decided that the server had committed or prepared at this time.
   * @param branches `shared`: only those of compute nodes must be decided
   */
  hasPassed(time: number, branches: 'all' | 'shared'): boolean {
    const isOpen = ([name, { passed }]: [string, Held]): boolean =>
      passed < time && (branches === 'all' || isShared(name));
    return this.#passed >= time && ![...this.#held].some(isOpen);
  }

  /**
   * Removes the first items. A prepared branch holds the locks of its rows, so it can be applied at any place between its
   * prepare and its commit.
   * @param decided the transactions that any log commits in the same step
   */
  take(count: number, decided: ReadonlySet<string>): Taken {
    const items = this.#items.splice(0, count);
    const committed: Spooled<ShardTransaction>[] = [];
    const before = [...this.#held.values()].map(({ prepare }) => prepare);
    for (const item of items) {
      this.#bytes -= bytesOf(item);
      this.#segment = item.segment;
      for (const name of partsOf(item)) this.#parts.delete(name);
      if (item.kind === 'mark') this.#passed = Math.max(this.#passed, item.askedAt);
      if (item.kind === 'transaction') this.#follow(item, committed);
    }
    this.#taken += items.length;
    for (const [name, { prepare }] of this.#held) {
      if (!decided.has(name)) continue;
      this.#held.delete(name);
      committed.push(prepare);
    }
    const runs = new GtidRuns();
    for (const item of [...before, ...items]) {
      if (item.kind !== 'transaction') continue;
      if (item.branch === null || this.#held.get(item.branch.name)?.prepare !== item) runs.add(item);
    }
    return { items, committed, gtids: runs.toSet() };
  }

  #follow(item: Spooled<ShardTransaction>, committed: Spooled<ShardTransaction>[]): void {
    const { branch } = item;
    if (branch === null) committed.push(item);
    else if (branch.step === 'prepare') this.#held.set(branch.name, { prepare: item, passed: this.#passed });
    else {
      // Without one, the branch was committed early, or is part of the copy.
      const held = this.#held.get(branch.name);
      this.#held.delete(branch.name);
      if (held !== undefined && branch.step === 'commit') committed.push(held.prepare);
    }
  }
}
