import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { FastifyRequest } from 'fastify';
import { whenAborted } from '../../../base/core/timing.ts';
import type { TokenDirectory } from '../options.ts';

/** In ms; interval of comments in silent streams, so that proxies do not close them. */
const heartbeatMs = 15_000;
/** In ms; interval of the checks whether the token of a reader was revoked. */
const recheckMs = 2000;

export interface ServerSentEvent {
  readonly id?: number;
  readonly event: string;
  readonly data: string;
}

function frame({ id, event, data }: ServerSentEvent): string {
  return `${id === undefined ? '' : `id: ${String(id)}\n`}event: ${event}\ndata: ${data}\n\n`;
}

/**
 * Sends events (text/event-stream) until they end, the client disconnects, or the signal is aborted. For a
 * slow client, the source waits, so the events do not fill the memory.
 */
export async function streamEvents(
  response: ServerResponse,
  events: AsyncIterable<ServerSentEvent>,
  signal: AbortSignal,
): Promise<void> {
  response.writeHead(200, {
    'content-type': 'text/event-stream; charset=utf-8',
    'cache-control': 'no-store',
    'x-accel-buffering': 'no',
  });
  response.flushHeaders();
  const heartbeat = setInterval(() => {
    if (!response.writableNeedDrain) response.write(': heartbeat\n\n');
  }, heartbeatMs);
  try {
    for await (const event of events) {
      if (signal.aborted || response.destroyed) return;
      if (!response.write(frame(event))) await once(response, 'drain', { signal });
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    clearInterval(heartbeat);
    response.end();
  }
}

/** Signals that end event streams when the server closes. */
export class OpenStreams {
  private readonly closing = new AbortController();
  private readonly tokens: Pick<TokenDirectory, 'find'>;

  constructor(tokens: Pick<TokenDirectory, 'find'>) {
    this.tokens = tokens;
  }

  /** Aborted when the client disconnects, its token is revoked, or the server closes. */
  signalFor({ caller: { revocable } }: FastifyRequest, response: ServerResponse): AbortSignal {
    const gone = new AbortController();
    const leave = (): void => gone.abort(new Error('the stream was closed'));
    const stopListening = whenAborted(this.closing.signal, leave);
    const recheck = setInterval(() => {
      if (revocable !== undefined) void this.leaveWhenRevoked(revocable, leave);
    }, recheckMs);
    response.once('close', () => {
      clearInterval(recheck);
      stopListening();
      leave();
    });
    return gone.signal;
  }

  private async leaveWhenRevoked(sha256: string, leave: () => void): Promise<void> {
    // Nobody can revoke a token while the tokens cannot be read.
    const isValid = await this.tokens.find(sha256).then(
      (caller) => caller !== undefined,
      () => true,
    );
    if (!isValid) leave();
  }

  end(): void {
    this.closing.abort(new Error('the server is closing'));
  }
}
