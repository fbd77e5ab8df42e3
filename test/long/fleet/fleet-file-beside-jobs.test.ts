import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { patiently, Tour } from '../../support/tours/tour.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 300_000 });

const network = '127.0.168';
const leaving = `${network}.12`;
let tour: Tour;

beforeAll(async () => {
  tour = await Tour.start({ network, machines: 2 });
  const shop = { nick_name: 'shop', shards: '1', storage_iplists: leaving, computer_iplists: leaving };
  tour.id = String((await tour.createCluster(shop)).cluster_id);
});
afterAll(() => tour?.end());

const exported = async () => JSON.stringify((await tour.ask('export_fleet', {}))['fleet']);
const fileOf = (clusters: JsonObject) => JSON.stringify({ clusters });

async function expectIdle(fleet: string): Promise<void> {
  const { prepared } = await tour.client.preview({ job_type: 'apply_fleet', paras: { fleet, prune: '1' } });
  expect(prepared).toMatchObject({ changes: [] });
}

async function apply(fleet: string): Promise<void> {
  await tour.done('apply_fleet', { fleet, prune: '1' });
  await expectIdle(fleet);
}

const storage = { log_output: 'table,file', table_open_cache: '0500', back_log: '120' };

test('a second run does nothing, although MySQL orders a list and drops a zero', () =>
  apply(fileOf({ shop: { variables: { storage }, backup: { window: '22:00-24:00' } } })));

test('a clone refuses an unknown storage', async () => {
  const paras = { cluster_id: 'shop', nick_name: 'copy', storage: 'nowhere' };
  await expect(tour.client.preview({ job_type: 'clone_cluster', paras })).rejects.toThrow('named nowhere');
});

test('the export stays the same while a machine is replaced, and afterwards', async () => {
  const places = { storage_iplists: leaving, computer_iplists: leaving };
  await tour.createCluster({ ...places, nick_name: 'bank', ha_mode: 'rbr', shards: '1', nodes: '3' });
  const before = await exported();
  const fleet = fileOf({
    shop: { shards: 1, variables: { storage } },
    bank: { nodes: 3, comps: 1 },
  });
  // The other machine can take only one node of the replicated shard.
  const id = await tour.submit('replace_machine', { hostaddr: leaving, partial: '1' });
  const seen = new Set<string>();
  const grown = new Set<string>();
  const faults: unknown[] = [];
  await expect
    .poll(async () => {
      const { phase } = await tour.client.job(id);
      const [shop, bank] = [await tour.cluster('shop'), await tour.cluster('bank')];
      if (shop.shards.length > 1) grown.add('shards');
      if (bank.comps.length > 1) grown.add('comps');
      if (bank.shards.some(({ nodes }) => nodes.length > 3)) grown.add('nodes');
      // The poll would hide an error.
      try {
        seen.add(await exported());
        await expectIdle(fleet);
      } catch (error) {
        faults.push(error);
      }
      return phase;
    }, patiently)
    .toBe('ended');
  await tour.succeeded(id);
  expect(faults).toEqual([]);
  expect([...grown].toSorted()).toEqual(['comps', 'nodes', 'shards']);
  expect([...seen]).toEqual([before]);
});

test('a new shard does not keep a variable that the file has dropped', () =>
  apply(fileOf({ shop: { shards: 2, variables: { storage: { back_log: '120' } } } })));

test.each(['rbr', 'mgr'])('a new shard (%s) gets variables that need a restart', async (mode) => {
  const { cluster_id } = await tour.createCluster({
    nick_name: mode,
    ha_mode: mode,
    shards: '1',
    nodes: '3',
  });
  const own = mode === 'mgr' ? { group_replication_transaction_size_limit: '100000000' } : {};
  const variables = { storage: { ...own, back_log: '120' } };
  await tour.done('apply_fleet', { fleet: fileOf({ [mode]: { variables } }) });
  await tour.done('add_shards', { cluster_id, shards: '1', nodes: '3' });
  const { prepared } = await tour.client.preview({
    job_type: 'apply_fleet',
    paras: { fleet: fileOf({ [mode]: { shards: 2, variables } }) },
  });
  expect(prepared).toMatchObject({ changes: [] });
  await tour.expectHealthy();
  await tour.done('delete_cluster', { cluster_id });
});
