import { X509Certificate } from 'node:crypto';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { Agent, createServer, request, type Server } from 'node:https';
import { readFile } from 'node:fs/promises';
import { json, text } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { withDeadline } from '../../base/core/abort.ts';
import { KlusterError, errorText, toKlusterError } from '../../base/core/errors/kluster-error.ts';
import type { HostPort } from '../../base/core/model.ts';
import { urlHost } from '../../base/core/url-host.ts';
import type { CertificateFiles } from './certificates.ts';

const connectMs = 1000;
const defaultDeadlineMs = 5000;
/** In ms; streams send a heartbeat far more often, and no other answer takes as long. */
const silenceMs = 120_000;
const groupPath = '/group/';
/** Precedes the path of a client's request. So no client can send what only managers may send to each other. */
const clientPath = '/client';

/** Requests between managers, besides forwarded API requests: the last part of the path with its handler. */
export type ChannelVerbs = Readonly<Record<string, (body: unknown) => Promise<object>>>;

interface Call {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  readonly content: Uint8Array;
  readonly signal: AbortSignal;
}

interface Credentials {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
}

async function credentials(files: CertificateFiles): Promise<Credentials> {
  const [ca, cert, key] = await Promise.all([
    readFile(files.authority),
    readFile(files.certificate),
    readFile(files.key),
  ]);
  return { ca, cert, key };
}

/**
 * Encrypted connections between the managers of one installation. Both sides have a certificate of the
 * managers' own authority.
 */
export class Channel {
  #credentials: Credentials;
  /** A new connection per request, so that no earlier failure affects it. TLS sessions are resumed. */
  readonly #agent = new Agent({ keepAlive: false });
  readonly #connections = new Set<TLSSocket>();
  #server: Server | undefined;

  private constructor(own: Credentials) {
    this.#credentials = own;
  }

  static async open(files: CertificateFiles): Promise<Channel> {
    return new Channel(await credentials(files));
  }

  /** @param api handles the clients' requests that other managers forward */
  async listen(at: HostPort, verbs: ChannelVerbs, api: RequestListener): Promise<void> {
    const server = createServer(
      { ...this.#credentials, requestCert: true, rejectUnauthorized: true },
      (incoming, response) => {
        const { url = '' } = incoming;
        if (url.startsWith(clientPath)) {
          incoming.url = url.slice(clientPath.length);
          api(incoming, response);
        } else void answer(verbs, incoming, response);
      },
    );
    server.on('secureConnection', (socket) => {
      this.#connections.add(socket);
      socket.once('close', () => this.#connections.delete(socket));
    });
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(at.port, at.hostaddr, resolve);
    }).catch((error: unknown) => {
      throw new KlusterError(
        'port_busy',
        `other managers cannot reach this one at ${at.hostaddr}:${String(at.port)}: ${errorText(error)}`,
        { cause: error },
      );
    });
    this.#server = server;
  }

  /** Uses changed certificates for new connections. */
  async reload(files: CertificateFiles): Promise<void> {
    this.#credentials = await credentials(files);
    this.#server?.setSecureContext(this.#credentials);
  }

  /** Ends the connections of managers that have no certificate of the present authority. */
  dropOthers(): void {
    const { publicKey } = new X509Certificate(this.#credentials.ca);
    for (const socket of this.#connections)
      if (socket.getPeerX509Certificate()?.verify(publicKey) !== true) socket.destroy();
  }

  async close(): Promise<void> {
    const server = this.#server;
    if (server === undefined) return;
    const closed = new Promise((resolve) => {
      server.close(resolve);
    });
    server.closeAllConnections();
    await closed;
  }

  /**
   * Sends a request to another manager.
   * @throws KlusterError manager_unreachable, or the other manager's error
   */
  async ask(to: HostPort, verb: string, body: object, deadlineMs = defaultDeadlineMs): Promise<unknown> {
    const where = `${urlHost(to.hostaddr)}:${String(to.port)}`;
    let reply: { readonly status: number; readonly body: string };
    try {
      reply = await withDeadline(deadlineMs, undefined, async (signal) => {
        const content = Buffer.from(JSON.stringify(body));
        const headers = { 'content-type': 'application/json' };
        const response = await this.#send(to, {
          method: 'POST',
          path: groupPath + verb,
          headers,
          content,
          signal,
        });
        return { status: response.statusCode ?? 0, body: await text(response) };
      });
    } catch (error) {
      throw new KlusterError(
        'manager_unreachable',
        `The manager at ${where} does not answer ${verb}: ${errorText(error)}`,
        { cause: error },
      );
    }
    if (reply.status === 200) return JSON.parse(reply.body);
    throw new KlusterError('manager_refused', `The manager at ${where} refused ${verb}: ${reply.body}`);
  }

  /**
   * Forwards a client's request; resolves with the head of the response. Throws `NeverSent` if nothing was
   * sent.
   */
  forward(to: HostPort, call: Call): Promise<IncomingMessage> {
    return this.#send(to, { ...call, path: clientPath + call.path });
  }

  #send(to: HostPort, call: Call): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      let isConnected = false;
      const outgoing = request({
        ...this.#credentials,
        agent: this.#agent,
        host: to.hostaddr,
        port: to.port,
        method: call.method,
        path: call.path,
        headers: {
          ...call.headers,
          // Node.js does not add it to GET and DELETE. The body would then arrive as another request.
          'content-length': String(call.content.length),
        } as Record<string, string | string[]>,
        signal: call.signal,
        // Not checked, because managers are reached at several addresses. The authority certifies only
        // managers.
        checkServerIdentity: () => undefined,
      });
      // A lost machine does not close its connections.
      outgoing.setTimeout(silenceMs, () => {
        outgoing.destroy(new Error(`nothing was received for ${String(silenceMs)} ms`));
      });
      const timer = setTimeout(() => {
        outgoing.destroy(new Error(`no connection within ${String(connectMs)} ms`));
      }, connectMs);
      outgoing.once('socket', (socket) => {
        socket.once('secureConnect', () => {
          isConnected = true;
          clearTimeout(timer);
          outgoing.end(call.content);
        });
      });
      outgoing.once('response', resolve);
      outgoing.once('error', (error) => {
        clearTimeout(timer);
        reject(isConnected ? error : new NeverSent(errorText(error)));
      });
    });
  }
}

/** The other manager has received nothing of the request. */
export class NeverSent extends Error {
  override readonly name = 'NeverSent';
}

async function answer(
  verbs: ChannelVerbs,
  incoming: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const name = (incoming.url ?? '').slice(groupPath.length);
  const verb = Object.hasOwn(verbs, name) ? verbs[name] : undefined;
  try {
    if (verb === undefined) throw new KlusterError('no_such_resource', `managers do not know "${name}"`);
    const reply = await verb(await json(incoming));
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(reply));
  } catch (thrown) {
    const error = toKlusterError(thrown);
    response.writeHead(error.status, { 'content-type': 'text/plain' }).end(error.message);
  }
}
