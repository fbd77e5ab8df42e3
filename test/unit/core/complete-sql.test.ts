import { expect, it } from 'vitest';
import { completeSql } from '../../../src/base/core/complete-sql.ts';

const tables = [
  { name: 'orders', columns: ['id', 'item', '"Order Date"'] },
  { name: 'customers', columns: ['id', 'city'] },
];

/** The caret is at `|`. */
const suggested = (text: string): readonly string[] =>
  completeSql(text.replace('|', ''), text.indexOf('|'), tables);

it.each([
  ['sel|', ['select']],
  ['SEL|', ['SELECT']],
  ['SELECT * FROM cu|', ['customers']],
  // Columns of the tables that are named, also after the caret, and before everything else.
  ['SELECT i| FROM orders', ['id', 'item', 'inner', 'is', 'in', 'ilike', 'intersect', 'insert']],
  ['SELECT ci| FROM customers', ['city']],
  ['SELECT ci| FROM orders', []],
  ['SELECT c.| FROM orders AS o JOIN customers c ON true', ['id', 'city']],
  ['SELECT o.ord| FROM orders AS o', ['"Order Date"']],
  ['SELECT unknown.| FROM orders', []],
  ["SELECT 'sel|", []],
  ['SELECT |', []],
  ['SELECT * FROM orders|', []],
])('completes %s', (text, expected) => {
  expect(suggested(text)).toEqual(expected);
});
