import type { SessionSignal } from '../core/api/session-id.ts';
import type { StatementPeriod, StatementQuery } from '../core/api/statement-query.ts';
import type {
  AlarmJson,
  AlarmListJson,
  AlarmQuery,
  AnswerJson,
  AuditEntryJson,
  AuditVerdictJson,
  ClusterJson,
  ClusterSessionsJson,
  ClusterTablesJson,
  EventJson,
  EventListJson,
  FailoverJson,
  FailoverListJson,
  JobEventJson,
  JobJson,
  JobLineJson,
  JobLogJson,
  JobListJson,
  JobRequestJson,
  LiveFiguresJson,
  MachineJson,
  ManagersJson,
  PreviewJson,
  SeriesJson,
  SessionJson,
  SignInCodeJson,
  TopologyJson,
  NewTokenJson,
  StatementDetailJson,
  StatementListJson,
  StatementRequestJson,
  StatementResultJson,
  StatusJson,
  TableDefinitionJson,
  TableNameJson,
  TokenJson,
  TokenRequestJson,
  VersionsJson,
} from '../core/api/rest-types.ts';
import { ManagerConnection, type Call, type CallOptions } from './manager-connection.ts';
import type { DiagnosticsQuery } from '../core/api/diagnostics-json.ts';

export interface SubmitOptions extends CallOptions {
  /** A repeated request with the same key returns the same job. */
  readonly idempotencyKey?: string;
}

export interface JobListQuery {
  readonly limit?: number;
  readonly before?: number;
  readonly status?: string;
  readonly job_type?: string;
  readonly lock?: string;
  /** Only jobs of this cluster. */
  readonly cluster?: number;
}

export interface WatchOptions extends CallOptions {
  /** Only events with a greater sequence number. */
  readonly after?: number;
}

export interface EventOptions extends WatchOptions {
  /** Only events of this cluster. */
  readonly cluster?: number;
}

export interface EventQuery {
  readonly limit?: number;
  /** Only events before this one. */
  readonly before?: number;
  readonly cluster?: number;
  readonly types?: readonly EventJson['type'][];
}

export interface TopologyQuery {
  /** Only this cluster. */
  readonly cluster?: number;
  /** `trouble`: only shards and compute nodes with problems; default: all. */
  readonly detail?: 'all' | 'trouble';
  /** With `trouble`: everything of this cluster nevertheless. */
  readonly whole?: number;
  /** The state at this moment (ISO 8601); default: now. */
  readonly at?: string;
}

export interface SeriesQuery {
  /** `ip:port` of nodes, and addresses of machines. */
  readonly nodes: readonly string[];
  /** ISO 8601; default: one hour before `to`. */
  readonly from?: string;
  /** ISO 8601; default: now. */
  readonly to?: string;
  /** Default: all. */
  readonly figures?: readonly string[];
  /** Maximum number of values per figure. */
  readonly points?: number;
}

/**
 * Events that are not stored. `look`: the map of these clusters has changed. `beat`: heartbeat of the
 * connection.
 */
export type SignJson =
  | { readonly type: 'look'; readonly clusters: readonly number[]; readonly sequence?: never }
  | { readonly type: 'beat'; readonly sequence?: never };

function searchOf(query: Readonly<Record<string, string | number | boolean | undefined>>): string {
  const search = new URLSearchParams();
  for (const [key, value] of Object.entries(query)) {
    if (value !== undefined) search.set(key, String(value));
  }
  return search.toString();
}

/** In ms; the server sends a comment every 15 s, so a longer silence means that it is lost. */
const silenceMs = 45_000;
/** In ms; `/events` has a heartbeat every 2 s. */
const beatSilenceMs = 6000;

/**
 * Client for the REST interface of a manager. Every call has a deadline, and throws a KlusterError of the
 * server's kind.
 */
export class ManagerClient extends ManagerConnection {
  /** Returns a job for long-running job types, otherwise the answer. */
  submit(request: JobRequestJson, options: SubmitOptions = {}): Promise<JobJson | AnswerJson> {
    const { idempotencyKey, signal } = options;
    const headers = idempotencyKey === undefined ? {} : { 'idempotency-key': idempotencyKey };
    return this.call({ method: 'POST', path: '/jobs', body: request, headers, signal });
  }

  /**
   * Shows what `submit` would do now, without changing anything. Throws the error that the job would have.
   */
  preview(request: JobRequestJson, options: CallOptions = {}): Promise<PreviewJson> {
    return this.call({ method: 'POST', path: '/jobs?preview=true', body: request, ...options });
  }

  job(id: number, options: CallOptions = {}): Promise<JobJson> {
    return this.call({ method: 'GET', path: `/jobs/${String(id)}`, ...options });
  }

  /** What the manager and the machines have done for a job; `step`: only for this step. */
  async jobLog(id: number, step?: string, options: CallOptions = {}): Promise<readonly JobLineJson[]> {
    const call: Call = { method: 'GET', path: `/jobs/${String(id)}/log?${searchOf({ step })}`, ...options };
    return (await this.call<JobLogJson>(call)).lines;
  }

