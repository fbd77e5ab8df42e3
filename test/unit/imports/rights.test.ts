import { expect, it } from 'vitest';
import {
  defaultRightsStatements,
  rightsStatements,
} from '../../../src/features/imports/engines/postgres/definitions/rights.ts';

it.each([
  [150_000, 'SELECT'],
  [170_000, 'SELECT, MAINTAIN'],
])('on version %i, an owner from an older source gets %s', (version, privileges) => {
  const grants = [{ grantee: 'app', grantor: 'app', privilege: 'SELECT', column: null, isGrantable: false }];
  const defaults = { oid: 1, role: 'app', schema: null, objects: 'TABLES', grants };
  expect(defaultRightsStatements(defaults, version).at(-1)).toContain(
    `GRANT ${privileges} ON TABLES TO "app"`,
  );
  const view = {
    id: 'pg_class/1',
    alterAs: 'MATERIALIZED VIEW',
    grantAs: 'TABLE',
    identity: 'sales',
    owner: 'app',
  };
  expect(rightsStatements({ ...view, isUsual: false, ownerHasAll: false, grants }, version).at(-1)).toBe(
    `GRANT ${privileges} ON TABLE sales TO "app"`,
  );
});
