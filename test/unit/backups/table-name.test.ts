import { expect, test } from 'vitest';
import { parseTables, tablesText } from '../../../src/base/core/parameters/table-name.ts';

test.each([
  ['shop_$$_public.orders', 'table', { database: 'shop', schema: 'public', table: 'orders' }],
  ['shop_$$_public.a.b', 'table', { database: 'shop', schema: 'public', table: 'a.b' }],
  ['shop_$$_public', 'schema', { database: 'shop', schema: 'public', table: null }],
  ['shop', 'db', { database: 'shop', schema: null, table: null }],
] as const)('%s is a %s', (text, scope, tables) => {
  expect(parseTables(text, scope)).toEqual(tables);
  expect(tablesText(tables)).toBe(text);
});

test('db.schema.table is the same table, and the full form is for names with dots', () => {
  const tables = { database: 'shop', schema: 'public', table: 'orders' };
  expect(parseTables('shop.public.orders', 'table')).toEqual(tables);
  expect(parseTables('shop.public', 'schema')).toEqual({ ...tables, table: null });
});

test.each([
  ['shop.public."order"', 'table', ['shop', 'public', 'order']],
  ['shop."Billing"."Line Item"', 'table', ['shop', 'Billing', 'Line Item']],
  ['shop.Billing.Line Item', 'table', ['shop', 'Billing', 'Line Item']],
  ['"a.b"."c.d"."e"".f"', 'table', ['a.b', 'c.d', 'e".f']],
  ['shop.public."a_$$_b"', 'table', ['shop', 'public', 'a_$$_b']],
  ['shop.public.5"', 'table', ['shop', 'public', '5"']],
  ['shop_$$_public."order"', 'table', ['shop', 'public', '"order"']],
  ['shop."a.b"', 'schema', ['shop', 'a.b', null]],
  ['"My Shop"', 'db', ['My Shop', null, null]],
  ['"""x"""', 'db', ['"x"', null, null]],
] as const)(
  '%s is read, and stored without a change of meaning',
  (text, scope, [database, schema, table]) => {
    const tables = { database, schema, table };
    expect(parseTables(text, scope)).toEqual(tables);
    expect(parseTables(tablesText(tables), scope)).toEqual(tables);
  },
);

test.each([
  ['shop', 'table'],
  ['public.orders', 'table'],
  ['shop..orders', 'table'],
  ['a.shop.public.orders', 'table'],
  ['shop_$$_public', 'table'],
  ['shop_$$_.orders', 'table'],
  ['shop_$$_public.', 'table'],
  ['shop_$$_public', 'db'],
  ['_$$_public.orders', 'table'],
  ['', 'db'],
  ['shop."public.orders"', 'table'],
  ['shop.public."orders', 'table'],
  ['shop.public.""', 'table'],
] as const)('%j is no %s', (text, scope) => {
  expect(parseTables(text, scope)).toBeUndefined();
});
