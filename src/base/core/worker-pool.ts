/** Several workers that process items in parallel. */
export class WorkerPool<Worker> {
  readonly #workers: readonly Worker[];

  constructor(workers: readonly Worker[]) {
    this.#workers = workers;
  }

  /** Each free worker takes the next item. After an error no further items are taken. */
  async each<Item>(
    items: AsyncIterable<Item> | Iterable<Item>,
    work: (worker: Worker, item: Item) => Promise<void>,
  ): Promise<void> {
    const queue = oneByOne(items);
    let hasFailed = false;
    const ended = await Promise.allSettled(
      this.#workers.map(async (worker) => {
        try {
          for (;;) {
            const next = await queue.next();
            if (next.done === true || hasFailed) return;
            await work(worker, next.value);
          }
        } catch (error) {
          hasFailed = true;
          throw error;
        }
      }),
    );
    for (const end of ended) if (end.status === 'rejected') throw end.reason;
  }
}

/**
 * Works on several items in parallel. Ends when nothing is being worked on any more, also after an error: then the caller
 * can release or delete what the work has used.
 */
export async function eachAtOnce<Item>(
  items: Iterable<Item>,
  atOnce: number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const workers = new WorkerPool(Array.from({ length: atOnce }, (_, number) => number));
  await workers.each(items, (_worker, item) => work(item));
}

/** Makes any iterable safe for parallel calls: a generator queues them. */
async function* oneByOne<Item>(items: AsyncIterable<Item> | Iterable<Item>): AsyncGenerator<Item> {
  yield* items;
}

export function* chunks<Item>(items: readonly Item[], size: number): Generator<readonly Item[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size);
}

/** Opens something, such as a connection, and closes it when `work` has ended. */
export type Opener<Opened> = <T>(work: (opened: Opened) => Promise<T>) => Promise<T>;

/** Opens one after the other, and runs `work` while all are open. */
export function withAll<Opened, T>(
  [first, ...others]: readonly Opener<Opened>[],
  work: (all: readonly Opened[]) => Promise<T>,
): Promise<T> {
  return first === undefined ? work([]) : first((one) => withAll(others, (rest) => work([one, ...rest])));
}