  /** Newest first. */
  jobs(query: JobListQuery = {}, options: CallOptions = {}): Promise<JobListJson> {
    return this.call({ method: 'GET', path: `/jobs?${searchOf({ ...query })}`, ...options });
  }

  cancel(id: number, options: CallOptions = {}): Promise<JobJson> {
    return this.call({ method: 'POST', path: `/jobs/${String(id)}/cancel`, ...options });
  }

  /** Submits a failed job again and returns the new job. */
  retry(id: number, options: CallOptions = {}): Promise<JobJson> {
    return this.call({ method: 'POST', path: `/jobs/${String(id)}/retry`, ...options });
  }

  status(options: CallOptions = {}): Promise<StatusJson> {
    return this.call({ method: 'GET', path: '/status', ...options });
  }

  /** The managers and the metadata servers. */
  managers(options: CallOptions = {}): Promise<ManagersJson> {
    return this.call({ method: 'GET', path: '/managers', ...options });
  }

  /** Newest first. */
  alarms(query: AlarmQuery = {}, options: CallOptions = {}): Promise<AlarmListJson> {
    return this.call({ method: 'GET', path: `/alarms?${searchOf({ ...query })}`, ...options });
  }

  /** Marks an alarm as handled. */
  handleAlarm(id: number, options: CallOptions = {}): Promise<AlarmJson> {
    return this.call({ method: 'POST', path: `/alarms/${String(id)}/handle`, ...options });
  }

  createToken(request: TokenRequestJson, options: CallOptions = {}): Promise<NewTokenJson> {
    return this.call({ method: 'POST', path: '/tokens', body: request, ...options });
  }

  async tokens(options: CallOptions = {}): Promise<readonly TokenJson[]> {
    const call: Call = { method: 'GET', path: '/tokens', ...options };
    return (await this.call<{ tokens: readonly TokenJson[] }>(call)).tokens;
  }

  async revokeToken(name: string, options: CallOptions = {}): Promise<void> {
    await this.call({ method: 'POST', path: `/tokens/${encodeURIComponent(name)}/revoke`, ...options });
  }

  /** Newest first. */
  async auditEntries(limit: number, options: CallOptions = {}): Promise<readonly AuditEntryJson[]> {
    const call: Call = { method: 'GET', path: `/audit?limit=${String(limit)}`, ...options };
    return (await this.call<{ entries: readonly AuditEntryJson[] }>(call)).entries;
  }

  auditVerdict(options: CallOptions = {}): Promise<AuditVerdictJson> {
    return this.call({ method: 'GET', path: '/audit/verdict', ...options });
  }

  /** A .tar.gz of logs, settings and findings. The deadline holds until it begins. */
  diagnostics(query: DiagnosticsQuery = {}, options: CallOptions = {}): Promise<ReadableStream<Uint8Array>> {
    return this.download({ method: 'GET', path: `/diagnostics?${searchOf({ ...query })}`, ...options });
  }

  async machines(options: CallOptions = {}): Promise<readonly MachineJson[]> {
    const call: Call = { method: 'GET', path: '/machines', ...options };
    return (await this.call<{ machines: readonly MachineJson[] }>(call)).machines;
  }

  versions(options: CallOptions = {}): Promise<VersionsJson> {
    return this.call({ method: 'GET', path: '/versions', ...options });
  }

  async clusters(options: CallOptions = {}): Promise<readonly ClusterJson[]> {
    const call: Call = { method: 'GET', path: '/clusters', ...options };
    return (await this.call<{ clusters: readonly ClusterJson[] }>(call)).clusters;
  }

  /** The largest tables of a cluster with their shards. */
  tables(cluster: number, options: CallOptions = {}): Promise<ClusterTablesJson> {
    return this.call({ method: 'GET', path: `/clusters/${String(cluster)}/tables`, ...options });
  }

  /** Statistics of the statements of a cluster, the most expensive first. */
  statements(
    cluster: number,
    query: StatementQuery = {},
    options: CallOptions = {},
  ): Promise<StatementListJson> {
    const path = `/clusters/${String(cluster)}/statements?${searchOf({ ...query })}`;
    return this.call({ method: 'GET', path, ...options });
  }

  /** One statement of `statements`, with its plan. */
  statement(
    cluster: number,
    { id, ...period }: StatementPeriod & { readonly id: string },
    options: CallOptions = {},
  ): Promise<StatementDetailJson> {
    const path = `/clusters/${String(cluster)}/statements/${encodeURIComponent(id)}?${searchOf(period)}`;
    return this.call({ method: 'GET', path, ...options });
  }

  /** The sessions of all compute nodes of a cluster, and who waits for whom. */
  sessions(cluster: number, options: CallOptions = {}): Promise<ClusterSessionsJson> {
    return this.call({ method: 'GET', path: `/clusters/${String(cluster)}/sessions`, ...options });
  }

  /** Cancels the statement of a session, or ends the session. `id` is from `sessions`. */
  async signalSession(
    cluster: number,
    id: string,
    how: SessionSignal,
    options: CallOptions = {},
  ): Promise<void> {
    const path = `/clusters/${String(cluster)}/sessions/${encodeURIComponent(id)}/${how}`;
    await this.call({ method: 'POST', path, ...options });
  }

