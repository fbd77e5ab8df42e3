import { expect, test } from 'vitest';
import type { ScheduledCluster } from '../../../src/control/catalog/backups/backups.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import { isDue } from '../../../src/features/backups/manager/schedule.ts';

const cluster = (
  backedUpAt: string,
  attemptedAt: string | null = null,
  lacksShard = false,
): ScheduledCluster => ({
  id: clusterId(1),
  clusterName: 'cluster_1',
  series: '',
  isEncrypted: false,
  trial: null,
  failedTrials: 0,
  verifiedAt: null,
  storage: 'local',
  period: '01:00:00-02:00:00',
  backedUpAt: new Date(backedUpAt),
  lacksShard,
  attemptedAt: attemptedAt === null ? null : new Date(attemptedAt),
});

test.each([
  ['in its window', '2026-12-17T01:00:10Z', cluster('2026-12-16T01:10:00Z'), true],
  ['once in each', '2026-12-17T01:30:00Z', cluster('2026-12-17T01:05:00Z'), false],
  ['not before it', '2026-12-17T00:59:00Z', cluster('2026-12-16T01:10:00Z'), false],
  ['after it, when it was missed', '2026-12-17T09:00:00Z', cluster('2026-12-16T01:10:00Z'), true],
  [
    'not at once after a failure',
    '2026-12-17T01:20:00Z',
    cluster('2026-12-16T01:10:00Z', '2026-12-17T01:00:00Z'),
    false,
  ],
  [
    'an hour after a failure',
    '2026-12-17T02:00:00Z',
    cluster('2026-12-16T01:10:00Z', '2026-12-17T01:00:00Z'),
    true,
  ],
  [
    'at once when a shard was added',
    '2026-12-17T03:00:00Z',
    cluster('2026-12-17T02:50:00Z', '2026-12-17T02:40:00Z', true),
    true,
  ],
])('a cluster is backed up %s', (_, now, one, due) => {
  expect(isDue(one, false, new Date(now))).toBe(due);
});

test('a backup that has failed its test is replaced at once, but its failed replacement only later', () => {
  const now = new Date('2026-12-17T03:00:00Z');
  const trial = { at: now, error: 'an index is corrupt', seconds: 1 };
  const failed = { ...cluster('2026-12-17T02:50:00Z', '2026-12-17T02:40:00Z'), trial };
  expect(isDue({ ...failed, failedTrials: 1 }, false, now)).toBe(true);
  expect(isDue({ ...failed, failedTrials: 2 }, false, now)).toBe(false);
  expect(isDue({ ...failed, failedTrials: 2 }, true, now)).toBe(true);
  expect(isDue({ ...failed, failedTrials: 2 }, false, new Date('2026-12-18T01:30:00Z'))).toBe(true);
});

test('a gap in the binary logs causes a backup at once, but a failed one is not repeated at once', () => {
  const now = new Date('2026-12-17T03:00:00Z');
  expect(isDue(cluster('2026-12-17T02:50:00Z', '2026-12-17T02:40:00Z'), true, now)).toBe(true);
  expect(isDue(cluster('2026-12-17T02:50:00Z', '2026-12-17T02:55:00Z'), true, now)).toBe(false);
});
