import { expect, test } from 'vitest';
import { GtidSet } from '../../../src/base/core/gtid-set.ts';
import { requireStored } from '../../../src/features/backups/manager/metadata/plan-logs.ts';

const place = { folder: 'shop/shard_1' };
const missing = GtidSet.parse('3e11fa47-71ca-11e1-9e33-c80aa9429562:5-7');
const reaches = Date.parse('2026-12-17T12:30:14Z') * 1000;

test('a time after the last stored commit is refused while the shard has more', () => {
  const later = { missing, reaches, until: reaches + 1 };
  expect(() => requireStored(later, place)).toThrow(/stored until 2026-12-17 12:30:14, and 3 later/);
  expect(() => requireStored({ ...later, until: reaches }, place)).not.toThrow();
  expect(() => requireStored({ ...later, missing: GtidSet.empty }, place)).not.toThrow();
});