  /** The columns and indexes of a table. */
  table(cluster: number, table: TableNameJson, options: CallOptions = {}): Promise<TableDefinitionJson> {
    const path = `/clusters/${String(cluster)}/table?${searchOf({ ...table })}`;
    return this.call({ method: 'GET', path, ...options });
  }

  /** Creates an invitation for a machine that will run another manager. */
  async invite(options: CallOptions = {}): Promise<string> {
    const call: Call = { method: 'POST', path: '/managers/invitations', ...options };
    return (await this.call<{ invitation: string }>(call)).invitation;
  }

  /** Creates the keys of a machine that will run an agent, but no manager. */
  async inviteMachine(hostaddr: string, options: CallOptions = {}): Promise<string> {
    const call: Call = { method: 'POST', path: '/machines/invitations', body: { hostaddr }, ...options };
    return (await this.call<{ invitation: string }>(call)).invitation;
  }

  /** Finds a cluster by id, name, or unique nick name. */
  cluster(idOrName: string, options: CallOptions = {}): Promise<ClusterJson> {
    return this.call({ method: 'GET', path: `/clusters/${encodeURIComponent(idOrName)}`, ...options });
  }

  /**
   * The events of a job from the first one. The last event, `end`, contains the whole job. Reconnects after a
   * lost connection and continues after the last event. Ends early if the signal is aborted.
   */
  async *watch(id: number, options: WatchOptions = {}): AsyncGenerator<JobEventJson> {
    const stream = { path: `/jobs/${String(id)}/events`, silenceMs, ...options };
    for await (const event of this.followed<JobEventJson>(stream)) {
      yield event;
      if (event.type === 'end') return;
    }
  }

  /**
   * The events of the whole installation after the given one, or from now on. There is a `beat` every two
   * seconds. Reconnects like `watch`.
   */
  async *events(options: EventOptions = {}): AsyncGenerator<EventJson | SignJson> {
    const { cluster, ...rest } = options;
    const path = cluster === undefined ? '/events' : `/events?cluster=${String(cluster)}`;
    yield* this.followed<EventJson | SignJson>({ path, silenceMs: beatSilenceMs, ...rest });
  }

  /** Newest first. */
  async history(query: EventQuery = {}, options: CallOptions = {}): Promise<readonly EventJson[]> {
    const { types, ...numbers } = query;
    const path = `/events/history?${searchOf({ ...numbers, types: types?.join(',') })}`;
    return (await this.call<EventListJson>({ method: 'GET', path, ...options })).events;
  }

  /** Creates a code with which a browser can sign in once within a minute. */
  signInCode(options: CallOptions = {}): Promise<SignInCodeJson> {
    return this.call({ method: 'POST', path: '/session/code', ...options });
  }

  /** The identity of the caller; throws `unauthorized` if a sign-in is required. */
  session(options: CallOptions = {}): Promise<SessionJson> {
    return this.call({ method: 'GET', path: '/session', ...options });
  }

  /** For browsers: the response sets a cookie. */
  signIn(by: { readonly token: string } | { readonly code: string }): Promise<SessionJson> {
    return this.call({ method: 'POST', path: '/session', body: by });
  }

  async signOut(): Promise<void> {
    await this.call({ method: 'POST', path: '/session/end' });
  }

  /** What nodes and machines did in the last 24 hours. */
  series({ nodes, figures, ...rest }: SeriesQuery, options: CallOptions = {}): Promise<SeriesJson> {
    const search = searchOf({ node: nodes.join(','), figures: figures?.join(','), ...rest });
    return this.call({ method: 'GET', path: `/series?${search}`, ...options });
  }

  /** Figures of the last second. Rates come with the second call, if it follows within five seconds. */
  liveFigures(nodes: readonly string[], options: CallOptions = {}): Promise<LiveFiguresJson> {
    return this.call({
      method: 'GET',
      path: `/series/live?${searchOf({ node: nodes.join(',') })}`,
      ...options,
    });
  }

  /** The history of failovers of a cluster, newest first. */
  async failovers(cluster: number, options: CallOptions = {}): Promise<readonly FailoverJson[]> {
    const path = `/failovers?cluster=${String(cluster)}`;
    return (await this.call<FailoverListJson>({ method: 'GET', path, ...options })).failovers;
  }

  topology(query: TopologyQuery = {}, options: CallOptions = {}): Promise<TopologyJson> {
    return this.call({ method: 'GET', path: `/topology?${searchOf({ ...query })}`, ...options });
  }

  /** Runs an SQL statement on a compute node of the cluster. */
  runStatement(
    cluster: number,
    statement: StatementRequestJson,
    options: CallOptions = {},
  ): Promise<StatementResultJson> {
    return this.call({
      method: 'POST',
      path: `/clusters/${String(cluster)}/sql`,
      body: statement,
      signal: options.signal,
    });
  }

  async endTransaction(id: string, how: 'commit' | 'rollback', options: CallOptions = {}): Promise<void> {
    await this.call({ method: 'POST', path: `/transactions/${id}/${how}`, signal: options.signal });
  }
}
