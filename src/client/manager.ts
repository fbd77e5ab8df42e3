import { isDeadlineError, linkedSignal, withDeadline } from '../core/abort.ts';
import type { ErrorName } from '../core/errors/catalogue.ts';
import { hasCode } from '../core/errors/has-code.ts';
import { errorText, KlusterError } from '../core/errors/kluster-error.ts';
import type {
  AnswerJson,
  AuditEntryJson,
  AuditVerdictJson,
  ClusterJson,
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
  PreviewJson,
  SeriesJson,
  SessionJson,
  SignInCodeJson,
  TopologyJson,
  NewTokenJson,
  StatementRequestJson,
  StatementResultJson,
  StatusJson,
  TokenJson,
  TokenRequestJson,
  VersionsJson,
} from '../core/api/rest-types.ts';
import { doubledDelayMs, pause } from '../core/timing.ts';
import { streamEventsOf } from './event-source.ts';
import { problemError } from './problem.ts';

export interface ManagerClientOptions {
  /** E.g. `http://127.0.0.1:35001`. Several managers of one installation are separated by commas. */
  readonly url: string;
  /** Bearer token, if the manager requires one. */
  readonly token?: string;
  /** Deadline for one call in ms; default 30000. Watching a job has no deadline. */
  readonly deadlineMs?: number;
  /** Default: the function `fetch` of the browser or of Node.js. */
  readonly fetch?: Fetch;
}

export interface FetchRequest {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  readonly redirect: 'error';
  readonly body?: string;
}

export type Fetch = (url: string, request: FetchRequest) => Promise<Response>;

export interface CallOptions {
  readonly signal?: AbortSignal;
}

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

interface FollowedStream extends CallOptions {
  readonly after?: number | undefined;
  readonly path: string;
  readonly silenceMs: number;
}

function searchOf(query: Readonly<Record<string, string | number | undefined>>): string {
  const search = new URLSearchParams();
  for (const [key, value] of Object.entries(query)) {
    if (value !== undefined) search.set(key, String(value));
  }
  return search.toString();
}

interface Call {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
}

const defaultDeadlineMs = 30_000;
/** In ms; the server sends a comment every 15 s, so a longer silence means that it is lost. */
const silenceMs = 45_000;
/** In ms; `/events` has a heartbeat every 2 s. */
const beatSilenceMs = 6000;
const reconnection = { firstDelayMs: 400, maximumDelayMs: 5000 };
/** Maximum number of connections in a row without any event; about half a minute. */
const reconnectAttempts = 10;

/** Temporary errors: another manager takes over, or the same one restarts. */
const passingKinds: ReadonlySet<ErrorName> = new Set(['manager_unreachable', 'not_leader'] as const);

/**
 * Client for the REST interface of a manager. Every call has a deadline, and throws a KlusterError of the
 * server's kind.
 */
export class ManagerClient {
  private readonly urls: readonly string[];
  private current = 0;
  private readonly token: string | undefined;
  private readonly deadlineMs: number;
  private readonly send: Fetch;

  constructor(options: ManagerClientOptions) {
    this.urls = options.url.split(',').map((url) => url.trim().replace(/\/+$/, ''));
    this.token = options.token;
    this.deadlineMs = options.deadlineMs ?? defaultDeadlineMs;
    this.send = options.fetch ?? ((url, request) => fetch(url, request));
  }

  /** URL of the manager for the next call. */
  get url(): string {
    return this.urls[this.current] ?? '';
  }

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

  private async *followed<Event extends { readonly type: string; readonly sequence?: number }>({
    signal = new AbortController().signal,
    after,
    ...stream
  }: FollowedStream): AsyncGenerator<Event> {
    let last = after;
    let failures = 0;
    while (!signal.aborted) {
      try {
        for await (const event of this.streamed<Event>({ ...stream, after: last }, signal)) {
          failures = 0;
          last = event.sequence ?? last;
          yield event;
          if (event.type === 'end') return;
        }
      } catch (error) {
        if (signal.aborted) return;
        if (
          !(error instanceof KlusterError) ||
          !passingKinds.has(error.kind) ||
          failures >= reconnectAttempts
        )
          throw error;
      }
      failures += 1;
      await pause(doubledDelayMs(reconnection, failures), signal);
    }
  }

