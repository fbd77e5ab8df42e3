import { whenAborted } from '../../base/core/timing.ts';

/** Number of events in memory; older ones must be read from the database. */
const tailLength = 1000;

/** The newest stored events, numbered without gaps. Readers can wait for more. */
export class EventFeed<Event extends { readonly sequence: number }> {
  readonly #tail: Event[] = [];
  /** Sequence number of the event just before the tail. */
  #before: number;
  #closed = false;
  readonly #bells = new Set<() => void>();

  constructor(lastSequence: number) {
    this.#before = lastSequence;
  }

  get closed(): boolean {
    return this.#closed;
  }

  publish(events: readonly Event[]): void {
    this.#tail.push(...events);
    const surplus = this.#tail.splice(0, Math.max(0, this.#tail.length - tailLength));
    this.#before = surplus.at(-1)?.sequence ?? this.#before;
    this.#ring();
  }

  /** Ends the feed: no more events will come. */
  close(): void {
    this.#closed = true;
    this.#ring();
  }

  /** The events after the given one; undefined if they are no longer all in memory. */
  after(sequence: number): readonly Event[] | undefined {
    return sequence < this.#before ? undefined : this.#tail.slice(sequence - this.#before);
  }

  /** Resolves at the next event, at the end of the feed, or when the signal is aborted. */
  async changed(signal: AbortSignal): Promise<void> {
    if (this.#closed || signal.aborted) return;
    await new Promise<void>((resolve) => {
      const bell = (): void => {
        this.#bells.delete(bell);
        stopListening();
        resolve();
      };
      this.#bells.add(bell);
      const stopListening = whenAborted(signal, () => bell());
    });
  }

  #ring(): void {
    for (const bell of this.#bells) bell();
  }
}
