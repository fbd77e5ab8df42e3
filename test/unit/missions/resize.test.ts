import { describe, expect, it } from 'vitest';
import { mysqlSizes } from '../../../src/base/engines/mysql/profile.ts';
import { sizeWithoutRestart } from '../../../src/base/engines/mysql/variables/buffer-pool.ts';
import {
  clusterSettings,
  sizeMemo,
  type ClusterSettings,
} from '../../../src/control/missions/clusters/cluster-settings.ts';
import { nodeSizing } from '../../../src/control/missions/placing/sizing.ts';
import { openFilesReasons } from '../../../src/control/missions/resize-cluster/checks.ts';
import {
  decideCompute,
  decideStorage,
  type Goal,
} from '../../../src/control/missions/resize-cluster/decide.ts';
import {
  aspectsOf,
  settingsAfter,
  type ResizeClusterParas,
} from '../../../src/control/missions/resize-cluster/parameters.ts';
import { asResize } from '../../../src/control/missions/set-cluster-variable/as-resize.ts';

const mb = 2 ** 20;
const created: ClusterSettings = {
  dbcfg: false,
  cpu_limit_mode: 'quota',
  max_connections: 100,
  cpu_cores: 4,
};
type Sizes = Omit<ResizeClusterParas, 'cluster_id'>;

function goalOf(sizes: Sizes, hasProxies = false): Goal {
  const paras = { cluster_id: 1, ...sizes };
  const before = nodeSizing({ ...created, comps: 2 });
  const after = nodeSizing({ ...settingsAfter(created, paras), comps: 2 });
  return { aspects: aspectsOf(paras), before, after, hasProxies };
}

describe('the size of a buffer pool without a restart', () => {
  it.each([
    ['a multiple of the chunk', [512, 128, 1], 2048, 2048],
    ['rounded as after a start', [512, 128, 1], 200, 256],
    ['less than a chunk', [512, 128, 1], 64, null],
    ['far from a multiple', [32, 32, 1], 48, null],
    ['too many chunks', [32, 32, 1], 65_536, null],
    ['several instances', [8192, 128, 8], 12_800, 13_312],
    ['too small for several instances', [2048, 128, 2], 512, null],
  ] as const)('%s', (_, [size, chunk, instances], wanted, expected) => {
    const found = sizeWithoutRestart({ size: size * mb, chunk: chunk * mb, instances }, wanted * mb);
    expect(found).toBe(expected === null ? null : expected * mb);
  });
});

describe('the sizes that follow', () => {
  it('reserves the pool and the redo log that a node gets by default, and room for its data', () => {
    const sizes = mysqlSizes({ profile: 'normal' });
    const { memoryMb, diskMb } = nodeSizing({ comps: 1, dataMb: 700 }).storage;
    expect(memoryMb).toBe(450 + sizes.innodb_buffer_pool_size / mb);
    expect(diskMb).toBeGreaterThan(700 + sizes.innodb_redo_log_capacity / mb);
    expect(nodeSizing({ comps: 1, dataMb: 700, data_storage_MB: 5000 }).storage.diskMb).toBe(5000);
    expect(nodeSizing({ comps: 1, dataMb: 700, log_storage_MB: 5000 }).storage.diskMb).toBe(5700);
  });

  it('gives shards enough connections for many compute nodes with the default limit', () => {
    expect(nodeSizing({ comps: 2 }).storage.maxConnections).toBe(2360);
    expect(nodeSizing({ comps: 3 }).storage.maxConnections).toBe(3530);
    expect(nodeSizing({ comps: 2, extra_clients: 500 }).storage.maxConnections).toBe(3860);
  });

  it('keeps the processor limits of both kinds of nodes apart, also in the memo', () => {
    const after = settingsAfter(created, { cluster_id: 1, cpu_cores: 0.5, machine_type: 'storage' });
    const { storage, compute } = nodeSizing({ ...clusterSettings(sizeMemo(after)), comps: 1 });
    expect([storage.cpuLimit?.cores, compute.cpuLimit?.cores]).toEqual([0.5, 4]);
    expect(sizeMemo(settingsAfter(after, { cluster_id: 1, cpu_cores: 0 }))).toMatchObject({
      cpu_cores: '',
      comp_cpu_cores: '',
    });
  });

  it('refuses more connections than a server has files', () => {
    const server = { values: new Map([['open_files_limit', 5000]]), persisted: new Map<string, string>() };
    expect(openFilesReasons('it', server, 4190)).toEqual([]);
    expect(openFilesReasons('it', server, 4191)).toHaveLength(1);
  });
});

describe('a storage node', () => {
  function decide(goal: Goal, own?: number) {
    const values = {
      innodb_buffer_pool_size: 512 * mb,
      innodb_redo_log_capacity: 1024 * mb,
      max_connections: own ?? 620,
      max_prepared_stmt_count: 1_048_576,
    };
    const persisted = new Map(own === undefined ? [] : [['max_connections', String(own)]]);
    const server = { values: new Map(Object.entries(values)), persisted, size: { maxConnections: 620 } };
    const { settings } = decideStorage(server, { size: 512 * mb, chunk: 128 * mb, instances: 1 }, goal);
    return Object.fromEntries(settings.map(({ name, to }) => [name, to]));
  }

  it('gets a larger redo log with a large pool, and more statements with many connections', () => {
    expect(decide(goalOf({ innodb_size: 16_384 }))).toEqual({
      innodb_buffer_pool_size: 16_384 * mb,
      innodb_redo_log_capacity: 4096 * mb,
    });
    expect(decide(goalOf({ max_connections: 9000 }))).toEqual({
      max_connections: 54_020,
      max_prepared_stmt_count: 4_194_304,
    });
  });

  it("keeps an operator's limit unless it is too low, and the job is about connections", () => {
    expect(decide(goalOf({ max_connections: 200 }), 5000)).toEqual({});
    expect(decide(goalOf({ max_connections: 200 }), 300)).toEqual({ max_connections: 1220 });
    expect(decide(goalOf({}), 100)).toEqual({ max_connections: 620 });
    expect(decide(goalOf({ cpu_cores: 1 }), 100)).toEqual({});
  });

  it('lowers its limit with that of the compute nodes, unless it has clients of proxies', () => {
    expect(decide(goalOf({ max_connections: 50 }), 620)).toEqual({ max_connections: 320 });
    expect(decide(goalOf({ max_connections: 50 }, true))).toEqual({});
  });
});

it('repairs a compute node on which only max_connections was raised', () => {
  const values = new Map(Object.entries({ max_connections: 500, max_prepared_transactions: 110 }));
  const server = { values, persisted: new Map([['max_connections', '500']]), size: { maxConnections: 110 } };
  expect(decideCompute(server, goalOf({}))).toMatchObject({
    restarts: true,
    size: { after: { maxConnections: 500 } },
  });
});

it.each([
  ['computer', 'Max_Connections', '510', { max_connections: 500 }],
  ['computer', 'shared_buffers', '16384', { shared_buffers: 128 }],
  ['storage', 'innodb_buffer_pool_size', '2G', { innodb_size: 2048 }],
  ['storage', 'innodb_buffer_pool_size', 'much', undefined],
  ['storage', 'max_connections', '510', undefined],
] as const)('set_cluster_variable on %s nodes with %s = %s', (type, variable, value, sizes) => {
  const found = asResize({ cluster_id: 1, machine_type: type, variable, value });
  expect(found).toEqual(sizes && { cluster_id: 1, ...sizes });
});
