import { expect, test } from 'vitest';
import { LastingProblems } from '../../../src/control/manager/alarms/alarm-watch.ts';
import { problemsOf } from '../../../src/control/manager/alarms/problems.ts';
import type {
  KnownClusterJson,
  KnownMachineJson,
  KnownNodeJson,
} from '../../../src/base/core/api/topology-json.ts';

const machine = (hostaddr: string, status: KnownMachineJson['status']): KnownMachineJson => ({
  hostaddr,
  roles: ['storage'],
  status,
  state: 'running',
  total_memory_mb: 1,
  total_cpu_cores: 1,
  port_range: [1, 2],
  instances: 1,
});

const node = (hostaddr: string, status: string): KnownNodeJson => ({
  hostaddr,
  port: 57_001,
  status,
  pid: null,
  engine_version: null,
  datadir: null,
  restarts: 0,
  last_exit: null,
  disk: null,
});

const cluster = (statuses: readonly (readonly [string, string])[]): KnownClusterJson => ({
  cluster_id: 7,
  cluster_name: 'c',
  nick_name: 'c',
  ha_mode: 'rbr',
  created_at: '',
  proxies: [],
  counts: { shards: 1, storage_nodes: statuses.length, comps: 1 },
  shards: [
    {
      shard_id: 3,
      shard_name: 'shard_1',
      state: 'node_unreachable',
      reason: 'it does not answer',
      acknowledgements_wanted: 1,
      acknowledgements: 1,
      failover_suspended_until: null,
      nodes: statuses.map(([hostaddr, status], index) => ({
        ...node(hostaddr, status),
        node_id: index + 1,
        role: index === 0 ? 'source' : 'replica',
        standing: null,
      })),
    },
  ],
  comps: [{ ...node('a', 'inactive'), comp_id: 1, comp_name: 'comp1' }],
});

test('a silent machine is one problem; a stopped node is no problem', () => {
  const found = problemsOf({
    machines: [machine('a', 'online'), machine('b', 'offline')],
    clusters: [
      cluster([
        ['a', 'inactive'],
        ['a', 'manual_stop'],
        ['b', 'unreachable'],
      ]),
    ],
  });
  expect(found.map(({ key, type, level }) => [key, type, level])).toEqual([
    ['machine:b', 'machine_offline', 'FATAL'],
    ['storage:1', 'storage_node_exception', 'FATAL'],
    ['compute:1', 'comp_node_exception', 'ERROR'],
  ]);
  expect(found[1]?.info).toEqual({
    cluster_id: '7',
    shard_id: '3',
    ip: 'a',
    port: '57001',
    message: 'it does not answer',
  });
});

test('a problem of less than half a minute causes no alarm', () => {
  const problems = problemsOf({ machines: [machine('b', 'offline')], clusters: [] });
  const lasting = new LastingProblems();
  const looks = [problems, problems, [], problems, problems, problems, problems];
  expect(looks.map((found) => lasting.after(found).length)).toEqual([0, 0, 0, 0, 0, 1, 1]);
});
