/** Nonces of accepted requests. Each is kept until the signature of its request has expired. */
export class NonceMemory {
  readonly #expiries = new Map<string, number>();

  /** Records a nonce; false if it was used before. */
  use(nonce: string, expiresAt: number, now: number): boolean {
    this.#forgetExpired(now);
    if (this.#expiries.has(nonce)) return false;
    this.#expiries.set(nonce, expiresAt);
    return true;
  }

  get size(): number {
    return this.#expiries.size;
  }

  /**
   * A Map keeps the order of insertion, so the oldest nonces come first. The clocks of managers differ only
   * slightly.
   */
  #forgetExpired(now: number): void {
    for (const [nonce, expiresAt] of this.#expiries) {
      if (expiresAt >= now) return;
      this.#expiries.delete(nonce);
    }
  }
}
