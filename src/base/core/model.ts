import type { ClusterId, ComputeNodeId, InstanceId, MachineId, ShardId, StorageNodeId } from './ids.ts';

/** The objects of the catalog. ARCHITECTURE.md defines the terms. */

/**
 * no_rep: a single node. rbr: GTID replication with lossless semi-sync. mgr: group replication with a single
 * primary.
 */
export type HaMode = 'no_rep' | 'rbr' | 'mgr';
export const haModes = ['no_rep', 'rbr', 'mgr'] as const satisfies readonly HaMode[];

export type MachineType = 'storage' | 'computer';
/** Set by the operator (set_machine). Only `running` machines get new nodes. */
export type MachineState = 'running' | 'idle' | 'dead';

export interface PortRange {
  readonly first: number;
  readonly last: number;
}

/** A host with the port of its agent. */
export interface AgentPlace {
  readonly hostaddr: string;
  readonly agentPort: number;
}

export const absenceReasons = ['draining', 'drained', 'replacing'] as const;

/** A host is out of service. It gets no new nodes. */
export interface Absence {
  readonly reason: (typeof absenceReasons)[number];
  /** In ms since 1970. Until then it raises no alarms, and does not count as dead. */
  readonly quietUntil: number;
}

export const isExcused = ({ absence }: Pick<Machine, 'absence'>): boolean =>
  absence !== undefined && absence.quietUntil > Date.now();

/** One row for each address and type. A host can have both types. */
export interface Machine extends AgentPlace {
  readonly absence?: Absence;
  readonly id: MachineId;
  readonly machineType: MachineType;
  readonly rackId: string;
  readonly state: MachineState;
  readonly portRange: PortRange;
  /** Data directories of storage nodes. The first one with enough space is used. */
  readonly datadir: readonly string[];
  /** Directories for binary logs. */
  readonly logdir: readonly string[];
  /** Directories for redo logs. */
  readonly walLogDir: readonly string[];
  /** Data directories of compute nodes. */
  readonly compDatadir: readonly string[];
  readonly totalMemoryMb: number;
  readonly totalCpuCores: number;
}

export type NodeStatus = 'creating' | 'active' | 'inactive' | 'deleted' | 'manual_stop';
/** False while a node is being created or deleted, or is stopped. */
export const isInUse = ({ status }: { readonly status: NodeStatus }): boolean =>
  status === 'active' || status === 'inactive';
export type MemberState = 'source' | 'replica';

/** Why a cluster refuses writes, or queries too. `nothing`: it was closed, and a shard may still be. */
export interface Closure {
  readonly refuses: 'nothing' | 'writes' | 'queries';
  /** Continues "cannot execute INSERT: " in the errors that applications get. */
  readonly reason: string;
  /** A sentence: what to do. */
  readonly hint: string;
}

export const isClosed = ({ closure }: { readonly closure?: Closure | undefined }): boolean =>
  closure !== undefined && closure.refuses !== 'nothing';

export interface Cluster {
  readonly id: ClusterId;
  /** `cluster_<unix seconds>_<six digits>`. */
  readonly name: string;
  readonly nickName: string;
  readonly haMode: HaMode;
  readonly whenCreated: Date;
  /** Only a cluster of a pair has one. */
  readonly closure?: Closure;
}

export interface Shard {
  readonly id: ShardId;
  readonly clusterId: ClusterId;
  /** `shard_<n>`, where n starts at 1 in each cluster. */
  readonly name: string;
  /** Desired number of acknowledgements for each commit. */
  readonly fullsyncLevel: number;
  /**
   * The number of acknowledgements that every existing commit has had for certain. It is lower than
   * `fullsyncLevel` while the shard is degraded, and afterwards until enough replicas have all commits of
   * that time. A failover uses it to decide how many replicas it needs.
   */
  readonly acknowledgements: number;
  readonly degrade: DegradeSetting;
}

/**
 * Whether the manager may lower the number of acknowledgements when replicas are missing, and after which
 * time.
 */
export interface DegradeSetting {
  readonly enabled: boolean;
  /** In seconds; time without enough acknowledgements before the shard is degraded. */
  readonly afterSeconds: number;
}

export interface StorageNode extends HostPort, AgentPlace {
  readonly id: StorageNodeId;
  readonly clusterId: ClusterId;
  readonly shardId: ShardId;
  readonly machineId: MachineId;
  readonly instanceId: InstanceId;
  readonly memberState: MemberState;
  readonly status: NodeStatus;
  /**
   * True if the node is being rebuilt and may have acknowledged transactions that too few other nodes have. A
   * failover must count it as a missing replica.
   */
  readonly isAbsentHolder: boolean;
}

export interface ComputeNode extends HostPort, AgentPlace {
  readonly id: ComputeNodeId;
  readonly clusterId: ClusterId;
  readonly machineId: MachineId;
  readonly instanceId: InstanceId;
  /** `comp<id>`. */
  readonly name: string;
  readonly status: NodeStatus;
}

/** What the clients of a proxy speak. */
export const proxyProtocols = ['mysql', 'postgres'] as const;
export type ProxyProtocol = (typeof proxyProtocols)[number];

/** A server that stands beside a compute node, and goes with it. */
export interface ProxyNode extends HostPort, AgentPlace {
  /** For example `proxy` or `pooler`. The engine defines it. */
  readonly kind: string;
  readonly protocol: ProxyProtocol;
  readonly clusterId: ClusterId;
  readonly compId: ComputeNodeId;
  readonly compName: string;
  readonly instanceId: InstanceId;
  readonly status: NodeStatus;
}

/** Like `isInUse`, for any server. An `inactive` pooler was stopped with its compute node, and starts with it. */
export const shouldRun = (server: StorageNode | ComputeNode | ProxyNode): boolean =>
  'protocol' in server ? server.status === 'active' : isInUse(server);

export type CpuLimitMode = 'quota' | 'share';
export interface CpuLimit {
  /** Number of cores. `quota`: an upper limit; `share`: a weight that matters only on a busy machine. */
  readonly cores: number;
  readonly mode: CpuLimitMode;
}

export interface HostPort {
  readonly hostaddr: string;
  readonly port: number;
}

export const sameAddress = (left: HostPort, right: HostPort): boolean =>
  left.hostaddr === right.hostaddr && left.port === right.port;

/** `ip_port`, as in attachments and node_map_master. */
export const underscoreAddress = (at: HostPort): string => `${at.hostaddr}_${String(at.port)}`;
/** `ip:port`. */
export const colonAddress = (at: HostPort): string => `${at.hostaddr}:${String(at.port)}`;
