import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { judgeCluster, shardHealth, storageHealth } from '../../../src/base/core/health.ts';
import type {
  ComputeNodeMapJson,
  KnownClusterJson,
  KnownNodeJson,
  KnownStorageNodeJson,
} from '../../../src/base/core/api/topology-json.ts';
import { outageStates, shardStates } from '../../../src/control/ha/diagnose/shard-states.ts';

type Standing = NonNullable<KnownStorageNodeJson['standing']>;

const server = (port: number, status: string): KnownNodeJson => ({
  hostaddr: '10.0.0.1',
  port,
  status,
  pid: 1,
  engine_version: '9',
  datadir: '/d',
  restarts: 0,
  last_exit: null,
  disk: null,
});

const standing: Standing = {
  writable: false,
  replicates: true,
  acknowledges: true,
  acknowledgers: 0,
  stalled: false,
};
const works = { source: { ...standing, writable: true, replicates: false }, replica: standing } as const;

const node = (id: number, change: Partial<KnownStorageNodeJson> = {}): KnownStorageNodeJson => {
  const role = id === 1 ? 'source' : 'replica';
  return { ...server(id, 'active'), node_id: id, role, standing: works[role], ...change };
};
const replica = node(2);
const comp = (status: string): ComputeNodeMapJson => ({
  ...server(9, status),
  comp_id: 1,
  comp_name: 'comp1',
});

function cluster(
  state: string | null,
  nodes: readonly KnownStorageNodeJson[],
  comps = [comp('active')],
): KnownClusterJson {
  const shard = {
    shard_id: 1,
    shard_name: 'shard_1',
    state,
    reason: state === null ? null : 'because',
    acknowledgements_wanted: 1,
    acknowledgements: 1,
    failover_suspended_until: null,
    nodes,
  };
  return {
    cluster_id: 1,
    cluster_name: 'c',
    nick_name: 'c',
    ha_mode: 'rbr',
    created_at: '',
    counts: { shards: 1, storage_nodes: nodes.length, comps: comps.length },
    shards: nodes.length === 0 ? [] : [shard],
    comps,
    proxies: [],
  };
}

/** Health and troubles of the cluster, then state and nodes of its shard. */
function judged(...given: Parameters<typeof cluster>): readonly unknown[] {
  const { health, troubles, shards } = judgeCluster(cluster(...given));
  const [shard] = shards;
  return [
    health,
    troubles.map(({ state }) => state),
    shard?.state,
    shard?.nodes.map(({ condition }) => condition),
  ];
}

