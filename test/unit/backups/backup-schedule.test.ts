import { pino } from 'pino';
import { expect, test } from 'vitest';
import type { ScheduledCluster } from '../../../src/control/catalog/backups/backups.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { clusterId, jobId, shardId } from '../../../src/base/core/ids.ts';
import {
  submitDueBackups,
  type ScheduleOptions,
  isDue,
} from '../../../src/features/backups/manager/schedule.ts';

const due = (id: number): ScheduledCluster => ({
  id: clusterId(id),
  clusterName: `cluster_${String(id)}`,
  series: '',
  isEncrypted: false,
  trial: null,
  failedTrials: 0,
  verifiedAt: null,
  storage: 'nas',
  period: '01:00:00-02:00:00',
  backedUpAt: new Date(0),
  lacksShard: false,
  attemptedAt: null,
});

test('a refused daily backup of one cluster does not delay the others', async () => {
  const submitted: unknown[] = [];
  const schedule: ScheduleOptions = {
    logger: pino({ level: 'silent' }),
    clusters: () => Promise.resolve([due(1), due(2)]),
    hasGap: () => false,
    load: () => Promise.resolve({ nodes: [], running: [] }),
    submit: ({ paras }) => {
      submitted.push(paras);
      return submitted.length === 1
        ? Promise.reject(new KlusterError('metadata', 'it is being deleted'))
        : Promise.resolve(jobId(7));
    },
  };
  await submitDueBackups(schedule, new AbortController().signal);
  expect(submitted).toMatchObject([{ cluster_id: '1' }, { cluster_id: '2' }]);
});

const fifty = Array.from({ length: 50 }, (_, index) => ({
  ...due(index + 1),
  backedUpAt: new Date('2020-01-01T01:50:00Z'),
}));

test('fifty clusters with the same window become due evenly within it', () => {
  const dueAt = (minute: number): number =>
    fifty.filter((one) => isDue(one, false, new Date(Date.UTC(2020, 0, 2, 1, minute)))).length;
  expect([dueAt(-1), dueAt(45)]).toEqual([0, 50]);
  expect(Math.max(...Array.from({ length: 60 }, (_, minute) => dueAt(minute) - dueAt(minute - 1)))).toBe(2);
});

test('a machine copies two clusters at a time, those with the oldest backups first', async () => {
  const submitted: unknown[] = [];
  const nodes = fifty.map(({ id }) => ({
    clusterId: id,
    shardId: shardId(id),
    hostaddr: `machine ${String(id % 2)}`,
    memberState: 'replica' as const,
  }));
  await submitDueBackups(
    {
      logger: pino({ level: 'silent' }),
      clusters: () => Promise.resolve([...fifty.slice(1, 49), due(50)]),
      hasGap: () => false,
      load: () => Promise.resolve({ nodes, running: [{ cluster: 1, ageMs: 0 }] }),
      submit: ({ paras }) => Promise.resolve(jobId(submitted.push(paras))),
    },
    new AbortController().signal,
  );
  expect(submitted).toMatchObject([{ cluster_id: '50' }, { cluster_id: '2' }, { cluster_id: '3' }]);
});
