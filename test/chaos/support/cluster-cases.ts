import { colonAddress, underscoreAddress } from '../../../src/base/core/model.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { fileCases } from './file-cases.ts';
import { restoreCases } from './restore-cases.ts';
import {
  backupDirectory,
  clusterId,
  clusterOf,
  lastCompOf,
  primaryOf,
  replicaOf,
  shardId,
  shardOf,
  type ClusterShape,
  type MissionCase,
  type ModelCase,
  type SweepJob,
  type SweepState,
} from './mission-case.ts';
import { dropMoved, moveCases } from './move-cases.ts';
import { tableCases } from './table-cases.ts';

type Mode = 'rbr' | 'mgr';

/** Jobs for a cluster with this HA mode, from its creation to its deletion. */
export function clusterCases(mode: Mode): readonly MissionCase[] {
  const all = [...growth, ...operation, ...backup, ...restoreCases, ...tableCases, ...control, deletion];
  const cases = all.filter(({ name }) => mode === 'rbr' || !sameInEveryMode.has(name));
  const own = (name: string): string => (mode === 'rbr' ? name : `${name}:${mode}`);
  return cases.map((one) => ({
    ...one,
    part: mode,
    name: own(one.name),
    needs: (one.needs ?? []).map(own),
    ends: (one.ends ?? []).filter((name) => cases.some((other) => other.name === name)).map(own),
    paras: (state) => (one.jobType === 'create_cluster' ? shapeOf(mode) : one.paras(state)),
  }));
}

/** The steps of these jobs do not depend on the HA mode. */
const sameInEveryMode: ReadonlySet<string> = new Set([
  'add_comps',
  'rebuild_comp',
  'delete_comp',
  'check_indexes',
  'rebuild_indexes',
  'set_poolers',
  'set_poolers:off',
  'set_cluster_variable:computer',
  'update_instance_cgroup',
  'control_instance:computer',
  'create_backup_storage:cluster',
  'rebuild_node:backup',
  'failover_drill',
  'update_cluster_coldback_time_period',
  'manual_backup_cluster',
  'update_backup_encrypt',
  'verify_backup',
  'logical_backup',
  ...[...restoreCases, ...fileCases].map(({ name }) => name),
  'repartition_tables',
  'del_table_partition_source_table',
  'move_back',
  'rebalance',
]);

const shapeOf = (mode: Mode): JsonObject => ({
  ha_mode: mode,
  shards: '1',
  nodes: '3',
  comps: '1',
  dbcfg: '1',
});

/** For jobs that need a cluster and keep it. */
function grown(by: Partial<ClusterShape>): (before: ClusterShape | null) => ClusterShape {
  return (before) => {
    if (before === null) throw new Error('there is no cluster that could grow');
    const { shards, nodes, comps } = before;
    return {
      shards: shards + (by.shards ?? 0),
      nodes: nodes + (by.nodes ?? 0),
      comps: comps + (by.comps ?? 0),
    };
  };
}

const growth: readonly ModelCase[] = [
  {
    name: 'create_cluster',
    jobType: 'create_cluster',
    shape: () => ({ shards: 1, nodes: 3, comps: 1 }),
    paras: () => shapeOf('rbr'),
  },
  {
    name: 'add_nodes',
    jobType: 'add_nodes',
    shape: grown({ nodes: 1 }),
    needs: ['create_cluster'],
    paras: (state) => ({ cluster_id: clusterId(state), shard_id: shardId(state), nodes: '1' }),
  },
  {
    name: 'delete_node',
    jobType: 'delete_node',
    shape: grown({ nodes: -1 }),
    needs: ['add_nodes'],
    ends: ['add_nodes'],
    paras: (state) => {
      const { hostaddr, port } = replicaOf(state);
      return { cluster_id: clusterId(state), shard_id: shardId(state), hostaddr, port: String(port) };
    },
  },
  {
    name: 'add_comps',
    jobType: 'add_comps',
    needs: ['create_cluster'],
    shape: grown({ comps: 1 }),
    paras: (state) => ({ cluster_id: clusterId(state), comps: '1' }),
  },
  {
    name: 'rebuild_comp',
    jobType: 'rebuild_comp',
    needs: ['add_comps'],
    paras: (state) => ({ cluster_id: clusterId(state), comp_id: String(lastCompOf(state).comp_id) }),
  },
  {
    name: 'delete_comp',
    jobType: 'delete_comp',
    shape: grown({ comps: -1 }),
    needs: ['add_comps'],
    ends: ['add_comps'],
    paras: (state) => ({ cluster_id: clusterId(state), comp_id: String(lastCompOf(state).comp_id) }),
  },
  ...['check_indexes', 'rebuild_indexes'].map((jobType) => ({
    name: jobType,
    jobType,
    needs: ['create_cluster'],
    paras: (state: SweepState) => ({ cluster_id: clusterId(state) }),
  })),
  {
    name: 'set_poolers',
    jobType: 'set_poolers',
    needs: ['create_cluster'],
    paras: (state) => ({ cluster_id: clusterId(state), install_pooler: '1' }),
  },
  {
    name: 'set_poolers:off',
    jobType: 'set_poolers',
    needs: ['set_poolers'],
    ends: ['set_poolers'],
    paras: (state) => ({ cluster_id: clusterId(state), install_pooler: '0' }),
  },
  {
    name: 'add_shards',
    jobType: 'add_shards',
    needs: ['create_cluster'],
    shape: grown({ shards: 1 }),
    paras: (state) => ({
      cluster_id: clusterId(state),
      shards: '1',
      nodes: String(shardOf(state, 'first').nodes.length),
    }),
  },
  ...moveCases,
  {
    name: 'delete_shard',
    jobType: 'delete_shard',
    shape: grown({ shards: -1 }),
    needs: ['add_shards'],
    ends: ['add_shards'],
    // A shard with a table could not be deleted.
    statements: { before: dropMoved },
    paras: (state) => ({
      cluster_id: clusterId(state),
      shard_id: String(shardOf(state, 'last').shard_id),
    }),
  },
];

