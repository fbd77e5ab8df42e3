import { WorkerPool } from '../../core/worker-pool.ts';
import { fittingCount, rowsOfSize } from './batch-size.ts';
import { reportProgress } from '../../core/progress.ts';

export interface Size {
  readonly rows: number;
  readonly bytes: number;
}

/** Rows between two keys: their values, or only their limits, if each target can read the values itself. */
interface Range<Key, Rows> {
  readonly rows: Rows;
  /** Null: this is the last range. */
  readonly upTo: Key | null;
  /** If it is known already. */
  readonly size?: Size;
}

/** A table, in the order of its key. */
export interface RowSource<Key, Rows> {
  /** About `count` rows. @param after null: from the beginning */
  next(after: Key | null, count: number): Promise<Range<Key, Rows>>;
}

export interface RowTarget<Rows> {
  /** Writes the rows in small transactions, and yields after each. An earlier attempt may have written some of them. */
  write(rows: Rows): AsyncIterable<Size>;
}

interface Copy<Key, Rows> {
  readonly source: RowSource<Key, Rows>;
  /** They write to the same table in parallel. */
  readonly targets: readonly RowTarget<Rows>[];
  readonly signal: AbortSignal;
  /** Rows up to this key are copied already. */
  readonly after?: Key | null;
  /** An estimate. */
  readonly bytesOfRow?: number;
  /** Called after each transaction. Its target waits meanwhile, so it can limit the speed. */
  readonly written?: (piece: Size & { readonly ms: number }) => Promise<void>;
  /** Called when all rows up to another key are copied, with their number. Null: the end. */
  readonly reached?: (key: Key | null, rows: number) => Promise<void>;
}

export async function* rangesOf<Key, Rows>(
  source: RowSource<Key, Rows>,
  start: Key | null,
  count: () => number,
): AsyncGenerator<Range<Key, Rows>> {
  let after = start;
  do {
    const range = await source.next(after, count());
    yield range;
    after = range.upTo;
  } while (after !== null);
}

/** Copies a table range by range. The rows need not be from one moment, because the changes are followed afterwards. */
export async function copyRows<Key, Rows>(copy: Copy<Key, Rows>): Promise<void> {
  const { source, targets, signal, after = null, bytesOfRow = 0, written, reached } = copy;
  let count = rowsOfSize(bytesOfRow);
  const fit = (size: Size | undefined): void => {
    if (size !== undefined && size.rows > 0) count = fittingCount(size.rows, size.bytes);
  };
  /** In the order of their keys; `rows` is null while a target works on the range. */
  const open: { readonly upTo: Key | null; rows: number | null }[] = [];
  async function* tasks() {
    for await (const range of rangesOf(source, after, () => count)) {
      signal.throwIfAborted();
      fit(range.size);
      const state: (typeof open)[number] = { upTo: range.upTo, rows: null };
      open.push(state);
      yield { range, state };
    }
  }
  await new WorkerPool(targets).each(tasks(), async (target, { range, state }) => {
    let [rows, begun] = [0, performance.now()];
    for await (const piece of target.write(range.rows)) {
      if (range.size === undefined) fit(piece);
      rows += piece.rows;
      await written?.({ ...piece, ms: performance.now() - begun });
      begun = performance.now();
    }
    state.rows = rows;
    reportProgress(signal);
    for (let [first] = open; first !== undefined && first.rows !== null; [first] = open) {
      open.shift();
      await reached?.(first.upTo, first.rows);
    }
  });
}
