import Type from 'typebox';
import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import { choice, decimal, identifier, integer } from '../../../base/core/parameters/fields.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';
import type { ShapeRules } from '../clusters/admit-change.ts';
import type { ClusterSettings } from '../clusters/cluster-settings.ts';
import { createClusterParas } from '../create-cluster/parameters.ts';
import { connectionsPerShard } from '../create-cluster/rules.ts';

const unknownCluster = 70_503;
const invalid = 70_005;

/** `paras` of resize_cluster. The names are those of create_cluster; a value that is left out stays as it is. */
export const resizeClusterParas = Type.Object({
  cluster_id: identifier({
    description: 'Id of the cluster.',
    codes: { missing: unknownCluster, invalid: unknownCluster },
  }),
  innodb_size: Type.Optional(
    integer({
      description: 'InnoDB buffer pool of each storage node, MiB.',
      unit: 'MiB',
      // A server under load hangs with the 5 MiB that InnoDB accepts.
      minimum: 16,
      maximum: 16 * 1024 * 1024,
      codes: { invalid: 70_081, range: 70_082 },
      example: '2048',
    }),
  ),
  shared_buffers: createClusterParas.properties.shared_buffers,
  max_connections: createClusterParas.properties.max_connections,
  cpu_cores: Type.Optional(
    decimal({
      description: 'Processor cores that each node may use, such as 4 or 0.5. 0 removes the limit.',
      minimum: 0,
      maximum: 1024,
      codes: { invalid: 70_080 },
      example: '4',
    }),
  ),
  cpu_limit_mode: Type.Optional(
    choice(['quota', 'share'], {
      description:
        'quota: a node never uses more than cpu_cores; share: cpu_cores is a weight while the machine is busy.',
      codes: { invalid },
      example: 'quota',
    }),
  ),
  machine_type: Type.Optional(
    choice(['storage', 'computer'], {
      description:
        'Changes the processor limit only of storage nodes, or only of compute nodes. Default: of both.',
      codes: { invalid },
      example: 'storage',
    }),
  ),
});

export type ResizeClusterParas = Type.Static<typeof resizeClusterParas>;

/** The smallest quota of the kernel is 1 ms in 100 ms. */
export const fewestCores = 0.01;

export const resizeRules = (paras: ResizeClusterParas): ShapeRules => ({
  clusterId: paras.cluster_id,
  codes: { unknown: unknownCluster, withoutMemo: unknownCluster },
  check: ({ comps }) =>
    [connectionsPerShard({ ...paras, comps: comps.length }), ...ownViolations(paras)].filter(
      (violation) => violation !== undefined,
    ),
});

function ownViolations(paras: ResizeClusterParas): readonly Violation[] {
  const { machine_type: type, cpu_cores: cores } = paras;
  const ofOthers = {
    storage: ['shared_buffers', 'max_connections'],
    computer: ['innodb_size'],
  } as const;
  const rule = `is a size of ${type === 'storage' ? 'compute' : 'storage'} nodes, so machine_type must not be ${type ?? ''}`;
  return [
    ...(type === undefined ? [] : ofOthers[type]).flatMap((name) =>
      paras[name] === undefined ? [] : [parasViolation(name, paras[name], rule, invalid)],
    ),
    ...(cores !== undefined && cores > 0 && cores < fewestCores
      ? [parasViolation('cpu_cores', cores, `must be 0, or at least ${String(fewestCores)}`, 70_080)]
      : []),
  ];
}

/** The settings of the cluster after the job. */
export function settingsAfter(before: ClusterSettings, paras: ResizeClusterParas): ClusterSettings {
  const { innodb_size: pool, shared_buffers: buffers, max_connections: clients } = paras;
  const { cpu_cores: cores, cpu_limit_mode: mode, machine_type: type } = paras;
  const { comp_cpu_cores: ownCores, comp_cpu_limit_mode: ownMode, cpu_cores: common = 0, ...kept } = before;
  const storage = { cores: common, mode: before.cpu_limit_mode };
  const compute = { cores: ownCores ?? storage.cores, mode: ownMode ?? storage.mode };
  for (const limit of { storage: [storage], computer: [compute], both: [storage, compute] }[type ?? 'both']) {
    limit.cores = cores ?? limit.cores;
    limit.mode = mode ?? limit.mode;
  }
  return {
    ...kept,
    ...(pool !== undefined && { innodb_size: pool }),
    ...(buffers !== undefined && { shared_buffers: buffers }),
    ...(clients !== undefined && { max_connections: clients, extra_clients: 0 }),
    ...(storage.cores > 0 && { cpu_cores: storage.cores }),
    cpu_limit_mode: storage.mode,
    ...(compute.cores !== storage.cores && { comp_cpu_cores: compute.cores }),
    ...(compute.mode !== storage.mode && { comp_cpu_limit_mode: compute.mode }),
  };
}

/** What the job looks at. Values that somebody has given single nodes stay as they are in the other respects. */
export interface Aspects {
  readonly bufferPool: boolean;
  readonly sharedBuffers: boolean;
  /** `repair`: a request without sizes brings the limits in step with those of the compute nodes. */
  readonly connections: 'set' | 'repair' | null;
  readonly storageCpu: boolean;
  readonly computeCpu: boolean;
}

export function aspectsOf(paras: ResizeClusterParas): Aspects {
  const bufferPool = paras.innodb_size !== undefined;
  const sharedBuffers = paras.shared_buffers !== undefined;
  const cpu = paras.cpu_cores !== undefined || paras.cpu_limit_mode !== undefined;
  const otherwise = bufferPool || sharedBuffers || cpu ? null : 'repair';
  return {
    bufferPool,
    sharedBuffers,
    connections: paras.max_connections === undefined ? otherwise : 'set',
    storageCpu: cpu && paras.machine_type !== 'computer',
    computeCpu: cpu && paras.machine_type !== 'storage',
  };
}
