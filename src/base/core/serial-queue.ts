/** Runs operations in sequence, in the order of the calls. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();
  #isTaken = false;

  /** Whether an operation is running. */
  get isTaken(): boolean {
    return this.#isTaken;
  }

  async take<Result>(work: () => Promise<Result>): Promise<Result> {
    const turn = this.#last.then(async () => {
      this.#isTaken = true;
      try {
        return await work();
      } finally {
        this.#isTaken = false;
      }
    });
    this.#last = turn.catch(() => undefined);
    return turn;
  }

  /** Resolves when all requested operations have ended. */
  async end(): Promise<void> {
    await this.#last;
  }
}
