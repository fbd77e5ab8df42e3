import { describe, expect, it } from 'vitest';
import type { TableUse } from '../../../src/base/engines/mysql/table-use.ts';
import type { ShardedTable } from '../../../src/base/engines/postgres/sharded-tables.ts';
import { groupsOf, loadsOf } from '../../../src/features/moves/missions/rebalance/plan-moves.ts';
import { separationNotes } from '../../../src/control/queries/tables/moving-units.ts';
import { candidatesOf } from '../../../src/control/queries/tables/tables-to-move.ts';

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

describe('partitions of a group', () => {
  const partition = (name: string, relation: number, id: number, more: Partial<ShardedTable> = {}) =>
    table(name, {
      relation,
      group: { id, isByHash: true },
      partitionOf: [`public.${name.slice(0, 1)}`],
      ...more,
    });
  const tables = [
    partition('a0', 1, 1),
    partition('a1', 2, 2),
    partition('b0', 3, 1, { linked: [5] }),
    partition('b1', 4, 2),
    table('kind', { relation: 5, linked: [3] }),
    partition('c1', 6, 2, { shard: 2 }),
    partition('a1', 2, 2, { homeDatabase: 'other', database: 'other_$$_public' }),
  ];
  const uses = [use('a0', 1, 0), use('a1', 20, 0), use('b0', 300, 0), use('b1', 4000, 0), use('kind', 5, 0)];

  it('are proposed together, with the tables that foreign keys connect, and with the sum of their sizes', () => {
    const { candidates } = candidatesOf(tables, uses, wish);
    expect(candidates.map((one) => [one.tables.map(({ name }) => name).join(), one.use.bytes])).toEqual([
      ['a1,b1', 4020],
      ['a0,b0,kind', 306],
    ]);
  });

  it('stay if a job holds one of them', () => {
    const taken = ({ name }: ShardedTable) => (name === 'b1' ? 'job 7 moves it' : null);
    expect(candidatesOf(tables, uses, { ...wish, taken }).leftOut).toContainEqual({
      text: `shop.${database}.a1`,
      reason: `a group of partitions links it to shop.${database}.b1`,
    });
  });

  it('are one load, which attracts the rest of its group unless foreign keys tie it to another one', () => {
    const groups = (known: readonly ShardedTable[]) =>
      loadsOf(groupsOf(known, 1), { shard: 1, uses, by: 'size' }).map(({ weight, group }) => [weight, group]);
    expect(groups(tables)).toEqual([
      [306, '1 shop'],
      [4020, '2 shop'],
      [0, '2 other'],
    ]);
    const tied = [
      partition('a0', 1, 1, { linked: [5] }),
      partition('a1', 2, 2, { linked: [5] }),
      table('kind', { relation: 5, linked: [1, 2] }),
    ];
    expect(groups(tied)).toEqual([[26, undefined]]);
  });

  it('are named in a warning if a move leaves them behind', () => {
    const named = (...names: string[]) =>
      tables.filter(({ name, homeDatabase }) => homeDatabase === 'shop' && names.includes(name));
    expect(separationNotes(named('a1'), tables)).toEqual([
      expect.stringContaining('move shop.public.b1 too'),
    ]);
    expect(separationNotes(named('a1', 'b1'), tables)).toEqual([]);
  });
});
