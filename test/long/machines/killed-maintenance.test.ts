import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { nodesOf } from '../../../src/base/core/nodes-of.ts';
import { one, Tour, type Stage } from '../../support/tours/tour.ts';

/** The manager is killed at every n-th fault point of the jobs and of their children. */
const points = process.env['KLUSTER_TEST_MACHINE_POINTS'] ?? '7:0';
const network = '127.0.240';
const host = (index: number): string => `${network}.${String(11 + index)}`;
const timeout = 1_200_000;
let tour: Tour;

beforeAll(async () => {
  tour = await Tour.start({ network, machines: 4 });
  const cluster = await tour.createCluster({
    ha_mode: 'rbr',
    shards: '1',
    nodes: '3',
    comps: '2',
    storage_iplists: [0, 1, 2].map(host),
    computer_iplists: [0, 1].map(host),
  });
  tour.id = String(cluster.cluster_id);
  await tour.createBank();
  tour.writable = tour.writable.filter(({ hostaddr }) => hostaddr !== host(0));
}, timeout);
afterAll(() => tour?.end());

const underWrites = (run: Stage['run']): Promise<void> => tour.pass({ name: '', jobTypes: [], run });
const survive = async (jobType: string, paras: JsonObject, mode: string) =>
  tour.installation.survive(jobType, paras, {
    mode,
    file: join(tour.directory, `${jobType}-${mode.slice(0, 4)}`),
  });
const statusesOnFirst = async (): Promise<readonly string[]> => {
  const { shards, comps } = await tour.cluster();
  const servers = [...one(shards[0]).nodes, ...comps];
  return servers.filter(({ hostaddr }) => hostaddr === host(0)).map(({ status }) => status);
};

it('a drain that fails at its end starts the servers again', { timeout }, () =>
  underWrites(async () => {
    const { job } = await survive(
      'drain_machine',
      { hostaddr: host(0) },
      'fail:drain_machine:drain_machine/drained:before',
    );
    expect(job.error?.message).toContain('fault injected');
    await tour.expectHealthy();
    expect(await statusesOnFirst()).toEqual(['active', 'active']);
    expect((await tour.client.machines()).filter(({ absence }) => absence !== undefined)).toEqual([]);
  }),
);

it('a drain and a return survive kills', { timeout }, () =>
  underWrites(async () => {
    for (const [jobType, status] of [
      ['drain_machine', 'manual_stop'],
      ['return_machine', 'active'],
    ] as const) {
      const { job, kills } = await survive(jobType, { hostaddr: host(0) }, `kill-sampled:${points}`);
      expect([job.error, kills > 0]).toEqual([null, true]);
      await expect.poll(statusesOnFirst, { timeout: 60_000 }).toEqual([status, status]);
    }
  }),
);

it(
  'a replacement that has failed after a copy continues without a second one, and survives kills',
  { timeout },
  () =>
    underWrites(async () => {
      const paras = { hostaddr: host(0), at_once: '1' };
      const failed = await survive('replace_machine', paras, 'fail:delete_node:prepare:before');
      expect(failed.job.error?.kind).toBe('machine_not_replaced');
      expect((await tour.shard()).nodes).toHaveLength(4);
      const { job, kills } = await survive('replace_machine', paras, `kill-sampled:${points}`);
      expect([job.error, kills > 0]).toEqual([null, true]);
      await tour.expectHealthy();
      const cluster = await tour.cluster();
      expect(nodesOf([cluster]).map(({ hostaddr }) => hostaddr)).not.toContain(host(0));
      expect([(await tour.shard()).nodes.length, cluster.comps.length]).toEqual([3, 2]);
    }),
);