  private async *streamed<Event>(
    { path, after, silenceMs: longest }: FollowedStream,
    signal: AbortSignal,
  ): AsyncGenerator<Event> {
    const silence = linkedSignal(signal);
    const fallSilent = (): void => silence.abort(new Error('the event stream has stopped'));
    let timer = setTimeout(fallSilent, longest);
    try {
      const headers = after === undefined ? {} : { 'last-event-id': String(after) };
      const response = await this.fetch({ method: 'GET', path, headers }, silence.signal);
      if (!response.ok) throw problemError(this.url, response.status, await response.text());
      if (response.body === null) throw this.unreachable('the event stream is empty');
      const body = response.body.pipeThrough(
        new TransformStream<Uint8Array, Uint8Array>({
          transform(chunk, controller) {
            clearTimeout(timer);
            timer = setTimeout(fallSilent, longest);
            controller.enqueue(chunk);
          },
        }),
        // The signal is also checked here, because fetch may lose it when the request is garbage-collected
        // (Node 20).
        { signal: silence.signal },
      );
      for await (const { event = 'message', data } of streamEventsOf(body)) {
        yield { type: event, ...(JSON.parse(data) as object) } as Event;
      }
    } catch (error) {
      throw error instanceof KlusterError ? error : this.unreachable(errorText(error));
    } finally {
      clearTimeout(timer);
      silence.release();
      silence.abort(new Error('the request was cancelled'));
    }
  }

  private async call<Result>(call: Call): Promise<Result> {
    return withDeadline(this.deadlineMs, call.signal, async (signal) => {
      const response = await this.fetch(call, signal);
      const text = await response.text().catch((error: unknown) => {
        throw this.unreachable(errorText(error));
      });
      if (!response.ok) throw problemError(this.url, response.status, text);
      return JSON.parse(text) as Result;
    }).catch((error: unknown) => {
      throw isDeadlineError(error) ? this.unreachable(errorText(error)) : error;
    });
  }

  /**
   * Tries the next manager if one cannot be reached, unless the request may have been executed and must not
   * be repeated.
   */
  private async fetch(call: Call, signal: AbortSignal): Promise<Response> {
    const failures: KlusterError[] = [];
    for (let attempt = 0; attempt < this.urls.length; attempt += 1) {
      try {
        return await this.fetchOne(call, signal);
      } catch (error) {
        if (call.signal?.aborted === true) throw call.signal.reason;
        failures.push(error instanceof KlusterError ? error : this.unreachable(errorText(error)));
        this.current = (this.current + 1) % this.urls.length;
        const isRepeatable = call.method === 'GET' || call.headers?.['idempotency-key'] !== undefined;
        if (signal.aborted || !(isRepeatable || wasNeverSent(error))) break;
      }
    }
    const [first, ...others] = failures;
    if (first !== undefined && others.length === 0) throw first;
    throw new KlusterError('manager_unreachable', failures.map(({ message }) => message).join('; '));
  }

  private fetchOne(call: Call, signal: AbortSignal): Promise<Response> {
    const body = call.body === undefined ? {} : { body: JSON.stringify(call.body) };
    return this.send(`${this.url}/api/v1${call.path}`, {
      method: call.method,
      headers: {
        ...(call.body === undefined ? {} : { 'content-type': 'application/json' }),
        ...(this.token === undefined ? {} : { authorization: `Bearer ${this.token}` }),
        ...call.headers,
      },
      signal,
      redirect: 'error',
      ...body,
    });
  }

  private unreachable(reason: string): KlusterError {
    return new KlusterError('manager_unreachable', `The manager at ${this.url} does not answer: ${reason}`);
  }
}

/** Whether there was no connection at all, so the request was not executed. */
function wasNeverSent(error: unknown): boolean {
  if (error instanceof KlusterError) return error.kind === 'certificate_refused';
  const cause = error instanceof Error ? error.cause : undefined;
  const codes = ['ECONNREFUSED', 'EHOSTUNREACH', 'ENETUNREACH', 'UND_ERR_CONNECT_TIMEOUT'];
  return hasCode(cause, ...codes);
}