const operation: readonly ModelCase[] = [
  {
    name: 'manual_switch',
    jobType: 'manual_switch',
    needs: ['create_cluster'],
    paras: (state) => ({
      cluster_id: clusterId(state),
      shard_id: shardId(state),
      master_hostaddr: underscoreAddress(primaryOf(state)),
      assign_hostaddr: underscoreAddress(replicaOf(state)),
    }),
  },
  {
    name: 'failover_drill',
    jobType: 'failover_drill',
    needs: ['create_cluster'],
    paras: (state) => ({
      cluster_id: clusterId(state),
      shard_id: shardId(state),
      confirm: clusterOf(state).nick_name,
    }),
  },
  {
    name: 'rebuild_node',
    jobType: 'rebuild_node',
    needs: ['create_cluster'],
    paras: (state) => {
      const { hostaddr, port } = replicaOf(state);
      return {
        cluster_id: clusterId(state),
        shard_id: shardId(state),
        rb_nodes: [{ hostaddr, port: String(port) }],
        allow_pull_from_master: '1',
        allow_replica_delay: '60',
      };
    },
  },
  variable('set_cluster_variable', { machine_type: 'storage', variable: 'back_log', value: '120' }),
  variable('set_cluster_variable:at_once', {
    machine_type: 'storage',
    variable: 'long_query_time',
    value: '5',
  }),
  variable('set_cluster_variable:computer', {
    machine_type: 'computer',
    variable: 'max_locks_per_transaction',
    value: '128',
  }),
  ...fileCases,
  resize('resize_cluster', (step) => ({
    innodb_size: String(64 + 32 * step),
    max_connections: String(80 + step),
  })),
  // InnoDB gets these sizes only by a restart.
  resize('resize_cluster:restart', (step) => ({ innodb_size: String(40 + 12 * step) })),
  {
    name: 'update_instance_cgroup',
    jobType: 'update_instance_cgroup',
    needs: ['create_cluster'],
    paras: (state) => {
      const { hostaddr, port } = replicaOf(state);
      return { ip: hostaddr, port: String(port), type: 'mysql', cpu_cores: '2', cgroup_mode: 'quota' };
    },
    mayFail: true,
  },
];

/**
 * A rolling restart, in which the primary first hands over to a replica; no restart if the variable can
 * change while the node runs.
 */
function variable(name: string, what: JsonObject): ModelCase {
  return {
    name,
    jobType: 'set_cluster_variable',
    needs: ['create_cluster'],
    paras: (state) => ({ cluster_id: clusterId(state), ...what }),
  };
}

/** Takes turns between two sizes, because a resize to the present size has no steps. */
function resize(name: string, sizes: (step: number) => JsonObject): ModelCase {
  let calls = 0;
  return {
    name,
    jobType: 'resize_cluster',
    needs: ['create_cluster'],
    paras(state) {
      calls += 1;
      return { cluster_id: clusterId(state), ...sizes(calls % 2) };
    },
  };
}

