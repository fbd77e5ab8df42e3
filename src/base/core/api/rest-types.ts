import type { PairStatus } from '../pairs/pair-status.ts';
import type { Json, JsonObject } from '../json.ts';
import type { ProxyProtocol } from '../model.ts';
import type { PlanJson } from './plan-json.ts';

import type { SqlFaultJson } from '../errors/kluster-error.ts';
import type { Role } from './roles.ts';
import type { AbsenceJson, Health, TroubleJson } from './topology-json.ts';

export type { PairStatus };
export type * from './activity-json.ts';
export type * from './sql-json.ts';
export type * from './event-json.ts';
export type * from './plan-json.ts';
export type * from './series-json.ts';
export type * from './tables-json.ts';
export type * from './topology-json.ts';
export type * from './alarm-json.ts';

/** The JSON types of the REST interface /api/v1. Times are ISO 8601 in UTC. */
export interface StepJson {
  readonly path: string;
  readonly title: string;
  readonly state: string;
  readonly attempt: number;
  readonly started_at: string | null;
  readonly ended_at: string | null;
  readonly output: Json;
  readonly reason: string | null;
  readonly weight: number;
  /** Progress of a step that copies data, in bytes or in `unit`; `total` is 0 while it is unknown. Null for other steps. */
  readonly work: {
    readonly doing: string;
    readonly done: number;
    readonly total: number;
    readonly unit?: 'rows';
  } | null;
}

export interface JobErrorJson {
  readonly kind: string;
  readonly code: number;
  readonly message: string;
  readonly hint: string;
}

/** A job without its steps, as in lists. */
export interface JobSummaryJson {
  readonly job_id: number;
  readonly job_type: string;
  /** not_started, ongoing, done, failed */
  readonly status: string;
  /** queued, forward, undoing, ended */
  readonly phase: string;
  /** The user name in the request. */
  readonly user_name: string;
  /**
   * The token or system user of the request. Empty for jobs of the manager itself, and if no authentication
   * is needed.
   */
  readonly submitted_by: string;
  /** Trace of the request, from its header `traceparent` (W3C Trace Context); null without one. */
  readonly traceparent: string | null;
  readonly submitted_at: string;
  readonly started_at: string | null;
  readonly ended_at: string | null;
  /** 0..100 */
  readonly progress: number;
  readonly error: JobErrorJson | null;
}

export interface JobJson extends JobSummaryJson {
  /** Without the values of secrets. */
  readonly paras: JsonObject;
  readonly prepared: Json;
  /** The steps in their groups. Null before they are planned, and for jobs of older versions. */
  readonly plan: PlanJson | null;
  readonly cancel_requested: boolean;
  readonly cancellable: boolean;
  readonly waiting_for: readonly { readonly lock: string; readonly job_id: number }[];
  readonly steps: readonly StepJson[];
  readonly notes: readonly string[];
  readonly retry_of: number | null;
  readonly attachment: JsonObject | null;
}

/** A cluster that a job or an alarm is about. The metadata cluster has the id -1. */
export interface ClusterNameJson {
  readonly cluster_id: number;
  /** Its nick name, or the last one that it had; null if that is unknown. */
  readonly name: string | null;
  /** False after it was deleted. */
  readonly exists: boolean;
}

export interface ListedJobJson extends JobSummaryJson {
  /** Absent in answers of earlier versions. */
  readonly clusters?: readonly ClusterNameJson[];
}

export interface JobListJson {
  readonly jobs: readonly ListedJobJson[];
  /** Value of `before` for the next page; null on the last page. */
  readonly next_before: number | null;
}

/** The body of POST /api/v1/jobs. */
export interface JobRequestJson {
  readonly job_type: string;
  readonly paras?: Json;
  readonly user_name?: string;
}

/** The answer to POST /api/v1/jobs?preview=true, which changes nothing. */
export interface PreviewJson {
  readonly job_type: string;
  /** The parameters as understood, without the values of secrets. */
  readonly paras: JsonObject;
  /** The choices of the job: machines, names, sources. */
  readonly prepared: Json;
  /** Null for job types that answer at once; a preview only checks their parameters. */
  readonly plan: PlanJson | null;
  readonly notes: readonly string[];
  readonly waiting_for: readonly { readonly lock: string; readonly job_id: number }[];
  /** Median duration of recent jobs of this type; null if there are none. */
  readonly expected_seconds: number | null;
}

