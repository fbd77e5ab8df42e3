import { expect, it } from 'vitest';
import { mostBytes, smallPieces } from '../../../src/base/changes/pipeline/batch-size.ts';

it('rows are divided into pieces that fit into a transaction, and a very long row is alone', () => {
  const rows = [0.1, 0.4, 0.4, 0.4, 1.5, 0, 0].map((share, id) => ({
    id,
    values: ['x'.repeat(share * mostBytes), null],
  }));
  const pieces = [...smallPieces(rows)].map((piece) => piece.map(({ id }) => id));
  expect(pieces).toEqual([[0, 1, 2], [3], [4], [5, 6]]);
  expect([...smallPieces([])]).toEqual([]);
});
