import { Agent, request as requestInClear, type ClientRequest, type IncomingMessage } from 'node:http';
import { Agent as TlsAgent, request as requestWithTls } from 'node:https';
import { agentTls, type TlsKey } from '../core/trust/agent-tls.ts';
import { errorText } from '../core/errors/kluster-error.ts';
import type { HostPort } from '../core/model.ts';

export interface OutgoingRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  readonly signal: AbortSignal;
  /** Whether the answer does not end. Such a request gets a connection of its own. */
  readonly isStream: boolean;
}

/** Sends a request. Resolves with the head of the answer. */
export type Send = (request: OutgoingRequest) => Promise<IncomingMessage>;

/** There is a server, but it has not proved that it has the key. Nothing of the request was sent. */
export class NoTlsError extends Error {
  override readonly name = 'NoTlsError';

  constructor(reason: Error) {
    // The texts of OpenSSL are long, and do not say what is wrong.
    super(
      reason.message.includes('SSL routines')
        ? 'TLS failed, because the agent has other keys, or a version of Kluster that is too old'
        : `TLS failed: ${errorText(reason)}`,
    );
  }
}

function optionsOf({ hostaddr, port }: HostPort, { method, path, headers, body, signal }: OutgoingRequest) {
  const length = Buffer.byteLength(body);
  const content = { 'content-type': 'application/json', 'content-length': String(length) };
  return { host: hostaddr, port, method, path, headers: { ...headers, ...(length > 0 && content) }, signal };
}

const keptConnections = new Agent({ keepAlive: true });

export const senderInClear =
  (to: HostPort): Send =>
  (request) =>
    new Promise((resolve, reject) => {
      const agent = request.isStream ? false : keptConnections;
      const outgoing = requestInClear({ ...optionsOf(to, request), agent });
      outgoing.once('response', resolve).on('error', reject).end(request.body);
    });

/**
 * Not with fetch, which knows no such keys, and needs twice the CPU time for the streams of a thousand agents.
 * @param handshakeMs limits the time for a new connection; default: only the signal of the request does
 */
export function senderWithTls(to: HostPort, key: TlsKey, handshakeMs?: number): Send {
  const tls = {
    ...agentTls,
    pskCallback: () => key,
    // Called for servers that show a certificate in place of the key.
    checkServerIdentity: () => new Error('it has another key'),
  };
  // Not shared, because the connections of other clients may have other keys.
  const kept = new TlsAgent({ keepAlive: true, maxCachedSessions: 0 });
  return (request) => {
    const agent = request.isStream ? false : kept;
    return afterHandshake(
      requestWithTls({ ...optionsOf(to, request), ...tls, agent }),
      request.body,
      handshakeMs,
    );
  };
}

function afterHandshake(
  outgoing: ClientRequest,
  body: string,
  handshakeMs?: number,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    let isInHandshake = false;
    const send = (): void => {
      isInHandshake = false;
      outgoing.end(body);
    };
    outgoing.once('socket', (socket) => {
      if (outgoing.reusedSocket) return send();
      if (handshakeMs !== undefined) {
        const timer = setTimeout(() => {
          isInHandshake = false;
          outgoing.destroy(new Error(`no connection within ${String(handshakeMs)} ms`));
        }, handshakeMs);
        for (const event of ['secureConnect', 'close']) socket.once(event, () => clearTimeout(timer));
      }
      socket.once('connect', () => {
        isInHandshake = true;
      });
      socket.once('secureConnect', send);
    });
    outgoing.once('response', resolve);
    outgoing.on('error', (error) => {
      reject(isInHandshake ? new NoTlsError(error) : error);
    });
  });
}
