import type { MemoryProfile } from '../../../base/core/agent-protocol.ts';
import {
  clientsOf,
  internalComputeConnections,
  mostConnections,
  redoForPoolMb,
  storageConnections,
} from '../../../base/core/limits.ts';
import type { CpuLimit, CpuLimitMode } from '../../../base/core/model.ts';
import {
  defaultBufferPoolMb,
  defaultMaxConnections,
  defaultRedoMb,
} from '../../../base/engines/mysql/profile.ts';
import { postgresSizes } from '../../../base/engines/postgres/configuration.ts';

/** Parameters of create_cluster, and settings of a cluster, that determine the size of nodes. */
export interface SizingParas {
  readonly dbcfg?: boolean;
  /** In MiB. */
  readonly innodb_size?: number;
  /** In MiB. */
  readonly shared_buffers?: number;
  readonly extra_clients?: number;
  readonly comp_cpu_cores?: number;
  readonly comp_cpu_limit_mode?: CpuLimitMode;
  /** Maximum clients per compute node. */
  readonly max_connections?: number;
  readonly comps: number;
  readonly cpu_cores?: number;
  readonly cpu_limit_mode?: CpuLimitMode;
  readonly cpu_limit_node?: CpuLimitMode;
  readonly data_storage_MB?: number;
  readonly log_storage_MB?: number;
  /** The data that a new storage node gets at once. */
  readonly dataMb?: number;
}

/** Resources of one storage node and one compute node, with their engine settings. Undefined: the default. */
export interface NodeSizing {
  readonly profile: MemoryProfile;
  /** The sessions that all compute nodes accept together. */
  readonly clients: number;
  readonly storage: {
    readonly memoryMb: number;
    readonly diskMb: number;
    readonly cpuLimit: CpuLimit | undefined;
    readonly bufferPoolMb: number | undefined;
    readonly redoMb: number | undefined;
    readonly maxConnections: number | undefined;
  };
  readonly compute: {
    readonly memoryMb: number;
    readonly diskMb: number;
    readonly cpuLimit: CpuLimit | undefined;
    readonly sharedBuffersMb: number | undefined;
    readonly maxConnections: number | undefined;
  };
}

/** In MiB, measured on MySQL 9.7: resident memory of a server without its buffer pool. */
const storageMemory: Record<MemoryProfile, number> = { small: 200, normal: 450 };
const computeMemory: Record<MemoryProfile, number> = { small: 64, normal: 256 };

/** In MiB: a new node with its first binary logs, but without its redo log. */
const emptyNodeDiskMb = 236;
const emptyComputeDiskMb = 128;

/** In MiB; the minimum of InnoDB (manual, innodb_buffer_pool_size). */
const smallestBufferPoolMb = 5;

const mebibyte = 2 ** 20;

export const profileOf = ({ dbcfg }: Pick<SizingParas, 'dbcfg'>): MemoryProfile =>
  dbcfg === true ? 'small' : 'normal';

export const defaultClients = (profile: MemoryProfile): number =>
  clientsOf(postgresSizes({ profile }).max_connections);

const limitOf = (cores: number | undefined, mode: CpuLimitMode): CpuLimit | undefined =>
  cores === undefined || cores === 0 ? undefined : { cores, mode };

/** All sizes of the nodes of a cluster. Creation, resize and the jobs that add nodes use this one function. */
export function nodeSizing(paras: SizingParas): NodeSizing {
  const profile = profileOf(paras);
  const { max_connections: each, shared_buffers: sharedBuffersMb, cpu_cores: cores } = paras;
  const clients = (each ?? defaultClients(profile)) * paras.comps + (paras.extra_clients ?? 0);
  const mode = paras.cpu_limit_mode ?? paras.cpu_limit_node ?? 'quota';
  const defaultBuffersMb = postgresSizes({ profile }).shared_buffers / mebibyte;
  return {
    profile,
    clients,
    storage: { ...storageSizing(paras, clients), cpuLimit: limitOf(cores, mode) },
    compute: {
      memoryMb: computeMemory[profile] + (sharedBuffersMb ?? defaultBuffersMb) - defaultBuffersMb,
      diskMb: emptyComputeDiskMb,
      cpuLimit: limitOf(paras.comp_cpu_cores ?? cores, paras.comp_cpu_limit_mode ?? mode),
      sharedBuffersMb,
      maxConnections: each === undefined ? undefined : each + internalComputeConnections,
    },
  };
}

function storageSizing(paras: SizingParas, clients: number): Omit<NodeSizing['storage'], 'cpuLimit'> {
  const profile = profileOf(paras);
  const bufferPoolMb =
    paras.innodb_size === undefined ? undefined : Math.max(smallestBufferPoolMb, paras.innodb_size);
  const redoMb = Math.max(defaultRedoMb[profile], redoForPoolMb(bufferPoolMb ?? 0));
  const { dataMb = 0 } = paras;
  const declaredDiskMb = Math.max(dataMb, paras.data_storage_MB ?? 0) + (paras.log_storage_MB ?? 0);
  const connections = Math.min(mostConnections, storageConnections(clients));
  const isDefaultEnough =
    paras.max_connections === undefined && connections <= defaultMaxConnections[profile];
  return {
    memoryMb: storageMemory[profile] + (bufferPoolMb ?? defaultBufferPoolMb[profile]),
    diskMb: Math.max(emptyNodeDiskMb + redoMb + dataMb, declaredDiskMb),
    bufferPoolMb,
    redoMb: redoMb === defaultRedoMb[profile] ? undefined : redoMb,
    maxConnections: isDefaultEnough ? undefined : connections,
  };
}