/** The answer of a job type that answers at once. */
export interface AnswerJson {
  readonly job_type: string;
  readonly status: 'done';
  readonly attachment: JsonObject | null;
}

/** The attachment of `doctor`: differences between the catalog and the real state. */
export interface DoctorJson {
  /** True if there are no differences and everything could be checked. */
  readonly clean: boolean;
  readonly findings: readonly {
    readonly what: string;
    readonly where: string;
    readonly why: string;
    readonly to_do: string;
  }[];
  /** What an operator should know, although it is no difference. Absent in answers of earlier versions. */
  readonly notices?: DoctorJson['findings'];
  readonly not_seen: readonly { readonly where: string; readonly why: string }[];
  /** Running jobs. The objects that they change are not compared. */
  readonly jobs_under_way: readonly {
    readonly job_id: string;
    readonly job_type: string;
    readonly phase: string;
  }[];
}

/** An event of GET /api/v1/jobs/:id/events; `sequence` is also its SSE id. */
export interface JobEventJson {
  readonly sequence: number;
  readonly at: string;
  /** job, step, note or end; `end` is the last event and contains the whole job. */
  readonly type: string;
  readonly [key: string]: Json | undefined;
}

/** GET /api/v1/jobs/:id/log */
export interface JobLogJson {
  /** Oldest first. */
  readonly lines: readonly JobLineJson[];
}

export interface JobLineJson {
  readonly at: string;
  /** The path of a step, or `prepare`; null: the whole job. */
  readonly step: string | null;
  /** `manager`, or the address of the machine that was asked to do this. */
  readonly source: string;
  readonly text: string;
}

export interface SessionJson {
  /** The user as identified by the API; empty if no authentication is needed. */
  readonly user_name: string;
  readonly role: Role;
  /** Null if the caller needs no session. */
  readonly ends_at: string | null;
}

export interface SignInCodeJson {
  readonly code: string;
  readonly seconds: number;
}

/** The body of POST /api/v1/tokens. */
export interface TokenRequestJson {
  readonly name: string;
  readonly role: Role;
  /** Number of days until it expires; missing: it does not expire. */
  readonly days?: number;
  /** Ids, names or unique nick names of the only clusters that it may use; missing: all. */
  readonly clusters?: readonly string[];
}

export interface TokenJson {
  readonly name: string;
  readonly role: Role;
  readonly created_by: string;
  readonly created_at: string;
  readonly expires_at: string | null;
  /** Ids of the only clusters that it may use; null: all, and the rest of the installation. */
  readonly clusters: readonly number[] | null;
}

/** Contains the token itself, which is returned only once. */
export interface NewTokenJson extends TokenJson {
  readonly token: string;
}

/** An entry of the audit log: a request for a change. */
export interface AuditEntryJson {
  readonly id: number;
  readonly at: string;
  /** The token or system user of the request. */
  readonly caller: string;
  readonly role: Role;
  readonly from: string;
  /** The user name in the request; it is not verified. */
  readonly user_name: string;
  readonly action: string;
  readonly paras: JsonObject;
  readonly job_id: number | null;
  /** Null if the change was made or a job was created. */
  readonly error: { readonly kind: string; readonly message: string } | null;
}

export interface AuditVerdictJson {
  /** Number of unchanged entries. */
  readonly rows: number;
  /** Id of the first changed or missing entry; null if there is none. */
  readonly first_wrong: number | null;
}

/** What runs where. */
export interface VersionsJson {
  /** Of the leading manager. */
  readonly manager: string;
  readonly machines: readonly MachineVersionsJson[];
}

export interface MachineVersionsJson {
  readonly hostaddr: string;
  /** Of the agent; null when it does not answer. */
  readonly agent: string | null;
  /** Null when the engine is missing, or the agent does not answer. */
  readonly mysql: string | null;
  readonly postgres: string | null;
  /** A digest: equal for equal sources and versions of PostgreSQL. */
  readonly extension: string | null;
  /** All versions by engine, the newest first; `mysql` and `postgres` are those for new nodes. */
  readonly installed?: Readonly<Record<string, readonly string[]>>;
  /** The versions of its running servers by engine, the newest first. */
  readonly running?: Readonly<Record<string, readonly string[]>>;
}

export interface MachineJson {
  readonly hostaddr: string;
  /** storage, computer */
  readonly roles: readonly string[];
  /** online: the agent has answered in time; offline: it has not. */
  readonly status: 'online' | 'offline';
  /** Only while it is out of service. */
  readonly absence?: AbsenceJson;
}

