import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { GtidSet } from '../../../../../src/base/core/gtid-set.ts';
import {
  joinedPiece,
  piecesToJoin,
  type LogPiece,
} from '../../../../../src/features/backups/vault/logs/log-piece.ts';

const server = '3e11fa47-71ca-11e1-9e33-c80aa9429562';
const largest = 1_000_000;

const sizeOf = ({ start, end }: LogPiece): number => end - start;

/** Stores pieces one after the other. @returns what is left of them, and how many bytes were written for it */
function stored(sizes: readonly number[]) {
  const head = { server, number: 1, createdAt: 1, committedAt: 0, start: 0, end: 150, gtids: GtidSet.empty };
  let pieces: readonly LogPiece[] = [head];
  let written = 0;
  for (const [index, size] of sizes.entries()) {
    const start = pieces.at(-1)?.end ?? 0;
    const gtids = GtidSet.parse(`${server}:${String(index + 1)}`);
    pieces = [...pieces, { ...head, committedAt: index, start, end: start + size, gtids }];
    written += size;
    for (;;) {
      const [first, ...others] = piecesToJoin(pieces, largest);
      if (first === undefined) break;
      const joined = joinedPiece([first, ...others]);
      pieces = pieces.toSpliced(pieces.indexOf(first), 1 + others.length, joined);
      written += sizeOf(joined);
    }
  }
  return { pieces, written };
}

it('keeps few pieces of a log, and rewrites each byte only a few times', async () => {
  const size = fc.oneof(fc.integer({ min: 100, max: 5000 }), fc.integer({ min: 100, max: largest }));
  await fc.assert(
    fc.property(fc.array(size, { minLength: 1, maxLength: 300, size: 'max' }), (sizes) => {
      const { pieces, written } = stored(sizes);
      const total = sizes.reduce((sum, one) => sum + one, 0);
      // Up to seven small ones can remain before each large one.
      expect(pieces.length).toBeLessThan(40 + (16 * total) / largest);
      expect(written).toBeLessThan(6 * total + largest);
      expect(pieces.every((piece) => sizeOf(piece) <= largest)).toBe(true);
      expect(pieces.slice(1).every(({ start }, index) => start === pieces[index]?.end)).toBe(true);
      const last = pieces.at(-1);
      expect(last?.committedAt).toBe(sizes.length - 1);
      const all = GtidSet.parse(`${server}:1-${String(sizes.length)}`);
      expect(pieces.reduce((sum, { gtids }) => sum.union(gtids), GtidSet.empty)).toEqual(all);
    }),
    { numRuns: 20, endOnFailure: true },
  );
});
