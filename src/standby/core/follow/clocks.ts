/** In µs. */
const leastMargin = 10_000;
const widestMargin = 100_000;
const keptReadings = 64;

/** How far a clock is ahead of the follower's, at least and at most. */
interface Range {
  readonly low: number;
  readonly high: number;
}

/** A clock counts as right until it is proven wrong: an estimate would add an error to clocks that agree. */
const offsetIn = ({ low, high }: Range): number => (low <= 0 && high >= 0 ? 0 : Math.round((low + high) / 2));

/** The clock of a server of the primary cluster. */
export class RemoteClock {
  #readings: Range[] = [];
  #range: Range;

  /** @param offset the last one that was known */
  constructor(offset: number) {
    this.#range = { low: offset, high: offset };
  }

  get offset(): number {
    return offsetIn(this.#range);
  }

  /** How wrong `offset` can be. */
  get doubt(): number {
    return Math.max(this.#range.high - this.offset, this.offset - this.#range.low);
  }

  /** The server has shown the time `shown` between two times of the follower. */
  read(shown: number, askedAt: number, answeredAt: number): void {
    const reading = { low: shown - answeredAt, high: shown - askedAt };
    // The clock was set, or is that of another server.
    const hasJumped = reading.low > this.#range.high || reading.high < this.#range.low;
    this.#readings = [...(hasJumped ? [] : this.#readings.slice(1 - keptReadings)), reading];
    this.#range = {
      low: Math.max(...this.#readings.map(({ low }) => low)),
      high: Math.min(...this.#readings.map(({ high }) => high)),
    };
  }
}

/** The follower's own clock, in µs since 1970, and those of the primary cluster. The own one never shows a time twice. */
export class Clocks {
  readonly #remote: RemoteClock[] = [];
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

  add(offset: number): RemoteClock {
    const clock = new RemoteClock(offset);
    this.#remote.push(clock);
    return clock;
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
