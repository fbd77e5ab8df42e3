import type { PairStatus } from '../pairs/pair-status.ts';
import type { Absence, ProxyProtocol } from '../model.ts';

/** The JSON of GET /api/v1/topology: the current knowledge of the manager. No other server is asked. */
export interface TopologyJson {
  /** Number of the newest event in this state. GET /api/v1/events?after= continues from here. */
  readonly sequence: number;
  readonly machines: readonly KnownMachineJson[];
  readonly clusters: readonly ClusterMapJson[];
}

export interface AbsenceJson {
  /** `drained`: the machine may go down. */
  readonly reason: Absence['reason'];
  /** Until then it raises no alarms. */
  readonly quiet_until: string;
}

export interface KnownMachineJson {
  readonly hostaddr: string;
  /** storage, computer */
  readonly roles: readonly string[];
  readonly status: 'online' | 'offline';
  /** Set by the operator: running, idle, dead. */
  readonly state: string;
  /** Only while it is out of service. */
  readonly absence?: AbsenceJson;
  readonly total_memory_mb: number;
  readonly total_cpu_cores: number;
  /** Of its first role. */
  readonly port_range: readonly [number, number];
  /** For each role. Absent in records of earlier versions. */
  readonly port_ranges?: readonly (readonly [number, number])[];
  readonly instances: number;
}

/**
 * How well something works. `incomplete`: it is being created or deleted. `stopped`: by an operator. `checking`: there
 * was no health check since the last change.
 */
export type Health = 'healthy' | 'incomplete' | 'stopped' | 'checking' | 'degraded' | 'down';

/** A problem of a cluster. `down`: applications cannot commit, or cannot use this node. */
export interface TroubleJson {
  readonly health: 'degraded' | 'down';
  /** A shard, a compute node, the address of a node, or `pair`. */
  readonly where: string;
  /**
   * A state of a shard, or machine_silent, replica_empty, too_few_replicas, disk_low, failover_suspended, compute_down, proxy_down,
   * or `pair_` and the state of the pair.
   */
  readonly state: string;
  /** The reason in one sentence. */
  readonly reason: string;
}

/** A cluster with its health, which is judged from all that is known about it (core/health.ts). */
export interface ClusterMapJson extends Omit<KnownClusterJson, 'shards'> {
  readonly health: Health;
  /** The worst first. */
  readonly troubles: readonly TroubleJson[];
  readonly shards: readonly ShardMapJson[];
}

/** `state` and `reason` are null while they are being checked. */
export interface ShardMapJson extends Omit<KnownShardJson, 'nodes'> {
  readonly health: Health;
  readonly nodes: readonly StorageNodeMapJson[];
}

export interface StorageNodeMapJson extends KnownStorageNodeJson {
  readonly condition: StorageCondition;
}

/**
 * What a storage node does for its shard. `away`: see `status`. `silent`: it does not answer the manager, although its
 * agent reports no fault. `no_primary`: a replica that waits for a primary.
 */
export type StorageCondition =
  | 'serves'
  | 'closed'
  | 'stalled'
  | 'in_step'
  | 'replicates'
  | 'not_replicating'
  | 'disk_fault'
  | 'no_primary'
  | 'silent'
  | 'checking'
  | 'away';

/** What the catalog, the agents and the last health checks say about a cluster. */
export interface KnownClusterJson {
  readonly cluster_id: number;
  readonly cluster_name: string;
  readonly nick_name: string;
  readonly ha_mode: string;
  readonly created_at: string;
  /** Numbers of all its objects, including those that are not listed here. */
  readonly counts: { readonly shards: number; readonly storage_nodes: number; readonly comps: number };
  readonly shards: readonly KnownShardJson[];
  readonly comps: readonly ComputeNodeMapJson[];
  readonly proxies: readonly ProxyMapJson[];
  /** Only for a primary or standby cluster, and not for the past. `list_rcr` has the lag. */
  readonly pair?: Pick<PairStatus, 'role' | 'state' | 'reason'>;
}

