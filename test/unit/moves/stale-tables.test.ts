import { expect, test } from 'vitest';
import type { IndexedTable } from '../../../src/base/engines/postgres/indexes.ts';
import { staleTables } from '../../../src/features/indexes/queries/index-work.ts';

/** The table as a compute node sees it. */
const seen = (states: Readonly<Record<string, string>>): readonly IndexedTable[] => [
  {
    homeDatabase: 'shop',
    schema: 'public',
    name: 'Line.Item',
    rows: 0,
    hasColumns: true,
    lacksStamps: false,
    flawed: Object.entries(states).map(([name, state]) => ({
      name,
      state,
      reason: '',
      isOfConstraint: false,
    })),
  },
];

const name = 'shop.public."Line.Item"';

test.each([
  { what: 'an earlier index', nodes: [seen({ a: 'earlier' })], stale: [name] },
  { what: 'an unusable index', nodes: [seen({ a: 'unusable' })], stale: [] },
  {
    what: 'an index that no node can use',
    nodes: [seen({ a: 'outdated' }), seen({ a: 'outdated' })],
    stale: [name],
  },
  { what: 'an index that one node still uses', nodes: [seen({ a: 'outdated' }), seen({})], stale: [] },
  { what: 'an index for each node', nodes: [seen({ a: 'outdated' }), seen({ b: 'outdated' })], stale: [] },
])('a table with $what is rebuilt: $stale', ({ nodes, stale }) => {
  expect(staleTables(nodes)).toEqual(stale);
});
