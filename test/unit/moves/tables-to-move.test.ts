import { describe, expect, it } from 'vitest';
import type { TableUse } from '../../../src/moves/engines/mysql/table-use.ts';
import type { ShardedTable } from '../../../src/engines/postgres/sharded-tables.ts';
import { candidatesOf } from '../../../src/moves/queries/tables-to-move.ts';

const database = 'shop_$$_public';

function table(name: string, more: Partial<ShardedTable> = {}): ShardedTable {
  const place = { homeDatabase: 'shop', schema: 'public', name, database, table: name };
  return { ...place, relation: 1, shard: 1, managed: true, linked: [], partitionOf: [], ...more };
}

const use = (name: string, bytes: number, accesses: number, changedAt = 0): TableUse => ({
  database,
  table: name,
  bytes,
  rows: 0,
  accesses,
  changedAt,
});

const wish = { shard: 1, policy: 'top_size', taken: () => null } as const;

describe('tables that are proposed for a move', () => {
  it('come by size or by accesses, and only from the shard', () => {
    const tables = [table('large'), table('busy'), table('elsewhere', { shard: 2 })];
    const uses = [use('busy', 1, 500), use('large', 900, 3), use('elsewhere', 9999, 9999)];
    const named = (policy: 'top_size' | 'top_hit') =>
      candidatesOf(tables, uses, { ...wish, policy }).candidates.map(({ text }) => text);
    expect(named('top_size')).toEqual([`shop.${database}.large`, `shop.${database}.busy`]);
    expect(named('top_hit')).toEqual([`shop.${database}.busy`, `shop.${database}.large`]);
  });

  it('are sorted by their last change if the server counts no accesses, and the answer says so', () => {
    const uses = [use('old', 900, 0, 5), use('new', 1, 0, 6)];
    const found = candidatesOf([table('old'), table('new')], uses, { ...wish, policy: 'top_hit' });
    expect(found.measure).toBe('last change');
    expect(found.candidates[0]?.tables.map(({ name }) => name)).toEqual(['new']);
  });

  it('exclude tables that cannot be moved, with the reason', () => {
    const tables = [table('mirrored', { shard: 'all' }), table('foreign', { managed: false })];
    const found = candidatesOf(tables, [use('mirrored', 1, 1), use('foreign', 1, 1)], wish);
    expect(found.candidates).toEqual([]);
    expect(found.leftOut.map(({ text }) => text)).toEqual([`shop.${database}.foreign`]);
  });

  it('exclude tables that another job moves, and those linked to them', () => {
    const tables = [
      table('parents', { relation: 7, linked: [8] }),
      table('children', { relation: 8, linked: [7] }),
      table('free'),
    ];
    const uses = [use('parents', 20, 1), use('children', 20, 1), use('free', 1, 1)];
    const taken = ({ name }: ShardedTable) => (name === 'children' ? 'job 35 moves it' : null);
    const { candidates, leftOut } = candidatesOf(tables, uses, { ...wish, taken });
    expect(candidates.map(({ text }) => text)).toEqual([`shop.${database}.free`]);
    expect(leftOut.map(({ reason }) => reason)).toEqual([
      `foreign keys link it to shop.${database}.children`,
      'job 35 moves it',
    ]);
  });

  it('come together when foreign keys link them, and count as one', () => {
    const tables = [
      table('large'),
      table('parents', { relation: 7, linked: [8] }),
      table('children', { relation: 8, linked: [7, 9] }),
      table('grandchildren', { relation: 9, linked: [8] }),
    ];
    const uses = [
      use('large', 50, 1),
      use('parents', 20, 1),
      use('children', 20, 1),
      use('grandchildren', 20, 1),
    ];
    const { candidates } = candidatesOf(tables, uses, wish);
    expect(candidates.map(({ tables: group, use: { bytes } }) => [group.length, bytes])).toEqual([
      [3, 60],
      [1, 50],
    ]);
  });
});
