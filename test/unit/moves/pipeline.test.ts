import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { firstDifferences } from '../../../src/base/changes/pipeline/compare.ts';
import { copyRows, type RowSource, type RowTarget } from '../../../src/base/changes/pipeline/copy.ts';
import {
  Follower,
  type ChangeSource,
  type ChangeTarget,
  type Read,
} from '../../../src/base/changes/pipeline/follow.ts';

const { signal } = new AbortController();
const numbers = (first: number, last: number): readonly number[] =>
  Array.from({ length: last - first + 1 }, (_, index) => first + index);

/** Its rows are their own keys. */
const tableOf = (last: number): RowSource<number, readonly number[]> => ({
  next(after, count) {
    const rows = numbers((after ?? 0) + 1, Math.min(last, (after ?? 0) + count));
    return Promise.resolve({ rows, upTo: rows[count - 1] ?? null });
  },
});

describe('a copy', () => {
  /** @param turns how slow it is */
  const targetOf = (stored: number[], turns: number, bytesOfRow = 10): RowTarget<readonly number[]> => ({
    async *write(rows) {
      for (let left = turns; left > 0; left -= 1) await turn();
      stored.push(...rows);
      yield { rows: rows.length, bytes: rows.length * bytesOfRow };
    },
  });

  it('reports a key only when all rows before it are written, so it can continue there', async () => {
    const stored: number[] = [];
    const keys: (number | null)[] = [];
    let total = 0;
    await copyRows({
      source: tableOf(9000),
      targets: [targetOf(stored, 7), targetOf(stored, 1)],
      after: 100,
      signal,
      reached(key, rows) {
        expect(stored.filter((row) => row <= (key ?? 9000))).toHaveLength((key ?? 9000) - 100);
        keys.push(key);
        total += rows;
        return Promise.resolve();
      },
    });
    expect(stored).not.toEqual(numbers(101, 9000));
    expect(stored.toSorted((one, other) => one - other)).toEqual(numbers(101, 9000));
    expect([keys.at(-1), total]).toEqual([null, 8900]);
  });

  it('reports nothing behind a range that has failed', async () => {
    const keys: (number | null)[] = [];
    const failing: RowTarget<readonly number[]> = {
      async *write(rows) {
        yield* targetOf([], 5).write(rows.slice(1));
        throw new Error('lost');
      },
    };
    const reached = (key: number | null) => Promise.resolve(void keys.push(key));
    const copy = copyRows({ source: tableOf(100), targets: [failing, targetOf([], 1)], signal, reached });
    await expect(copy).rejects.toThrow('lost');
    expect(keys).toEqual([]);
  });

  it('takes fewer rows at once when they are large', async () => {
    const sizes: number[] = [];
    const written = ({ rows }: { readonly rows: number }) => Promise.resolve(void sizes.push(rows));
    await copyRows({ source: tableOf(55), targets: [targetOf([], 0, 500_000)], signal, written });
    expect(sizes).toEqual([50, 2, 2, 1]);
  });
});

describe('a comparison', () => {
  const differing = (rows: readonly number[]) => Promise.resolve(rows.filter((row) => row % 1100 === 0));

  it('ends at the first range that differs', async () => {
    expect(await firstDifferences({ source: tableOf(5000), differing })).toEqual([1100]);
    expect(await firstDifferences({ source: tableOf(1099), differing })).toEqual([]);
  });

  it('of changing tables leaves out what the changes explain', async () => {
    const confirm = (rows: readonly number[]) => Promise.resolve(rows.filter((row) => row > 4000));
    expect(await firstDifferences({ source: tableOf(5000), differing, confirm })).toEqual([4400]);
    expect(await firstDifferences({ source: tableOf(4000), differing, confirm })).toEqual([]);
  });
});

describe('a follower', () => {
  type Outcome = Awaited<ReturnType<ChangeTarget<string, null>['commit']>>;

  /** What source and target are asked to do until the end. */
  async function follow(reads: Read[], outcomes: Outcome[]): Promise<readonly string[]> {
    const calls: string[] = [];
    const source: ChangeSource<string, null> = {
      async read(writer) {
        const read = reads.shift() ?? expect.fail('it has read behind the end');
        await writer.change([read]);
        return read;
      },
      release: () => void calls.push('release'),
    };
    const target: ChangeTarget<string, null> = {
      begin: () => undefined,
      change: (changes) => void calls.push(...changes),
      commit(mustStore) {
        calls.push(mustStore ? 'store' : 'commit');
        return Promise.resolve(outcomes.shift() ?? { isStored: mustStore });
      },
    };
    await new Follower(source, target, signal).toEnd(1, () => undefined);
    return calls;
  }

  it('stores the position at first and at last, and only then lets the source forget changes', async () => {
    const calls = await follow(['some', 'nothing', 'last'], []);
    expect(calls.join(' ')).toBe('some store release nothing commit last store release');
  });

  it('reads more changes after a conflict', async () => {
    const calls = await follow(['last', 'last'], [{ conflict: new Error('duplicate') }]);
    expect(calls.join(' ')).toBe('last store last store release');
  });
});
