import { pino } from 'pino';
import { expect, test } from 'vitest';
import type { ScheduledCluster } from '../../../src/control/catalog/backups/backups.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { clusterId, jobId } from '../../../src/base/core/ids.ts';
import { submitDueBackups, type ScheduleOptions } from '../../../src/features/backups/manager/schedule.ts';

const due = (id: number): ScheduledCluster => ({
  id: clusterId(id),
  clusterName: `cluster_${String(id)}`,
  series: '',
  isEncrypted: false,
  trial: null,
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
