import { expect, test } from 'vitest';
import { parseParameters } from '../../../src/base/core/parameters/parse.ts';
import type { ShardedTable } from '../../../src/base/engines/postgres/sharded-tables.ts';
import { namedTables } from '../../../src/features/moves/missions/expand-cluster/named-tables.ts';
import { expandParas } from '../../../src/features/moves/missions/expand-cluster/parameters.ts';
import { parsePairs } from '../../../src/features/moves/missions/repartition/table-pairs.ts';

const known = (
  [
    ['public', 'order'],
    ['Billing', 'Line Item'],
    ['a.b', 'c,"d'],
    ['public', 'odd'],
    ['public', '"odd"'],
    ['public', 'part1'],
  ] as const
).map(([schema, name], relation): ShardedTable => ({
  homeDatabase: 'shop',
  schema,
  name,
  relation,
  database: `shop_$$_${schema}`,
  table: name,
  shard: 1,
  managed: true,
  linked: [],
  partitionOf: name === 'part1' ? ['public.Events'] : [],
}));

function chosen(list: string): readonly string[] {
  const parsed = parseParameters(expandParas, {
    cluster_id: 1,
    src_shard_id: 1,
    dst_shard_id: 2,
    table_list: list,
  });
  const names = parsed.ok ? (parsed.value.table_list ?? []) : [];
  return namedTables({ names, shard: 1, withLinked: false }, known).map(({ name }) => name);
}

test.each([
  ['shop.public."order", shop."Billing"."Line Item"', ['order', 'Line Item']],
  ['shop.Billing.Line Item', ['Line Item']],
  ['shop."a.b"."c,""d",shop_$$_public."order"', ['c,"d', 'order']],
  ['shop.public."odd",shop.public.odd', ['"odd"', 'odd']],
  ['shop.public."Events"', ['part1']],
])('the list %s names its tables', (list, names) => {
  expect(chosen(list)).toEqual(names);
});

test.each([
  ['public.order', /form db\.schema\.table.*similar: shop\.public\.order/],
  ['shop.public."order', /form db\.schema\.table/],
  ['shp.public.order', /no database shp .*similar: shop\.public\.order/],
  ['shop.billing.line item', /no schema shop\.billing .*similar: shop\."Billing"\."Line Item"/],
  ['shop.public.events', /none with this name.*similar: shop\.public\.Events/],
  ['shop.public.a_view', /must be a table on a shard.*views are not on shards\)(?!; similar)/],
])('the error for %s says what is wrong', (list, message) => {
  expect(() => chosen(list)).toThrow(message);
});

test('quotes protect the separators of repartition_tables', () => {
  expect(parsePairs('a.s."x,y"=>a.s."u=>v", a.s.t => a."S".t', true)).toMatchObject({
    pairs: [
      { from: { name: 'x,y' }, to: { name: 'u=>v' } },
      { from: { name: 't' }, to: { schema: 'S' } },
    ],
  });
});
