import { pino } from 'pino';
import { expect, test } from 'vitest';
import { clusterId, jobId, shardId } from '../../../src/base/core/ids.ts';
import type { ScheduledCluster } from '../../../src/control/catalog/backups/backups.ts';
import { isDue, submitDueBackups } from '../../../src/features/backups/manager/schedule.ts';

const hourMs = 3_600_000;

const backedUp = (id: number, hoursAgo: number): ScheduledCluster => ({
  id: clusterId(id),
  clusterName: `cluster_${String(id)}`,
  series: '',
  isEncrypted: false,
  trial: null,
  failedTrials: 0,
  verifiedAt: null,
  storage: 'nas',
  period: '01:00:00-02:00:00',
  backedUpAt: new Date(Date.now() - hoursAgo * hourMs),
  lacksShard: false,
  attemptedAt: null,
});

interface Fleet {
  /** For the clusters 1, 2, …: the machine of each shard. */
  readonly machines: readonly (readonly string[])[];
  readonly running: readonly number[];
  readonly ageMs?: number;
  readonly withGap?: number;
}

async function submitted(
  clusters: readonly ScheduledCluster[],
  { machines, running, ageMs = 0, withGap }: Fleet,
) {
  const all: unknown[] = [];
  const nodes = machines.flatMap((own, index) =>
    own.map((hostaddr, shard) => ({
      clusterId: clusterId(index + 1),
      shardId: shardId(10 * index + shard + 1),
      hostaddr,
      memberState: 'replica' as const,
    })),
  );
  await submitDueBackups(
    {
      logger: pino({ level: 'silent' }),
      clusters: () => Promise.resolve(clusters),
      hasGap: (id) => id === withGap,
      load: () => Promise.resolve({ nodes, running: running.map((cluster) => ({ cluster, ageMs })) }),
      submit: ({ paras }) => Promise.resolve(jobId(all.push(paras))),
    },
    new AbortController().signal,
  );
  return all;
}

test('a cluster that cannot be restored is backed up before those that can', async () => {
  const clusters = [backedUp(1, 26), backedUp(2, 26), backedUp(3, 1)];
  const fleet = { machines: [['a'], ['a'], ['a']], running: [], withGap: 3 };
  expect(await submitted(clusters, fleet)).toContainEqual({ cluster_id: '3', storage: 'nas' });
});

test('two backups that take days do not stop the daily backups of their machine', async () => {
  const fleet = { machines: [['a'], ['a'], ['a']], running: [1, 2], ageMs: 48 * hourMs };
  expect(await submitted([backedUp(1, 72), backedUp(3, 26)], fleet)).toHaveLength(1);
});

test('an idle machine copies a cluster while others wait for a busy machine', async () => {
  const fleet = { machines: [['a'], ['a'], ['a', 'b'], ['a', 'b'], ['b']], running: [1, 2] };
  const clusters = [backedUp(3, 27), backedUp(4, 27), backedUp(5, 26)];
  expect(await submitted(clusters, fleet)).toContainEqual({ cluster_id: '5', storage: 'nas' });
});

test.each(['23:30:00-00:30:00', '24:00:00-23:59:59', '01:00:00-01:00:01'])(
  'every cluster has one backup a day in the window %s',
  (period) => {
    const counts = [1, 2, 9, 500].map((id) => {
      const times: number[] = [];
      for (let now = 0; now < 7 * 24 * hourMs; now += 300_000) {
        const cluster = { ...backedUp(id, 0), period, backedUpAt: new Date(times.at(-1) ?? 0) };
        if (isDue(cluster, false, new Date(now))) times.push(now);
      }
      return times.filter((time) => time >= 48 * hourMs).length;
    });
    expect(counts).toEqual([5, 5, 5, 5]);
  },
);
