import { isDeadlineError, linkedSignal, withDeadline } from '../core/abort.ts';
import type { ErrorName } from '../core/errors/catalogue.ts';
import { hasCode } from '../core/errors/has-code.ts';
import { errorText, KlusterError } from '../core/errors/kluster-error.ts';
import { doubledDelayMs, pause, sleep } from '../core/timing.ts';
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

interface FollowedStream extends CallOptions {
  readonly after?: number | undefined;
  readonly path: string;
  readonly silenceMs: number;
}

export interface Call {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /** The answer is no stream: a manager has answered only when all of it is here. */
  readonly isWhole?: boolean;
}

const defaultDeadlineMs = 30_000;
const probeAfterMs = 500;
/** Longer than the second for which a health check waits for the metadata. */
const probeDeadlineMs = 1500;
const reconnection = { firstDelayMs: 400, maximumDelayMs: 5000 };
/** Maximum number of connections in a row without any event; about half a minute. */
const reconnectAttempts = 10;

/** Temporary errors: another manager takes over, or the same one restarts. */
const passingKinds: ReadonlySet<ErrorName> = new Set(['manager_unreachable', 'not_leader'] as const);

/** Sends calls to the first manager that answers, and follows event streams. */
export class ManagerConnection {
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

  protected async *followed<Event extends { readonly type: string; readonly sequence?: number }>({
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
      const body = (await this.bodyOf(response)).pipeThrough(
        new TransformStream<Uint8Array, Uint8Array>({
          transform(chunk, controller) {
            clearTimeout(timer);
            timer = setTimeout(fallSilent, longest);
            controller.enqueue(chunk);
          },
        }),
        // The signal is also checked here, because the fetch of older runtimes may lose it when the request is
        // garbage-collected.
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

  protected call<Result>(call: Call): Promise<Result> {
    return this.answered({ ...call, isWhole: true }, async (response) => {
      const text = await response.text().catch((error: unknown) => {
        throw this.unreachable(errorText(error));
      });
      if (!response.ok) throw problemError(this.url, response.status, text);
      try {
        return JSON.parse(text) as Result;
      } catch {
        throw problemError(this.url, response.status, text);
      }
    });
  }

  /** The deadline and the signal hold until the answer begins. */
  protected download(call: Call): Promise<ReadableStream<Uint8Array>> {
    return this.answered(call, (response) => this.bodyOf(response));
  }

  private async answered<Result>(call: Call, read: (response: Response) => Promise<Result>): Promise<Result> {
    return withDeadline(this.deadlineMs, call.signal, async (signal) =>
      read(await this.fetch(call, signal)),
    ).catch((error: unknown) => {
      throw isDeadlineError(error) ? this.unreachable(errorText(error)) : error;
    });
  }

  private async bodyOf(response: Response): Promise<ReadableStream<Uint8Array>> {
    if (!response.ok) throw problemError(this.url, response.status, await response.text());
    if (response.body === null) throw this.unreachable('its answer is empty');
    return response.body;
  }

  /**
   * Tries the next manager if one cannot be reached, unless the request may have been executed and must not
   * be repeated.
   */
  private async fetch(call: Call, signal: AbortSignal): Promise<Response> {
    const failures: KlusterError[] = [];
    const isRepeatable = call.method === 'GET' || call.headers?.['idempotency-key'] !== undefined;
    // Job types without steps ignore the key, so only a read can leave a manager that may still execute it.
    const isRead = call.method === 'GET';
    if (!isRead) await this.leaveIfSilent(this.url, signal);
    while (failures.length < this.urls.length) {
      const { url } = this;
      try {
        const response = await (isRead
          ? this.fetchUnlessSilent(url, call, signal)
          : this.fetchOne(url, call, signal));
        if (response !== null) return response;
      } catch (error) {
        if (call.signal?.aborted === true) throw call.signal.reason;
        failures.push(error instanceof KlusterError ? error : this.unreachable(errorText(error), url));
        // Another call may have moved on already.
        if (this.url === url) this.current = (this.current + 1) % this.urls.length;
        if (signal.aborted || !(isRepeatable || wasNeverSent(error))) break;
      }
    }
    const [first, ...others] = failures;
    if (first !== undefined && others.length === 0) throw first;
    throw new KlusterError('manager_unreachable', failures.map(({ message }) => message).join('; '));
  }

  /**
   * The kernel accepts connections for a frozen process, so only a health check tells it from a manager that is working on a
   * slow request.
   * @returns null if it has changed to another manager
   */
  private async fetchUnlessSilent(url: string, call: Call, signal: AbortSignal): Promise<Response | null> {
    if (this.urls.length === 1) return this.fetchOne(url, call, signal);
    // Not released, because the body is read later. `signal` ends with the call.
    const request = linkedSignal(signal);
    const waiting = linkedSignal(signal);
    const watch = async (): Promise<null> => {
      do await sleep(probeAfterMs, waiting.signal);
      while (!(await this.leaveIfSilent(url, waiting.signal)));
      return null;
    };
    const receive = async (): Promise<Response> => {
      const response = await this.fetchOne(url, call, request.signal);
      if (response.ok && call.isWhole !== true) return response;
      const text = await response.text();
      const problem = response.ok ? undefined : problemError(url, response.status, text);
      // A proxy in front of it may have answered.
      if (problem?.kind === 'manager_unreachable') throw problem;
      return new Response(text, response);
    };
    try {
      const response = await Promise.race([receive(), watch()]);
      if (response === null) request.abort(new Error('the manager is silent'));
      return response;
    } finally {
      waiting.abort(new Error('the request has ended'));
      waiting.release();
    }
  }

  /** Changes to another manager, if this one answers no health check and the other one does. */
  private async leaveIfSilent(url: string, signal: AbortSignal): Promise<boolean> {
    if (this.urls.length === 1 || (await this.healthOf(url, signal)) !== 'silent') return false;
    // In the order of `fetch`, so that a call gets to all managers before it returns to one that has failed.
    const place = this.urls.indexOf(url);
    const others = [...this.urls.slice(place + 1), ...this.urls.slice(0, place)];
    const healths = await Promise.all(others.map((other) => this.healthOf(other, signal)));
    // During an election no manager is ready, and requests wait there for its end.
    const next = healths.indexOf(healths.includes('ready') ? 'ready' : 'unready');
    if (next >= 0) this.current = (place + 1 + next) % this.urls.length;
    return next >= 0;
  }

  private healthOf(url: string, parent: AbortSignal): Promise<'ready' | 'unready' | 'silent'> {
    return withDeadline(probeDeadlineMs, parent, async (signal) => {
      const response = await this.send(`${url}/healthz`, {
        method: 'GET',
        headers: {},
        signal,
        redirect: 'error',
      });
      const text = await response.text();
      if (response.ok) return 'ready';
      // Other errors come from a proxy in front of it.
      return text.includes('"leader"') ? 'unready' : 'silent';
    }).catch(() => 'silent' as const);
  }

  private fetchOne(url: string, call: Call, signal: AbortSignal): Promise<Response> {
    const body = call.body === undefined ? {} : { body: JSON.stringify(call.body) };
    return this.send(`${url}/api/v1${call.path}`, {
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

  private unreachable(reason: string, url = this.url): KlusterError {
    return new KlusterError('manager_unreachable', `The manager at ${url} does not answer: ${reason}`);
  }
}

/** Whether there was no connection at all, so the request was not executed. */
function wasNeverSent(error: unknown): boolean {
  if (error instanceof KlusterError)
    return error.kind === 'certificate_refused' || error.kind === 'manager_unreachable';
  const cause = error instanceof Error ? error.cause : undefined;
  const codes = ['ECONNREFUSED', 'EHOSTUNREACH', 'ENETUNREACH', 'UND_ERR_CONNECT_TIMEOUT'];
  return hasCode(cause, ...codes);
}
