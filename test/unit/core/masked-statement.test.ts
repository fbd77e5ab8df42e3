import { expect, test } from 'vitest';
import { maskedStatement } from '../../../src/base/core/masked-statement.ts';

test.each([
  ["ALTER ROLE a PASSWORD 'it''s me'", "ALTER ROLE a PASSWORD '…'"],
  [String.raw`SELECT E'a\'b', 'c\', 1`, "SELECT '…', '…', 1"],
  ['DO $x$ BEGIN PERFORM $$1$$; END $x$; SELECT 2', "DO '…'; SELECT 2"],
  [`SELECT "it's" FROM t -- it's\nWHERE a = 'b'`, `SELECT "it's" FROM t -- it's\nWHERE a = '…'`],
  [`/* it's */ SELECT 'b'`, `/* it's */ SELECT '…'`],
  ["/* /* */ ' */ ALTER ROLE a PASSWORD 'x'", '…'],
  ["SELECT 'not closed", "SELECT '…'"],
  ['SELECT $1, a$b FROM t', 'SELECT $1, a$b FROM t'],
])('no string constant of %s remains', (statement, masked) => {
  expect(maskedStatement(statement)).toBe(masked);
});
