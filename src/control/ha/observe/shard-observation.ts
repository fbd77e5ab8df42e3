import type { InstanceView } from '../../../base/core/agent-protocol.ts';
import type {
  Closure,
  ComputeNode,
  DegradeSetting,
  HaMode,
  HostPort,
  StorageNode,
} from '../../../base/core/model.ts';
import type { GroupMember, GroupMemberState } from '../../../base/engines/mysql/replication/group.ts';
import type { NodeState } from '../../../base/engines/mysql/replication/node-state.ts';

/** What the agent reports about a node of its machine. */
export interface AgentReport {
  /** Milliseconds since the last message of the agent; it sends a heartbeat every 500 ms. */
  readonly silentMs: number;
  /** Last known state; null if the agent has no such instance. */
  readonly instance: InstanceView | null;
}

/** The state of a storage node, as the node reports it. */
export interface NodeAnswer extends Omit<NodeState, 'executed' | 'received'> {
  /** Executed transactions and, for a replica, received ones. */
  readonly gtids: string;
  /** Executed transactions that are no longer in its binary logs, so it cannot send them to a replica. */
  readonly purged: string;
  /** Its own state in its group (mgr). */
  readonly groupState: GroupMemberState;
  /** The members of the group, as this node sees them (mgr). */
  readonly group: readonly GroupMember[];
  /** In ms; how long it has been applying its current transaction of the group. Only for mgr. */
  readonly groupApplyingMs?: number;
}

export interface NodeObservation {
  readonly node: StorageNode;
  readonly answer: NodeAnswer | null;
  /** Why there is no answer. */
  readonly failure: string | null;
  /** It refuses logins because all its connections are in use, so the server is running. */
  readonly busy: boolean;
  /** Failed checks in a row. */
  readonly misses: number;
  /** Milliseconds since the first failed check; 0 if it answered the last one. */
  readonly silentMs: number;
  /**
   * Milliseconds for which its replication has been stopped by an error, or it has had transactions of its
   * own; otherwise 0.
   */
  readonly brokenMs: number;
  /** Null if there was never contact with an agent of its machine. */
  readonly agent: AgentReport | null;
}

/**
 * Limits for repeated failovers. A second failover is as urgent as the first. But if a shard fails over again
 * and again, failovers do not repair its fault.
 */
export interface FailoverPolicy {
  /** Number of failovers within an hour that happen without extra waiting. */
  readonly fastPerHour: number;
  /**
   * For further failovers: time in ms that the primary must have been silent, so that its agent can restart
   * it first.
   */
  readonly cautiousMs: number;
}

export const defaultFailoverPolicy: FailoverPolicy = { fastPerHour: 3, cautiousMs: 15_000 };

/** The route of one compute node to this shard. A compute node that does not answer is not listed. */
export interface RouteObservation {
  readonly comp: ComputeNode;
  /** Null if the compute node does not know the shard. */
  readonly route: HostPort | null;
}

/** The state of one shard at one moment, from the catalog and its nodes. */
export interface ShardObservation {
  readonly name: string;
  readonly haMode: HaMode;
  /** Of its cluster. */
  readonly closure?: Closure | undefined;
  readonly fullsyncLevel: number;
  /**
   * Number of acknowledgements that every commit has had for certain; less than `fullsyncLevel` while
   * degraded.
   */
  readonly acknowledgements: number;
  readonly degrade: DegradeSetting;
  /** Milliseconds for which too few replicas have acknowledged; 0 if enough do. */
  readonly starvedMs: number;
  /** Milliseconds for which too few replicas have had contact with a primary that answers; 0 if enough do. */
  readonly isolatedMs: number;
  /**
   * Milliseconds for which the disk of the primary has accepted no writes, as its agent reports; 0 if it
   * does.
   */
  readonly diskMs: number;
  /** End of the suspension of automatic failover (`set_noswitch`); null if it is not suspended. */
  readonly noSwitchUntil: Date | null;
  readonly nodes: readonly NodeObservation[];
  /**
   * Nodes that an operator has stopped, or that lost their data to a rebuild that could not be avoided. They
   * are not asked, and may have acknowledged transactions that no other node has.
   */
  readonly stopped: readonly StorageNode[];
  /** Nodes whose job ended before it had created or rebuilt them completely. */
  readonly unfinished: readonly StorageNode[];
  /** Automatic failovers of this shard within the last hour. */
  readonly recentFailovers: number;
  readonly failoverPolicy: FailoverPolicy;
  readonly routes: readonly RouteObservation[];
}