describe('the health of a cluster', () => {
  it('is good if the last check and all reports say so', () => {
    expect(judged('healthy', [node(1), replica])).toEqual(['healthy', [], 'healthy', ['serves', 'in_step']]);
  });

  it('is not good before all its nodes have been created', () => {
    expect(judged('healthy', [], [])).toEqual(['incomplete', [], undefined, undefined]);
    const created = [node(1, { status: 'creating' }), node(2, { status: 'creating' })];
    expect(judged('healthy', created, [comp('creating')])).toEqual([
      'incomplete',
      [],
      null,
      ['away', 'away'],
    ]);
  });

  it('follows the reports of agents until the next check', () => {
    expect(judged('healthy', [node(1, { status: 'inactive' }), replica])).toEqual([
      'down',
      ['primary_unreachable'],
      'primary_unreachable',
      ['away', 'no_primary'],
    ]);
    expect(judged('healthy', [node(1, { status: 'manual_stop' })])[2]).toBe('primary_stopped');
    expect(judged('healthy', [node(1), node(2, { status: 'inactive' }), node(3)]).slice(0, 3)).toEqual([
      'degraded',
      ['node_unreachable'],
      'node_unreachable',
    ]);
    expect(judged('healthy', [node(1), node(2, { status: 'unreachable' })])[2]).toBe('machine_silent');
  });

  it('is degraded while a replica has no data', () => {
    expect(judged('healthy', [node(1), replica, node(3, { status: 'creating' })]).slice(0, 2)).toEqual([
      'degraded',
      ['replica_empty'],
    ]);
  });

  it('is being checked while a healthy shard has a node that says the opposite', () => {
    const closed = node(1, { standing });
    expect(judged('healthy', [closed, replica])).toEqual(['checking', [], null, ['closed', 'in_step']]);
  });

  it('does not show a working node where the last check has found a fault', () => {
    expect(judged('primary_lost', [node(1), replica])).toEqual([
      'down',
      ['primary_lost'],
      'primary_lost',
      ['closed', 'no_primary'],
    ]);
    expect(judged('replica_broken', [node(1), replica])[3]).toEqual(['serves', 'checking']);
    const broken = node(3, { standing: { ...standing, replicates: false } });
    expect(judged('replica_broken', [node(1), replica, broken])[3]).toEqual([
      'serves',
      'in_step',
      'not_replicating',
    ]);
  });

  it('blames only the replica that is frozen, or that the check names', () => {
    const frozen = (id: number) => node(id, { status: 'unresponsive', standing: null });
    expect(judged('node_unreachable', [node(1), frozen(2), node(3)])).toEqual([
      'degraded',
      ['node_unreachable'],
      'node_unreachable',
      ['serves', 'away', 'in_step'],
    ]);
    // As in the history, which has no reports of agents.
    expect(judged('node_unreachable', [node(1), frozen(2), node(3, { standing: null })])[3]).toEqual([
      'serves',
      'away',
      'replicates',
    ]);
    const conditions = (state: string, reason: string) => {
      const known = cluster(state, [node(1), node(2), node(21)]);
      const shards = known.shards.map((shard) => ({ ...shard, reason }));
      return judgeCluster({ ...known, shards }).shards[0]?.nodes.map(({ condition }) => condition);
    };
    expect(conditions('node_unreachable', 'no answer from 10.0.0.1:21; x')).toEqual([
      'serves',
      'in_step',
      'silent',
    ]);
    expect(conditions('replica_cut_off', '10.0.0.1:2: x')).toEqual(['serves', 'not_replicating', 'in_step']);
  });

  it('is down when too few replicas are left to acknowledge a commit', () => {
    const nodes = [node(1), node(2, { status: 'unresponsive' }), node(3, { status: 'manual_stop' })];
    expect(judged('node_unreachable', nodes)).toEqual([
      'down',
      ['too_few_replicas', 'node_unreachable'],
      'node_unreachable',
      ['stalled', 'away', 'away'],
    ]);
  });

  it('is not down only because an agent is, and not healthy when all compute nodes are stopped', () => {
    const alone = { ...comp('unreachable'), answers: true } as const;
    expect(judged('healthy', [node(1)], [alone]).slice(0, 2)).toEqual(['degraded', ['machine_silent']]);
    expect(judged('healthy', [node(1)], [comp('unreachable')])[0]).toBe('down');
    expect(judged('healthy', [node(1)], [comp('manual_stop')])[0]).toBe('stopped');
  });

  it('does not repeat reports from before a failover', () => {
    const [closed, silent] = [node(1, { standing }), node(2, { standing: null })];
    expect(judged('node_unreachable', [closed, silent])[3]).toEqual(['checking', 'checking']);
  });

  it('includes compute nodes, and disks with little space', () => {
    expect(judged('healthy', [node(1)], [comp('inactive')]).slice(0, 2)).toEqual(['down', ['compute_down']]);
    const low = node(1, { disk: { state: 'low', available_mb: 40 } });
    expect(judged('healthy', [low]).slice(0, 2)).toEqual(['degraded', ['disk_low']]);
  });

  it('never contradicts itself, whatever was reported', async () => {
    const status = fc.constantFrom(
      'active',
      'active',
      'inactive',
      'creating',
      'manual_stop',
      'unreachable',
      'unresponsive',
    );
    const seen = fc.record({
      writable: fc.boolean(),
      replicates: fc.boolean(),
      acknowledges: fc.boolean(),
      acknowledgers: fc.nat(2),
      stalled: fc.boolean(),
    });
    const disk = fc.constantFrom('room', 'low', 'full').map((state) => ({ state, available_mb: 1 }));
    const change = fc.record({ status, standing: fc.option(seen), disk: fc.option(disk) });
    const nodes = fc.array(change, { minLength: 1, maxLength: 3 });
    const state = fc.constantFrom(null, 'healthy', 'healthy', ...Object.keys(shardStates));
    await fc.assert(
      fc.property(state, nodes, (found, changes) => {
        const map = judgeCluster(
          cluster(
            found,
            changes.map((one, index) => node(index + 1, one)),
          ),
        );
        const [shard] = map.shards;
        const primary = shard?.nodes[0];
        const faults = shard?.nodes.filter((one) => ['down', 'degraded'].includes(storageHealth(one))) ?? [];
        expect(map.health === 'healthy' && (map.troubles.length > 0 || faults.length > 0)).toBe(false);
        expect(map.troubles.length > 0 && ['healthy', 'checking'].includes(map.health)).toBe(false);
        const isOut = shard?.health === 'down' && shard.state !== 'second_writer';
        expect(isOut && primary?.condition === 'serves').toBe(false);
      }),
    );
  });
});

it('every outage of a shard counts as one for its health', () => {
  expect([...outageStates].filter((state) => shardHealth(state) !== 'down')).toEqual([]);
});
