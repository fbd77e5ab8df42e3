/** Measures when each phase of a short operation ended, in ms since its start. */
export class PhaseClock {
  #startedAt = performance.now();
  readonly #marks: { readonly name: string; readonly ms: number }[] = [];

  /** Restarts the clock. */
  start(): void {
    this.#startedAt = performance.now();
  }

  mark(name: string): void {
    this.#marks.push({ name, ms: Math.round(performance.now() - this.#startedAt) });
  }

  /** Milliseconds from the start to the last of the named phases. */
  msUntil(names: readonly string[]): number {
    return Math.max(0, ...this.#marks.flatMap(({ name, ms }) => (names.includes(name) ? [ms] : [])));
  }

  /** For example `closed after 20 ms, recorded after 31 ms`. */
  text(): string {
    return this.#marks.map(({ name, ms }) => `${name} after ${String(ms)} ms`).join(', ');
  }
}