const backup: readonly ModelCase[] = [
  {
    name: 'rotate_passwords',
    jobType: 'rotate_passwords',
    needs: ['create_cluster'],
    paras: (state) => ({ cluster_id: clusterId(state) }),
  },
  {
    name: 'rotate_secrets',
    jobType: 'rotate_secrets',
    needs: ['create_cluster'],
    paras: () => ({}),
  },
  {
    name: 'rotate_certificates',
    jobType: 'rotate_certificates',
    needs: ['create_cluster'],
    paras: () => ({}),
  },
  {
    name: 'create_backup_storage:cluster',
    jobType: 'create_backup_storage',
    needs: ['create_cluster'],
    // A new one each time, because a storage with backups cannot be deleted.
    paras: ({ machines }) => ({
      name: `backups-${String(Date.now())}`,
      stype: 'LOCAL',
      path: backupDirectory(machines),
    }),
  },
  {
    name: 'rebuild_node:backup',
    jobType: 'rebuild_node',
    needs: ['create_backup_storage:cluster'],
    paras: (state) => {
      const { hostaddr, port } = replicaOf(state);
      const node = { hostaddr, port: String(port), need_backup: '1' };
      return {
        cluster_id: clusterId(state),
        shard_id: shardId(state),
        rb_nodes: [node],
        allow_pull_from_master: '1',
        allow_replica_delay: '60',
      };
    },
  },
  {
    name: 'update_cluster_coldback_time_period',
    jobType: 'update_cluster_coldback_time_period',
    needs: ['create_cluster'],
    paras: (state) => ({ cluster_id: clusterId(state), time_period_str: '02:00:00-03:00:00' }),
  },
  {
    name: 'manual_backup_cluster',
    jobType: 'manual_backup_cluster',
    needs: ['create_backup_storage:cluster'],
    paras: (state) => ({ cluster_id: clusterId(state) }),
  },
  {
    name: 'update_backup_encrypt',
    jobType: 'update_backup_encrypt',
    needs: ['manual_backup_cluster'],
    paras: (state) => ({ cluster_id: clusterId(state), enable_backup_encrypt: '1' }),
  },
  {
    name: 'verify_backup',
    jobType: 'verify_backup',
    needs: ['manual_backup_cluster'],
    paras: (state) => ({ cluster_id: clusterId(state) }),
  },
  {
    name: 'logical_backup',
    jobType: 'logical_backup',
    needs: ['create_backup_storage:cluster'],
    statements: {
      before: [
        'CREATE TABLE IF NOT EXISTS copied (id int PRIMARY KEY)',
        'INSERT INTO copied VALUES (1) ON CONFLICT DO NOTHING',
      ],
      after: ['DROP TABLE IF EXISTS copied'],
    },
    paras: (state) => ({ cluster_id: clusterId(state), db_table: 'postgres_$$_public.copied' }),
  },
];

const control: readonly ModelCase[] = [
  controlled('control_instance', (state) => order(replicaOf(state), 'restart')),
  controlled('control_instance:primary', (state) => order(primaryOf(state), 'restart')),
  controlled('control_instance:computer', (state) => order(lastCompOf(state), 'restart')),
  // Another node first becomes the primary.
  controlled('control_instance:stop', (state) => order(primaryOf(state), 'stop')),
  {
    ...controlled('control_instance:start', (state) => order(stoppedOf(state), 'start')),
    before: (state) =>
      findStopped(state) === undefined ? controlJob(order(replicaOf(state), 'stop')) : null,
  },
];

function controlled(name: string, paras: (state: SweepState) => JsonObject): ModelCase {
  return { name, jobType: 'control_instance', needs: ['create_cluster'], paras, after: startAgain };
}

interface At {
  readonly hostaddr: string;
  readonly port: number;
}

const order = ({ hostaddr, port }: At, control: 'start' | 'stop' | 'restart'): JsonObject => ({
  hostaddr,
  port: String(port),
  control,
});
const controlJob = (paras: JsonObject): SweepJob => ({ jobType: 'control_instance', paras });

function findStopped(state: SweepState): At | undefined {
  return shardOf(state, 'first').nodes.find(({ status }) => status === 'manual_stop');
}

function stoppedOf(state: SweepState): At {
  const found = findStopped(state);
  if (found !== undefined) return found;
  const { nodes } = shardOf(state, 'first');
  const seen = nodes.map((node) => `${colonAddress(node)} ${node.status}`).join(', ');
  throw new Error(`no node was stopped on purpose: ${seen}`);
}

function startAgain(state: SweepState): SweepJob | null {
  const found = findStopped(state);
  return found === undefined ? null : controlJob(order(found, 'start'));
}

const deletion: ModelCase = {
  name: 'delete_cluster',
  jobType: 'delete_cluster',
  shape: () => null,
  needs: ['create_cluster'],
  ends: [
    'create_cluster',
    'add_nodes',
    'add_comps',
    'set_poolers',
    'add_shards',
    'manual_backup_cluster',
    'repartition_tables',
  ],
  paras: (state) => ({ cluster_id: String(clusterOf(state).cluster_id) }),
};
