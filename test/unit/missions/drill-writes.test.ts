import { expect, test } from 'vitest';
import { longestGap } from '../../../src/control/missions/failover-drill/drill-writes.ts';

const writes = (...times: readonly number[]) => times.map((at, id) => ({ id, at }));

test('the outage begins with the last write before the failover', () => {
  expect(longestGap(writes(0, 10, 900, 910), 15)).toBe(890);
});

test('earlier pauses do not count', () => {
  expect(longestGap(writes(0, 5000, 5010, 5020), 5005)).toBe(10);
});
