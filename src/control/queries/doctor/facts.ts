import type {
  ClusterRow,
  DeadLock,
  JobDifference,
  LogTable,
  NodeMapRow,
  PublicPorts,
  UnfinishedJob,
} from '../../catalog/inspection.ts';
import type { RecordedInstance } from '../../catalog/nodes/instances.ts';
import type { PendingRemoval } from '../../catalog/nodes/pending-removals.ts';
import type { PortReservation } from '../../catalog/nodes/ports.ts';
import type { AgentDescription, InstanceView, Strays } from '../../../base/core/agent-protocol.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import type { Cluster, ComputeNode, HostPort, Machine, ProxyNode, Shard } from '../../../base/core/model.ts';
import type { TroubleJson } from '../../../base/core/api/topology-json.ts';
import type { FailingDefinition } from '../../../base/engines/postgres/definitions.ts';
import type { CertificateProblem } from '../../jobs/services.ts';
import type { NodeCheck } from '../../ha/observe/observe-node.ts';
import type { BlockedShard } from '../../catalog/logs/blocked-shards.ts';

/**
 * The state of an installation at one moment, as far as it could be read. This is the only input of
 * `compare`.
 */
export interface Facts {
  readonly catalog: CatalogFacts;
  readonly agents: readonly AgentFacts[];
  readonly shards: readonly ShardFacts[];
  readonly comps: readonly CompFacts[];
  /** The metadata server, if it has no replicas. Otherwise it is in `shards`. */
  readonly singleMetadata?: {
    readonly hostaddr: string;
    readonly version: string;
    readonly hasOldLibraries?: boolean;
  };
  readonly certificateProblems: readonly CertificateProblem[];
  readonly troubles: readonly ClusterTrouble[];
  /** max_connections of the metadata server. */
  readonly metadataConnections?: number;
}

/** As in `kluster status` and in the console. */
export interface ClusterTrouble extends TroubleJson {
  readonly clusterId: number;
}

export interface CatalogFacts {
  /** Epoch of the current leader; null if there was never one. */
  readonly epoch: number | null;
  readonly leaders: number;
  readonly machines: readonly Machine[];
  readonly publicPorts: readonly PublicPorts[];
  readonly instances: readonly RecordedInstance[];
  readonly reservations: readonly PortReservation[];
  readonly pendingRemovals: readonly PendingRemoval[];
  readonly clusters: readonly ClusterFacts[];
  readonly nodeMap: readonly NodeMapRow[];
  readonly logTables: readonly LogTable[];
  /** Rows with a cluster id, in tables without a foreign key. */
  readonly clusterRows: readonly ClusterRow[];
  readonly jobs: readonly UnfinishedJob[];
  readonly jobDifferences: readonly JobDifference[];
  readonly deadLocks: readonly DeadLock[];
  readonly blockedShards: readonly BlockedShard[];
}

export interface ClusterFacts {
  readonly cluster: Cluster;
  /** False until its create_cluster job has ended. */
  readonly complete: boolean;
  readonly comps: readonly ComputeNode[];
  readonly proxies: readonly ProxyNode[];
}

/** `answer` is null if the agent could not be asked; then `failure` says why. */
export interface AgentFacts {
  readonly hostaddr: string;
  readonly answer: {
    readonly instances: readonly InstanceView[];
    readonly strays: Strays;
    readonly engines?: AgentDescription['engines'];
  } | null;
  readonly failure: string | null;
  /** Whether it knows a newer epoch than the catalog. */
  readonly obeysAnother: boolean;
}

/** The state of a storage node, or why it did not answer. */
export type NodeSeen = Omit<NodeCheck, 'busy'>;

export interface ShardFacts {
  readonly cluster: Cluster;
  readonly shard: Shard;
  /** shards.num_nodes. */
  readonly recordedNodes: number;
  /** Whether the manager has lowered the acknowledgements of this shard. */
  readonly degraded: boolean;
  readonly nodes: readonly NodeSeen[];
  /** By `ip:port`; only nodes that have answered. */
  readonly details: ReadonlyMap<string, NodeDetails>;
}

export interface NodeDetails {
  /** Accounts of the cluster that are missing on the server, as `purpose (user)`. */
  readonly missingAccounts: readonly string[];
  /** Number of connected replicas that acknowledge. */
  readonly semiSyncClients: number;
  /** Names of tables that applications now use on another shard. */
  readonly oldTables: readonly string[];
  /** Its max_connections. */
  readonly connections?: number;
  /** See `ServerSettings.harmful`. */
  readonly harmfulSettings: readonly string[];
}

export interface CompFacts {
  readonly clusterId: ClusterId;
  readonly comp: ComputeNode;
  readonly answer: CompAnswer | null;
  readonly failure: string | null;
}

export interface CompAnswer {
  /** By name of the shard. */
  readonly routes: ReadonlyMap<string, HostPort | null>;
  /**
   * By name of the shard: the identity of the server to which the route leads, or why it could not be asked.
   */
  readonly reached: ReadonlyMap<string, string>;
  readonly missingRoles: readonly string[];
  /** `highest`: max_connections now or after the next start. */
  readonly limits?: Readonly<Record<'connections' | 'highest' | 'preparedTransactions', number>>;
  /** See `ServerSettings.harmful`. */
  readonly harmfulSettings: readonly string[];
  /** The schema change that this node cannot apply, with the reason; null if there is none. */
  readonly failingDefinition: FailingDefinition | null;
}
