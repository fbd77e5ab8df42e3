import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Logger } from 'pino';
import { errorText, toKlusterError } from '../../base/core/errors/kluster-error.ts';
import { metricsContentType } from '../../base/core/metrics.ts';
import { colonAddress, type HostPort } from '../../base/core/model.ts';
import { doubledDelayMs, pause } from '../../base/core/timing.ts';
import type { MetricAccess } from './metric-access.ts';

export interface ExporterServerOptions {
  readonly at: HostPort;
  readonly access: MetricAccess;
  /** Produces the text for /metrics. */
  metrics(): Promise<string>;
  /** The answer for /health; missing if applications do not connect to the instance. */
  readonly serves?: () => Promise<boolean>;
  readonly logger: Logger;
}

/** The port may be in use for some time, because it can be in the range of outgoing connections. */
const retry = { firstDelayMs: 250, maximumDelayMs: 15_000 };
const requestTimeoutMs = 10_000;
/** HAProxy sends OPTIONS by default. */
const healthMethods = new Set(['GET', 'HEAD', 'OPTIONS']);

/** The HTTP server for the metrics and the health check of one instance. It opens as soon as its port is free. */
export class ExporterServer {
  readonly #options: ExporterServerOptions;
  readonly #closed = new AbortController();
  /** Resolves when the server is open, or closed before that. */
  readonly opened: Promise<void>;
  #server: Server | null = null;

  constructor(options: ExporterServerOptions) {
    this.#options = options;
    this.opened = this.#open();
  }

  get port(): number {
    return this.#options.at.port;
  }

  get isOpen(): boolean {
    return this.#server !== null;
  }

  async close(): Promise<void> {
    this.#closed.abort();
    const server = this.#server;
    if (server === null) return;
    await new Promise((resolve) => {
      server.close(resolve);
      server.closeAllConnections();
    });
  }

  async #open(): Promise<void> {
    const { at, logger } = this.#options;
    const { signal } = this.#closed;
    for (let failures = 1; !signal.aborted; failures += 1) {
      const server = createServer({ requestTimeout: requestTimeoutMs }, (request, response) => {
        void this.#answer(request, response);
      });
      try {
        await once(server.listen({ host: at.hostaddr, port: at.port }), 'listening');
        this.#server = server;
        if (signal.aborted) await this.close();
        return;
      } catch (error) {
        if (failures === 1)
          logger.warn(
            { address: colonAddress(at), reason: errorText(error) },
            'metrics cannot be served yet',
          );
        await pause(doubledDelayMs(retry, failures), signal);
      }
    }
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const reply = (status: number, text: string, type = 'text/plain; charset=utf-8'): void => {
      response.writeHead(status, { 'content-type': type }).end(text);
    };
    try {
      const [path] = (request.url ?? '').split('?', 1);
      const { serves } = this.#options;
      // Needs no token, because it tells no more than an attempt to log in.
      if (path === '/health' && serves !== undefined && healthMethods.has(request.method ?? '')) {
        if (await serves()) reply(200, 'available\n');
        else reply(503, 'unavailable\n');
        return;
      }
      // HAProxy's agent-check reads one line, without the head of HTTP.
      if (path === '/health/haproxy' && serves !== undefined && request.method === 'GET') {
        request.socket.end((await serves()) ? 'ready\n' : 'drain\n');
        return;
      }
      if (request.method !== 'GET' || path !== '/metrics') {
        reply(404, 'The metrics are at /metrics.\n');
        return;
      }
      this.#options.access.check(request);
      reply(200, await this.#options.metrics(), metricsContentType);
    } catch (thrown) {
      const error = toKlusterError(thrown);
      if (error.status >= 500) this.#options.logger.error({ err: thrown }, 'metrics could not be served');
      reply(error.status, `${error.message}\n`);
    }
  }
}
