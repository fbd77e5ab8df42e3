/** In ms. A failover or a restart takes less than two. */
const periodMs = 30_000;
/** A period in vain weighs twice as much as a good one, so that a lag which rises and falls in turn is given up too. */
const doubtOfVainPeriod = 2;
const mostDoubt = 3 * doubtOfVainPeriod;

/**
 * Whether a follower is catching up. The least lag of each period is compared with that of the period before, because a restart
 * leaves a backlog that can take minutes to fall below an earlier lag. Times are in ms, of any steady clock.
 */
export class LagTrend {
  #periodEnd: number;
  #least = Infinity;
  #leastBefore = Infinity;
  #doubt = 0;

  constructor(now: number) {
    this.#periodEnd = now + periodMs;
  }

  get isStuck(): boolean {
    return this.#doubt >= mostDoubt;
  }

  /** @param lagMs null while no changes flow */
  add(lagMs: number | null, now: number): void {
    this.#least = Math.min(this.#least, lagMs ?? Infinity);
    if (now < this.#periodEnd) return;
    this.#doubt =
      this.#least < this.#leastBefore ? Math.max(this.#doubt - 1, 0) : this.#doubt + doubtOfVainPeriod;
    this.#leastBefore = this.#least;
    this.#least = Infinity;
    this.#periodEnd = now + periodMs;
  }
}
