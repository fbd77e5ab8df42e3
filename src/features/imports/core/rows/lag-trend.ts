/** In ms. A failover or a restart takes less than two. */
const periodMs = 30_000;
const mostVainPeriods = 2;

/**
 * Whether a follower is catching up. The least lag of each period is compared with that of the period before, because a restart
 * leaves a backlog that can take minutes to fall below an earlier lag. Times are in ms, of any steady clock.
 */
export class LagTrend {
  #periodEnd: number;
  #least = Infinity;
  #leastBefore = Infinity;
  #vainPeriods = 0;

  constructor(now: number) {
    this.#periodEnd = now + periodMs;
  }

  get isStuck(): boolean {
    return this.#vainPeriods >= mostVainPeriods;
  }

  /** @param lagMs null while no changes flow */
  add(lagMs: number | null, now: number): void {
    this.#least = Math.min(this.#least, lagMs ?? Infinity);
    if (now < this.#periodEnd) return;
    this.#vainPeriods = this.#least < this.#leastBefore ? 0 : this.#vainPeriods + 1;
    this.#leastBefore = this.#least;
    this.#least = Infinity;
    this.#periodEnd = now + periodMs;
  }
}
