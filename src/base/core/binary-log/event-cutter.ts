import { eventHeader } from './log-events.ts';

/** Finds the events in bytes that arrive in parts of any size. */
export class EventCutter {
  #parts: Uint8Array[] = [];
  #bytes = 0;
  #needed: number = eventHeader.bytes;

  get isWithinEvent(): boolean {
    return this.#bytes > 0;
  }

  /** @param part must not change afterwards */
  add(part: Uint8Array): void {
    this.#parts.push(part);
    this.#bytes += part.length;
  }

  /**
   * The events that have become complete, with their headers.
   * @throws RangeError
   */
  take(): readonly Buffer[] {
    if (this.#bytes < this.#needed) return [];
    const events: Buffer[] = [];
    let rest = Buffer.concat(this.#parts);
    for (;;) {
      const needed =
        rest.length < eventHeader.bytes ? eventHeader.bytes : rest.readUInt32LE(eventHeader.lengthAt);
      if (needed < eventHeader.bytes) throw new RangeError('an event of a binary log is damaged');
      if (rest.length < needed) {
        [this.#parts, this.#bytes, this.#needed] = [[rest], rest.length, needed];
        return events;
      }
      events.push(rest.subarray(0, needed));
      rest = rest.subarray(needed);
    }
  }
}
