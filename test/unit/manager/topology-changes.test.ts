import { expect, it } from 'vitest';
import { replayTopology } from '../../../src/base/core/api/replay-topology.ts';
import type {
  KnownClusterJson,
  KnownNodeJson,
  KnownStorageNodeJson,
} from '../../../src/base/core/api/topology-json.ts';
import { changedClusters, topologyChanges } from '../../../src/control/manager/events/topology-changes.ts';

const known = (port: number): KnownNodeJson => ({
  hostaddr: '10.0.0.1',
  port,
  status: 'active',
  pid: 1,
  engine_version: '9',
  datadir: '/d',
  restarts: 0,
  last_exit: null,
  disk: null,
});

const node = (
  id: number,
  role: KnownStorageNodeJson['role'],
  change: Partial<KnownStorageNodeJson> = {},
): KnownStorageNodeJson => ({
  ...known(57_000 + id),
  node_id: id,
  role,
  standing: null,
  ...change,
});

const cluster = (
  nodes: readonly KnownStorageNodeJson[],
  change: Partial<KnownClusterJson> = {},
): KnownClusterJson => ({
  cluster_id: 7,
  cluster_name: 'cluster_7',
  nick_name: 'orders',
  ha_mode: 'rbr',
  created_at: '2026-01-01T00:00:00.000Z',
  proxies: [],
  counts: { shards: 1, storage_nodes: nodes.length, comps: 0 },
  shards: [
    {
      shard_id: 3,
      shard_name: 'shard_1',
      state: 'healthy',
      reason: null,
      acknowledgements_wanted: 1,
      acknowledgements: 1,
      failover_suspended_until: null,
      nodes,
    },
  ],
  comps: [],
  ...change,
});

const picture = (...clusters: readonly KnownClusterJson[]) => ({ machines: [], clusters });
const before = picture(cluster([node(1, 'source'), node(2, 'replica')]));

it('two nodes with changed roles cause two events, and unchanged nodes none', () => {
  const now = picture(cluster([node(1, 'replica'), node(2, 'source')]));
  expect(topologyChanges(before, now)).toMatchObject([
    { type: 'node', cluster_id: 7, shard_id: 3, node_id: 1, role: 'replica', status: 'active' },
    { type: 'node', cluster_id: 7, shard_id: 3, node_id: 2, role: 'source', status: 'active' },
  ]);
  expect(topologyChanges(now, now)).toEqual([]);
});

it('a change of the map alone is not stored as an event', () => {
  const now = picture(cluster([node(1, 'source', { restarts: 1 }), node(2, 'replica')]));
  expect(topologyChanges(before, now)).toEqual([]);
  expect(changedClusters(before, now)).toEqual([7]);
  expect(changedClusters(now, now)).toEqual([]);
});

it('clusters and nodes come, get other names, and go', () => {
  const renamed = picture(cluster([node(1, 'source')], { nick_name: 'shop' }));
  expect(topologyChanges(before, renamed)).toMatchObject([
    { type: 'cluster', change: 'renamed', nick_name: 'shop' },
    { type: 'node', node_id: 2, status: 'gone' },
  ]);
  expect(topologyChanges(before, picture())).toMatchObject([{ type: 'cluster', change: 'gone' }]);
  const [appeared, ...nodes] = topologyChanges(picture(), before);
  expect(appeared).toMatchObject({ type: 'cluster', change: 'appeared' });
  expect(nodes).toHaveLength(2);
});

it('the events lead from the state before to the state after them, also when they are repeated', () => {
  const states = [
    picture(cluster([node(1, 'replica'), node(2, 'source', { status: 'inactive' })], { nick_name: 'sales' })),
    picture(cluster([node(2, 'source')])),
    picture(),
  ];
  for (const now of states) {
    const events = topologyChanges(before, now);
    expect(replayTopology(before, [...events, ...events])).toEqual(now);
  }
});

it('what a node did before a change of its role is not shown after it', () => {
  const standing = {
    writable: false,
    replicates: true,
    acknowledges: true,
    acknowledgers: 0,
    stalled: false,
  };
  const old = picture(cluster([node(1, 'source'), node(2, 'replica', { standing })]));
  const events = topologyChanges(old, picture(cluster([node(1, 'replica'), node(2, 'source')])));
  expect(replayTopology(old, events).clusters[0]?.shards[0]?.nodes[1]?.standing).toBeNull();
});

it('a late event does not bring a deleted cluster back', () => {
  const late = {
    type: 'shard',
    cluster_id: 7,
    shard_id: 3,
    shard_name: 'shard_1',
    state: 'x',
    reason: '',
  } as const;
  expect(replayTopology(picture(), [late])).toEqual(picture());
});
