import { expect, it, onTestFinished } from 'vitest';
import type { ClusterTablesJson, TableJson } from '../../../src/base/core/api/rest-types.ts';
import { TestBrowser } from '../../support/browser.ts';
import { startTestServer, topologyStub } from '../../support/api/http-server.ts';
import { noEvents } from '../../support/fakes/no-events.ts';

const table = (name: string, more: Partial<TableJson> = {}): TableJson => ({
  database: 'shop',
  schema: 'public',
  name,
  shard_id: 1,
  partition_of: [],
  bytes: 3_000_000,
  rows: 40_000,
  accesses: 100,
  linked: [],
  immovable: null,
  ...more,
});

const shard = { tables: 2, bytes: 6_000_000, accesses: 200, error: null };
const found: ClusterTablesJson = {
  shards: [
    { ...shard, shard_id: 1, shard_name: 'shard_1' },
    { ...shard, shard_id: 2, shard_name: 'shard_2' },
  ],
  tables: [
    table('orders', { linked: ['shop.public.items'] }),
    table('countries', { immovable: 'it is a mirrored table' }),
  ],
  complete: true,
};

const cluster = {
  cluster_id: 1,
  cluster_name: 'cluster_1',
  nick_name: 'orders',
  ha_mode: 'rbr',
  created_at: '2026-01-01T00:00:00Z',
  counts: { shards: 0, storage_nodes: 0, comps: 0 },
  shards: [],
  comps: [],
  proxies: [],
};

it('a table leads to the form that moves it to another shard, also by keyboard', async () => {
  const server = await startTestServer({
    events: { ...noEvents, topology: () => Promise.resolve({ machines: [], clusters: [cluster] }) },
    topology: { ...topologyStub, tables: () => Promise.resolve(found) },
  });
  onTestFinished(() => server.close());
  const browser = await TestBrowser.start(server.url);
  onTestFinished(() => browser.close());
  const page = await browser.open('/console/clusters/1?tab=tables');
  await page.getByText('it is a mirrored table').waitFor();
  await page.getByRole('button', { name: 'Move shop.public.orders to another shard' }).press('Enter');
  await page.getByText('shop.public.items').waitFor();
  expect(await browser.obstacles(page)).toEqual([]);
  await browser.picture(page, 'tables-move');
  await page.getByRole('link', { name: 'shard_2' }).press('Enter');
  await page.waitForURL('**/do/expand_cluster*');
  expect(Object.fromEntries(new URL(page.url()).searchParams)).toEqual({
    cluster_id: '1',
    src_shard_id: '1',
    dst_shard_id: '2',
    table_list: 'shop.public.orders',
    with_linked: '1',
  });
});
