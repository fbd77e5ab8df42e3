/** What the applications of a cluster do: statistics of statements, and sessions. Times are ISO 8601 in UTC. */

/** In every reply about statements and sessions. */
export interface ActivityJson {
  /** True if texts that can contain data were left out, because the caller has the role viewer. */
  readonly values_hidden: boolean;
  /** One sentence for each node that is not part of the reply, with the reason. Empty if the reply is complete. */
  readonly missing: readonly string[];
}

/** All calls of one statement by one role in one database. */
export interface StatementJson {
  readonly id: string;
  readonly database: string | null;
  readonly role: string | null;
  /** With `$1`, `$2` … in the place of values. */
  readonly query: string;
  readonly calls: number;
  readonly errors: number;
  readonly total_ms: number;
  /** Its part of the time of all statements of the period, from 0 to 1. */
  readonly share: number;
  /** Percentiles are estimated from a histogram. */
  readonly p50_ms: number | null;
  readonly p99_ms: number | null;
  readonly max_ms: number | null;
  /** Returned or changed. */
  readonly rows: number;
  readonly shard_rows_read: number;
  /** True if `shard_rows_read` is estimated from some of the calls. */
  readonly shard_rows_estimated: boolean;
  readonly round_trips: number;
  /** True if it reads far more rows on the shards than it returns. */
  readonly reads_too_much: boolean;
  readonly compute_nodes: readonly string[];
  readonly last_error: string | null;
}

/** GET /api/v1/clusters/:id/statements */
export interface StatementListJson extends ActivityJson {
  readonly since: string;
  readonly until: string;
  readonly statements: readonly StatementJson[];
  /** False if there are more statements. */
  readonly complete: boolean;
}

/** The plan of one call of a statement. */
export interface StatementPlanJson {
  readonly plan: string | null;
  /** The text of this call. */
  readonly example: string | null;
  readonly duration_ms: number | null;
  readonly captured_at: string | null;
  readonly compute_node: string | null;
}

/** GET /api/v1/clusters/:id/statements/:statement */
export interface StatementDetailJson extends ActivityJson {
  readonly since: string;
  readonly until: string;
  readonly statement: StatementJson;
  /** Null if none was captured. */
  readonly plan: StatementPlanJson | null;
}

/** A session, or something else that holds a lock or waits for one. What it does not have is null. */
export interface ActorJson {
  /** Of a session: its number and its start. A later session with the same number has another id. */
  readonly id: string | null;
  /** Its number in SQL, on every compute node. */
  readonly session: number | null;
  readonly compute_node: string | null;
  readonly pid: number | null;
  readonly database: string | null;
  readonly role: string | null;
  readonly application: string | null;
  readonly client: string | null;
  /** As in pg_stat_activity. */
  readonly state: string | null;
  readonly backend_start: string | null;
  readonly transaction_start: string | null;
  readonly query_start: string | null;
  /** The running statement, or else the last one. */
  readonly query: string | null;
  /** Such as `row lock`. */
  readonly waits_for: string | null;
  /** A shard or a compute node. */
  readonly wait_place: string | null;
  readonly wait_object: string | null;
  readonly wait_start: string | null;
  /** Numbers of the sessions for which it waits; 0 for a holder that is no session. */
  readonly blocked_by: readonly number[];
}

/** A connection of a client to a compute node. */
export interface ClusterSessionJson extends ActorJson {
  readonly id: string;
  readonly session: number;
}

/** A line of the tree of lock waits. It waits for the nearest line above it that has a lower depth. */
export interface LockWaitJson extends ActorJson {
  readonly depth: number;
  /** `session`, or for example `prepared transaction`. Only sessions can be cancelled and ended. */
  readonly kind: string;
  /** More about something that is no session. */
  readonly detail: string | null;
}

/** GET /api/v1/clusters/:id/sessions */
export interface ClusterSessionsJson extends ActivityJson {
  /** The time on the compute node, from which ages can be calculated. */
  readonly at: string;
  /** Running statements first, then open transactions; within them the oldest first. */
  readonly sessions: readonly ClusterSessionJson[];
  /** All that wait or block. A waiter with several holders appears below each. */
  readonly lock_waits: readonly LockWaitJson[];
}

/** POST /api/v1/clusters/:id/sessions/:session/cancel and …/end */
export interface SignalledSessionJson {
  readonly id: string;
}
