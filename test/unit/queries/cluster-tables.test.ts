import { expect, it } from 'vitest';
import type { TableUse } from '../../../src/base/engines/mysql/table-use.ts';
import type { ShardedTable } from '../../../src/base/engines/postgres/sharded-tables.ts';
import { shardId } from '../../../src/base/core/ids.ts';
import { combineTables } from '../../../src/control/queries/tables/cluster-tables.ts';

const database = 'shop_$$_public';

function table(relation: number, name: string, more: Partial<ShardedTable> = {}): ShardedTable {
  const place = { homeDatabase: 'shop', schema: 'public', name, database, table: name };
  return { ...place, relation, shard: 1, managed: true, linked: [], partitionOf: [], ...more };
}

const use = (name: string, bytes: number): TableUse => ({
  database,
  table: name,
  bytes,
  rows: 7,
  accesses: 10,
  changedAt: 0,
});

const shard = (id: number) => ({ id: shardId(id), name: `shard_${String(id)}` });

it('the tables of a cluster come by size, with their shard and what must move with them', () => {
  const known = [
    table(1, 'orders'),
    table(2, 'items', { linked: [1] }),
    table(3, 'countries', { shard: 'all' }),
    table(4, 'old', { shard: 2 }),
  ];
  const read = [
    {
      shard: shard(1),
      uses: [use('orders', 5), use('items', 9), use('countries', 1), use('no table', 99)],
      error: null,
    },
    { shard: shard(2), uses: [use('countries', 1), use('old', 7)], error: null },
    { shard: shard(3), uses: [], error: 'it does not answer' },
  ];
  const { shards, tables, complete } = combineTables(known, read, 3);
  expect(tables.map(({ name, shard_id: on, linked }) => [name, on, linked])).toEqual([
    ['items', 1, ['shop.public.orders']],
    ['old', 2, []],
    ['orders', 1, []],
  ]);
  expect(complete).toBe(false);
  expect(shards.map(({ tables: count, bytes, error }) => [count, bytes, error])).toEqual([
    [3, 15, null],
    [2, 8, null],
    [0, 0, 'it does not answer'],
  ]);
  const mirrored = combineTables(known, read, 100).tables.filter(({ name }) => name === 'countries');
  expect(mirrored.map(({ immovable }) => immovable)).toEqual([
    'it is a mirrored table',
    'it is a mirrored table',
  ]);
});

it('the links of the shown tables are found without a search through all tables for each', () => {
  let reads = 0;
  const known = Array.from({ length: 500 }, (_, index) => ({
    ...table(index, `t${String(index)}`),
    get relation() {
      reads += 1;
      return index;
    },
  }));
  const uses = known.map(({ name }) => use(name, 1));
  expect(combineTables(known, [{ shard: shard(1), uses, error: null }], 100).tables).toHaveLength(100);
  expect(reads).toBeLessThan(5 * known.length);
});