export interface StorageNodeJson {
  readonly node_id: number;
  readonly hostaddr: string;
  readonly port: number;
  readonly role: 'source' | 'replica';
  /** As in `KnownNodeJson`. */
  readonly status: string;
  readonly pid: number | null;
  readonly datadir: string | null;
}

export interface ArchiveJson {
  /** ISO 8601; every moment between the first backup and this time can be restored. */
  readonly stored_until: string | null;
  /** Number of transactions that were lost before they were stored. A new backup closes the gap. */
  readonly missing: number;
  /** Why archiving fails at the moment; empty if it works. */
  readonly error: string;
}

export interface ShardJson {
  readonly shard_id: number;
  readonly shard_name: string;
  /** Such as healthy or primary_full; null while it is being checked. */
  readonly state: string | null;
  /** The reason in one sentence. */
  readonly reason: string | null;
  /**
   * State of the archive of binary logs in the backup storage; null without a backup, or while it is unknown.
   */
  readonly archive: ArchiveJson | null;
  readonly nodes: readonly StorageNodeJson[];
}

export interface ComputeNodeJson {
  readonly comp_id: number;
  readonly comp_name: string;
  readonly hostaddr: string;
  readonly port: number;
  readonly status: string;
  readonly pid: number | null;
  readonly datadir: string | null;
}

/** A server between applications and a compute node, or a shard. */
export interface ProxyJson {
  /** For example `proxy` or `pooler`. */
  readonly kind: string;
  readonly protocol: ProxyProtocol;
  /** The compute node that it stands beside. */
  readonly comp_name: string;
  readonly hostaddr: string;
  /** With MySQL: for writes; the next port is for reads from replicas. */
  readonly port: number;
  readonly status: string;
  readonly pid: number | null;
  readonly datadir: string | null;
}

export interface ClusterJson {
  readonly cluster_id: number;
  readonly cluster_name: string;
  readonly nick_name: string;
  readonly ha_mode: string;
  /** The role of its applications; null while it has no compute node. Absent in answers of earlier versions. */
  readonly application_user?: string | null;
  /** As in the console. */
  readonly health: Health;
  readonly troubles: readonly TroubleJson[];
  /** Why the newest backup cannot restore the present state; absent without a known reason. */
  readonly restore_error?: string;
  /** Only for a primary or standby cluster. */
  readonly pair?: PairStatus;
  readonly shards: readonly ShardJson[];
  readonly comps: readonly ComputeNodeJson[];
  readonly proxies: readonly ProxyJson[];
}

export interface MetadataNodeJson {
  readonly hostaddr: string;
  readonly port: number;
  readonly role: 'source' | 'replica';
  /** As for a storage node; unknown: no manager answers. */
  readonly status: string;
  readonly pid: number | null;
}

/** The format of file_sd_configs and http_sd_configs of Prometheus. */
export type ScrapeTargetsJson = readonly {
  readonly targets: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}[];

export interface ManagerJson {
  readonly hostaddr: string;
  readonly port: number;
  /** source: the leader; replica: a follower */
  readonly role: 'source' | 'replica';
  readonly status: 'online' | 'offline';
}

export interface MayFailJson {
  /** Number of machines with a manager or metadata server that can fail at the same time. */
  readonly machines: number;
  /** Why the number is not higher. */
  readonly reasons: readonly string[];
}

/** GET /api/v1/managers: the servers that keep the installation itself running. */
export interface ManagersJson {
  readonly managers: readonly ManagerJson[];
  readonly may_fail: MayFailJson;
  readonly metadata: {
    readonly mode: string;
    /** As for a shard; null without replicas. */
    readonly state: string | null;
    readonly reason: string | null;
    readonly nodes: readonly MetadataNodeJson[];
  };
}

export interface StatusJson extends ManagersJson {
  readonly manager: { readonly url: string; readonly pid: number | null; readonly leader: boolean };
  readonly machines: readonly MachineJson[];
  readonly clusters: readonly ClusterJson[];
}

/** application/problem+json, RFC 9457. */
export interface ProblemJson {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail: string;
  /** Name in the error catalogue. */
  readonly kind: string;
  /** Error code, 70000 + n. */
  readonly code: number;
  readonly violations: readonly {
    readonly field: string;
    readonly value?: string;
    readonly rule: string;
    readonly code: number;
  }[];
  readonly hint: string;
  /** Only if the database has refused a statement. */
  readonly sql?: SqlFaultJson;
  /** Id of the request in the manager's log. */
  readonly instance: string;
}
