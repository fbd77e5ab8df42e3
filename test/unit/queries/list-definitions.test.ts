import { expect, test } from 'vitest';
import { schemaOf } from '../../../src/control/queries/list-definitions.ts';

test.each([
  ['shop', '"$user", public', 'shop'],
  ['', '"$user", public', 'public'],
  ['', 'sales, public', 'sales'],
  ['', 'pg_catalog, "odd, ""name"""', 'odd, "name"'],
  ['', '', 'public'],
])('an object with the schema %j and the search path %s is in %s', (named, searchPath, schema) => {
  expect(schemaOf(named, searchPath)).toBe(schema);
});
