import { expect, test } from 'vitest';
import { fullTableName, parseTables, tablesText } from '../../../src/backups/core/table-name.ts';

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
  expect(fullTableName('shop.public.orders')).toBe('shop_$$_public.orders');
  expect(fullTableName('shop_$$_public.a.b')).toBe('shop_$$_public.a.b');
});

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
] as const)('%j is no %s', (text, scope) => {
  expect(parseTables(text, scope)).toBeUndefined();
});
