import { expect, it, onTestFinished } from 'vitest';
import type { EventJson } from '../../../src/base/core/api/event-json.ts';
import { replayTopology, type Topology } from '../../../src/base/core/api/replay-topology.ts';
import { TestBrowser } from '../../support/browser.ts';
import { startTestServer } from '../../support/api/http-server.ts';
import { noEvents } from '../../support/fakes/no-events.ts';

const at = (second: number): string => new Date(Date.UTC(2026, 0, 1, 12, 0, second)).toISOString();

const node = (id: number, role: 'source' | 'replica', second: number): EventJson => ({
  type: 'node',
  cluster_id: 1,
  shard_id: 1,
  node_id: id,
  hostaddr: '10.0.0.1',
  port: 57_000 + id,
  role,
  status: 'active',
  sequence: second,
  at: at(second),
});

/** Two nodes, which change their roles in the third and fourth second. */
const events: readonly EventJson[] = [
  node(1, 'source', 1),
  node(2, 'replica', 2),
  node(1, 'replica', 3),
  node(2, 'source', 4),
];
const cluster = {
  cluster_id: 1,
  cluster_name: 'cluster_1',
  nick_name: 'orders',
  ha_mode: 'rbr',
  created_at: at(0),
  counts: { shards: 0, storage_nodes: 0, comps: 0 },
  shards: [],
  comps: [],
  proxies: [],
};

const until = (moment: Date): Topology =>
  replayTopology(
    { machines: [], clusters: [cluster] },
    events.filter((event) => Date.parse(event.at) <= moment.getTime()),
  );

it('the console goes back to earlier states of a cluster, and to the present', async () => {
  const server = await startTestServer({
    events: {
      ...noEvents,
      topology: () => Promise.resolve(until(new Date())),
      topologyAt: (moment) => Promise.resolve(until(moment)),
      list: () => Promise.resolve(events.toReversed()),
    },
  });
  onTestFinished(() => server.close());
  const browser = await TestBrowser.start(server.url);
  onTestFinished(() => browser.close());
  const page = await browser.open('/console/clusters/1');
  const primary = (port: number) => page.getByRole('button', { name: `primary 10.0.0.1:${String(port)}` });
  await primary(57_002).waitFor();

  await page.getByRole('slider', { name: 'Time' }).fill('1');
  await primary(57_001).waitFor();
  expect(new URL(page.url()).searchParams.get('at')).toBe(at(2));
  await page.getByText('The cluster at').waitFor();
  expect(await browser.obstacles(page)).toEqual([]);
  await page.getByRole('button', { name: 'Earlier' }).click();
  await page.getByRole('button', { name: 'replica 10.0.0.1:57002' }).waitFor({ state: 'detached' });

  await page.getByRole('button', { name: 'Play' }).click();
  await page.getByText('The cluster at').waitFor({ state: 'detached' });
  await primary(57_002).waitFor();
  expect(new URL(page.url()).searchParams.get('at')).toBeNull();
});
