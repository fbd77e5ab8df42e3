/** A limited amount of something, such as memory, that several tasks share. They get it in the order of their requests. */
export class Budget {
  readonly #total: number;
  #used = 0;
  readonly #waiting: { readonly amount: number; readonly go: () => void }[] = [];

  constructor(total: number) {
    this.#total = total;
  }

  /** Waits until the amount is free. More than the total is granted when nobody else has anything. */
  async take(amount: number): Promise<void> {
    if (this.#waiting.length === 0 && this.#isFree(amount)) {
      this.#used += amount;
      return;
    }
    await new Promise<void>((go) => {
      this.#waiting.push({ amount, go });
    });
  }

  give(amount: number): void {
    this.#used -= amount;
    for (
      let [next] = this.#waiting;
      next !== undefined && this.#isFree(next.amount);
      [next] = this.#waiting
    ) {
      this.#waiting.shift();
      this.#used += next.amount;
      next.go();
    }
  }

  #isFree(amount: number): boolean {
    return this.#used === 0 || this.#used + amount <= this.#total;
  }
}
