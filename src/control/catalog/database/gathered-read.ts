import { withDeadline } from '../../../base/core/abort.ts';

interface Gathering<Key, Value> {
  readonly keys: Set<Key>;
  readonly result: Promise<ReadonlyMap<Key, Value>>;
}

/**
 * Combines parallel requests into one read. Requests during a running read are answered by the next one, so
 * no answer is older than its request. There is never more than one read at a time.
 */
export class GatheredRead<Key, Value> {
  readonly #read: (keys: readonly Key[], signal: AbortSignal) => Promise<ReadonlyMap<Key, Value>>;
  readonly #deadlineMs: number;
  #last: Promise<unknown> = Promise.resolve();
  /** The next read, which has not started yet. */
  #next: Gathering<Key, Value> | null = null;

  /**
   * @param deadlineMs time for one read
   * @param read returns the values it finds; missing keys are left out
   */
  constructor(
    deadlineMs: number,
    read: (keys: readonly Key[], signal: AbortSignal) => Promise<ReadonlyMap<Key, Value>>,
  ) {
    this.#deadlineMs = deadlineMs;
    this.#read = read;
  }

  /** Undefined if there is no value for the key. */
  async get(key: Key, signal: AbortSignal): Promise<Value | undefined> {
    signal.throwIfAborted();
    const { keys, result } = (this.#next ??= this.#gather());
    keys.add(key);
    // Time for the running read and for the next one.
    return withDeadline(2 * this.#deadlineMs, signal, async () => (await result).get(key));
  }

  #gather(): Gathering<Key, Value> {
    const keys = new Set<Key>();
    const result = this.#last.then(() => {
      this.#next = null;
      // Without the signal of a single caller, because other callers wait for the result too.
      return withDeadline(this.#deadlineMs, undefined, (signal) => this.#read([...keys], signal));
    });
    const ignored = (): undefined => undefined;
    this.#last = result.then(ignored, ignored);
    return { keys, result };
  }
}
