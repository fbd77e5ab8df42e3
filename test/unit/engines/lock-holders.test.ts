import { expect, test } from 'vitest';
import { mustWait } from '../../../src/base/engines/mysql/replication/lock-holders.ts';

test.each([
  // LOCK TABLES … READ blocks a write; a query does not.
  ['TABLE', 'SHARED_WRITE', 'SHARED_READ_ONLY', true],
  ['TABLE', 'SHARED_WRITE', 'SHARED_READ', false],
  // DDL waits for queries.
  ['TABLE', 'EXCLUSIVE', 'SHARED_READ', true],
  ['TABLE', 'SHARED_UPGRADABLE', 'SHARED_READ', false],
  // FLUSH TABLES WITH READ LOCK and LOCK INSTANCE FOR BACKUP block it, but other writes do not.
  ['GLOBAL', 'INTENTION_EXCLUSIVE', 'SHARED', true],
  ['BACKUP LOCK', 'INTENTION_EXCLUSIVE', 'SHARED', true],
  ['SCHEMA', 'INTENTION_EXCLUSIVE', 'INTENTION_EXCLUSIVE', false],
])('on a %s, %s waits for %s: %s', (type, wanted, held, waits) => {
  expect(mustWait(type, wanted, held)).toBe(waits);
});
