import { expect, it } from 'vitest';
import { BranchAges } from '../../../src/base/core/global-transaction.ts';

it('counts since a branch was first seen, and starts again if it was missing meanwhile', () => {
  const ages = new BranchAges();
  expect([...ages.see(['a'], 1000)]).toEqual([['a', 0]]);
  expect([...ages.see(['a', 'b'], 4000)]).toEqual([
    ['a', 3000],
    ['b', 0],
  ]);
  expect([...ages.see(['b'], 5000)]).toEqual([['b', 1000]]);
  expect([...ages.see(['a', 'b'], 6000)]).toEqual([
    ['a', 0],
    ['b', 2000],
  ]);
});
