/** In µs. */
const leastMargin = 10_000;
const widestMargin = 100_000;
const keptReadings = 64;

/** How far a clock is ahead of the follower's, at least and at most. */
interface Range {
  readonly low: number;
  readonly high: number;
}

const overlap = (one: Range, other: Range): Range => ({
  low: Math.max(one.low, other.low),
  high: Math.min(one.high, other.high),
});
const isPossible = ({ low, high }: Range): boolean => low <= high;

/** An offset counts as right until it is proven wrong: a new estimate would reorder the times before and after it. */
function offsetIn({ low, high }: Range, former: number): number {
  if (low <= former && former <= high) return former;
  return low <= 0 && high >= 0 ? 0 : Math.round((low + high) / 2);
}

/** The clock of a server of the primary cluster. */
export class RemoteClock {
  readonly #changed: () => void;
  #readings: Range[] = [];
  /** Null until it has been read. */
  range: Range | null = null;
  offset: number;
  /** How far it is ahead of the metadata server's, as the primary cluster has measured it; null: unknown. */
  ahead: number | null = null;
  /** How wrong `offset` can be, compared with those of the other servers. */
  doubt = 0;

  constructor(offset: number, changed: () => void) {
    this.offset = offset;
    this.#changed = changed;
  }

  /** The server has shown the time `shown` between two times of the follower. */
  read(shown: number, askedAt: number, answeredAt: number): void {
    const reading = { low: shown - answeredAt, high: shown - askedAt };
    // The clock was set, or is that of another server.
    const hasJumped = !isPossible(overlap(reading, this.range ?? reading));
    this.#readings = [...(hasJumped ? [] : this.#readings.slice(1 - keptReadings)), reading];
    this.range = this.#readings.reduce(overlap);
    this.#changed();
  }
}

/** The follower's own clock, in µs since 1970, and those of the primary cluster. The own one never shows a time twice. */
export class Clocks {
  readonly #remote: RemoteClock[] = [];
  /** The offset of the metadata server, and of all servers that agree with it. */
  #site = 0;
  #shift = 0;
  #last = 0;

  now(): number {
    const time = Math.round((performance.timeOrigin + performance.now()) * 1000) + this.#shift;
    this.#last = Math.max(time, this.#last + 1);
    return this.#last;
  }

  /** For a time that an earlier process has stored. Call it before a remote clock is read. */
  pass(time: number): void {
    this.#shift += Math.max(0, time - this.now());
    this.#last = Math.max(this.#last, time);
  }

  /**
   * The first one is that of the metadata server.
   * @param offset the last one that was known
   */
  add(offset: number): RemoteClock {
    const clock = new RemoteClock(offset, () => this.#adjust());
    if (this.#remote.length === 0) [this.#site, clock.ahead] = [offset, 0];
    this.#remote.push(clock);
    return clock;
  }

  /** Separate estimates would set clocks apart that agree. So only a clock that contradicts the others gets its own. */
  #adjust(): void {
    let site: Range = { low: -Infinity, high: Infinity };
    const agreeing: RemoteClock[] = [];
    for (const clock of this.#remote) {
      const { range, ahead } = clock;
      if (range === null) continue;
      const narrowed = overlap(site, { low: range.low - (ahead ?? 0), high: range.high - (ahead ?? 0) });
      if (isPossible(narrowed)) {
        site = narrowed;
        agreeing.push(clock);
      } else clock.offset = offsetIn(range, clock.offset);
      clock.doubt = isPossible(narrowed) && ahead !== null ? 0 : (range.high - range.low) / 2;
    }
    this.#site = offsetIn(site, this.#site);
    for (const clock of agreeing) clock.offset = this.#site + (clock.ahead ?? 0);
  }

  /** How far the primary cluster as a whole is ahead: the middle one of its clocks. */
  get offset(): number {
    const offsets = this.#remote.map(({ offset }) => offset).toSorted((one, other) => one - other);
    const middle = (offsets.length - 1) / 2;
    const [low = 0, high = 0] = [offsets[Math.floor(middle)], offsets[Math.ceil(middle)]];
    return Math.abs(low) < Math.abs(high) ? low : high;
  }

  /** How wrong the order of two corrected times can be. */
  get margin(): number {
    const doubt = Math.max(0, ...this.#remote.map((clock) => clock.doubt));
    return Math.min(widestMargin, Math.max(leastMargin, 2 * doubt));
  }
}