export interface KnownShardJson {
  readonly shard_id: number;
  readonly shard_name: string;
  /** Result of the last health check. Null before the first one, and after a change of the primary. */
  readonly state: string | null;
  readonly reason: string | null;
  /** Desired number of acknowledgements for each commit. */
  readonly acknowledgements_wanted: number;
  /** Number of acknowledgements that every commit has had; lower while the shard is degraded. */
  readonly acknowledgements: number;
  /** Automatic failover is suspended until this time; null if it is not. */
  readonly failover_suspended_until: string | null;
  readonly nodes: readonly KnownStorageNodeJson[];
}

export interface KnownNodeJson {
  readonly hostaddr: string;
  readonly port: number;
  /**
   * creating, active, inactive or manual_stop, as in the catalog. starting: it does not accept connections yet.
   * unresponsive: its process exists, but does not answer. unreachable: the agent does not answer.
   */
  readonly status: string;
  /** Only with the status `unreachable`: the server itself has answered the last check of the manager. */
  readonly answers?: true;
  readonly pid: number | null;
  readonly engine_version: string | null;
  readonly datadir: string | null;
  /** Number of automatic restarts since the last explicit start. */
  readonly restarts: number;
  readonly last_exit: { readonly at: string; readonly reason: string } | null;
  /** room, low, full, frozen or failing; null if unknown. */
  readonly disk: { readonly state: string; readonly available_mb: number | null } | null;
}

export interface KnownStorageNodeJson extends KnownNodeJson {
  readonly node_id: number;
  readonly role: 'source' | 'replica';
  /** Its replication state; null while it is unknown. */
  readonly standing: {
    readonly writable: boolean;
    /** Whether both the receiver and the applier run. With group replication: whether it is in the group. */
    readonly replicates: boolean;
    /** Whether it acknowledges received transactions. */
    readonly acknowledges: boolean;
    /** Number of replicas that can acknowledge its commits. */
    readonly acknowledgers: number;
    /** Whether commits wait without any acknowledgement. */
    readonly stalled: boolean;
  } | null;
}

export interface ComputeNodeMapJson extends KnownNodeJson {
  readonly comp_id: number;
  readonly comp_name: string;
}

/** A server between applications and a compute node, or a shard. Records of earlier versions are all of MySQL proxies. */
export interface ProxyMapJson extends KnownNodeJson {
  /** Default: `proxy`. */
  readonly kind?: string;
  /** Default: `mysql`. */
  readonly protocol?: ProxyProtocol;
  /** The compute node that it stands beside. */
  readonly comp_id: number;
}

/** Why a primary was replaced. `elected`: its group has chosen another one for an unknown reason. */
export const failoverCauses = [
  'process_ended',
  'server_hangs',
  'machine_silent',
  'cut_off',
  'disk_full',
  'disk_fault',
  'isolated',
  'elected',
] as const;
export type FailoverCause = (typeof failoverCauses)[number];

/** A change of a shard's primary or of its number of acknowledgements, with the recorded steps. */
export interface FailoverJson {
  readonly task: string;
  readonly shard_id: number;
  /** Null if the shard was deleted. */
  readonly shard_name: string | null;
  /** auto, manual, degrade */
  readonly switch_type: string;
  /** The failure before the first step. Null for planned changes, and for failovers of earlier versions. */
  readonly failure: {
    readonly cause: FailoverCause;
    /** What the manager saw, in one sentence. */
    readonly reason: string;
    /** An estimate: when the primary stopped working. */
    readonly at: string;
    /** When the manager decided to replace it. */
    readonly detected_at: string;
  } | null;
  /** How long the shard took no writes; after a failure an estimate. Null if this is unknown. */
  readonly outage_ms: number | null;
  /** `ip_port` of the former primary. */
  readonly from: string | null;
  readonly to: string | null;
  readonly steps: readonly {
    /** With microseconds. */
    readonly at: string;
    /** `Fail` for a failure. */
    readonly step: string;
    readonly text: string;
  }[];
}

export interface FailoverListJson {
  readonly failovers: readonly FailoverJson[];
}
