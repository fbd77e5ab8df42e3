/** An event of GET /api/v1/events: a change in the installation. */
export type EventJson = EventBodyJson & {
  /** Increases with every event; also the SSE id. */
  readonly sequence: number;
  readonly at: string;
};

export type EventBodyJson =
  | ClusterEventJson
  | ShardEventJson
  | NodeEventJson
  | ComputeNodeEventJson
  | MachineEventJson
  | JobChangeEventJson
  | StepChangeEventJson;

export interface ClusterEventJson {
  readonly type: 'cluster';
  readonly cluster_id: number;
  readonly nick_name: string;
  readonly change: 'appeared' | 'renamed' | 'gone';
}

export interface ShardEventJson {
  readonly type: 'shard';
  readonly cluster_id: number;
  readonly shard_id: number;
  readonly shard_name: string;
  /** A state from docs/internals/shards.md. */
  readonly state: string;
  /** The reason in one sentence. */
  readonly reason: string;
}

export interface NodeEventJson {
  readonly type: 'node';
  readonly cluster_id: number;
  readonly shard_id: number;
  readonly node_id: number;
  readonly hostaddr: string;
  readonly port: number;
  readonly role: 'source' | 'replica';
  /** As in GET /api/v1/topology; `gone`: deleted. */
  readonly status: string;
}

export interface ComputeNodeEventJson {
  readonly type: 'comp';
  readonly cluster_id: number;
  readonly comp_id: number;
  readonly comp_name: string;
  readonly hostaddr: string;
  readonly port: number;
  readonly status: string;
}

export interface MachineEventJson {
  readonly type: 'machine';
  readonly cluster_id: null;
  readonly hostaddr: string;
  readonly status: 'online' | 'offline' | 'gone';
}

interface EventOfJobJson {
  readonly cluster_id: number | null;
  /** All clusters that the job names, if there are several. */
  readonly clusters?: readonly number[];
}

export interface JobChangeEventJson extends EventOfJobJson {
  readonly type: 'job';
  readonly job_id: number;
  readonly job_type: string;
  readonly status: string;
  readonly phase: string;
  /** Why the job has failed or is being undone. */
  readonly error: string | null;
}

export interface StepChangeEventJson extends EventOfJobJson {
  readonly type: 'step';
  readonly job_id: number;
  readonly path: string;
  readonly title: string;
  readonly state: string;
  /** Progress of the whole job, 0..100. */
  readonly progress: number;
}

export interface EventListJson {
  readonly events: readonly EventJson[];
}
