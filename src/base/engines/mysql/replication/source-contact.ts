/**
 * In ms; a source sends at least a heartbeat every 500 ms. A replica without any data for this time has lost
 * contact.
 */
export const freshHeartbeatMs = 1600;

export interface ContactReport {
  /**
   * Time since the last heartbeat, or since the start or end of the last transaction; null if there was none
   * yet.
   */
  readonly silentMs: number | null;
  /** Bytes received so far during a transaction; null between transactions. */
  readonly arriving: number | null;
}

/**
 * Detects whether a replica has contact with its source during long transactions. A source sends no
 * heartbeats while it sends a transaction, and the server reports only the start of a transaction, not its
 * progress. So the growth of the received bytes between two checks counts as contact.
 */
export class SourceContact {
  #bytes: number | null = null;
  #grownAt = 0;

  /**
   * Evaluates the values of one check. `now` is from performance.now().
   * @returns milliseconds since the last contact with the source; null if there was none yet
   */
  note({ silentMs, arriving }: ContactReport, now: number): number | null {
    if (arriving === null || silentMs === null) {
      this.#bytes = null;
      return silentMs;
    }
    if (arriving !== this.#bytes) {
      this.#bytes = arriving;
      // The start of a new transaction counts as contact. For an older one the time of the last byte is
      // unknown, so contact is assumed.
      this.#grownAt = silentMs < freshHeartbeatMs ? now - silentMs : now;
    }
    return Math.min(silentMs, now - this.#grownAt);
  }
}
