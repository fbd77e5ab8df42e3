export interface Timeline {
  readonly pauseMs: number;
  readonly parts: Readonly<Record<string, number>>;
}

/** Measures how long applications wait, in total and for each part. Parts may run at the same time. */
export class Pause {
  readonly #parts: Record<string, number> = {};
  #began: number | undefined;
  #ended = 0;

  async part<T>(name: string, run: () => Promise<T>): Promise<T> {
    const from = performance.now();
    this.#began ??= from;
    const result = await run();
    this.end(name, from);
    return result;
  }

  /** Ends a part that has begun at `from`. */
  end(name: string, from: number): void {
    this.#ended = performance.now();
    this.#parts[name] = Math.round(this.#ended - from);
  }

  get timeline(): Timeline {
    return { pauseMs: Math.round(this.#ended - (this.#began ?? this.#ended)), parts: this.#parts };
  }
}
