import { expect, test } from 'vitest';
import { maskedStatement } from '../../../src/base/core/masked-statement.ts';

test.each([
  'SET app.keys = first, /* the new one */ sesame',
  'SET app.keys = first, -- the new one\n sesame',
  'SET app.keys = first /* the old one */, sesame',
  'SET app.key = open sesame',
  'ALTER DATABASE d SET app . key TO sesame',
  'set\tsession\napp.key=sesame;',
])('%j keeps no value', (statement) => {
  expect(maskedStatement(statement)).not.toContain('sesame');
});

test.each([
  'UPDATE people SET address.city = upper(town), is_admin = true WHERE id = 1',
  'ALTER ROLE r SET kluster.allow_moves = off',
  'ALTER ROLE r SET app.key TO DEFAULT',
  'ALTER TABLE t SET (toast.autovacuum_enabled = off)',
])('%j has no secret, and stays as it is', (statement) => {
  expect(maskedStatement(statement)).toBe(statement);
});

test.each([
  '-- SET a.b =\nDELETE FROM"people"',
  '/* SET a.b = "*/ DELETE FROM people /*" */',
  'WITH "SET a.b = x" AS (DELETE FROM people) SELECT 1 AS "y"',
])('SET in a comment or a name does not hide what %j does', (statement) => {
  expect(maskedStatement(statement)).toContain('DELETE FROM');
});
