import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { isIP } from 'node:net';
import { Readable } from 'node:stream';
import { checkServerIdentity, connect, type DetailedPeerCertificate, type TLSSocket } from 'node:tls';
import type { Fetch, FetchRequest } from '../../base/client/manager-connection.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { ServerTrust } from './server-trust.ts';

/** Like `fetch`, which cannot be told which certificates to trust. */
export function trustingFetch(trust: ServerTrust): Fetch {
  return (url, call) =>
    url.startsWith('https:') ? fetchEncrypted(new URL(url), call, trust) : fetch(url, call);
}

async function fetchEncrypted(url: URL, call: FetchRequest, trust: ServerTrust): Promise<Response> {
  const { method, headers, body = '', signal } = call;
  const socket = await connected(url, signal, trust);
  const outgoing = request(url, {
    method,
    headers: { ...headers, 'content-length': Buffer.byteLength(body) },
    signal,
    createConnection: () => socket,
  });
  // Errors after the head of the answer are also errors of its stream.
  outgoing.on('error', () => undefined);
  const answered = once(outgoing, 'response') as Promise<[IncomingMessage]>;
  outgoing.end(body);
  const [answer] = await answered;
  return new Response(Readable.toWeb(answer) as ReadableStream<Uint8Array>, {
    status: answer.statusCode ?? 0,
    headers: { 'content-type': answer.headers['content-type'] ?? '' },
  });
}

/** A connection to a server that is trusted. Nothing was sent yet, so tokens reach no other server. */
async function connected(url: URL, signal: AbortSignal, trust: ServerTrust): Promise<TLSSocket> {
  const host = url.hostname.replaceAll(/[[\]]/g, '');
  const socket = connect({
    host,
    port: Number(url.port === '' ? 443 : url.port),
    ...(isIP(host) === 0 && { servername: host }),
    ...(trust.authorities !== undefined && { ca: trust.authorities }),
    ALPNProtocols: ['http/1.1'],
    checkServerIdentity: (_name, certificate) => {
      const faults = [host, ...trust.names].map((name) => checkServerIdentity(name, certificate));
      return faults.includes(undefined) ? undefined : faults[0];
    },
    // `isTrusted` decides, because the fingerprint may be known.
    rejectUnauthorized: false,
  });
  try {
    await once(socket, 'secureConnect', { signal });
  } catch (error) {
    socket.destroy();
    throw new Error(isWithoutTls(error) ? `it uses no TLS, so try http://${url.host}` : 'no connection', {
      cause: error,
    });
  }
  if (isTrusted(socket, trust)) return socket;
  const { fingerprint256 } = socket.getPeerCertificate();
  const reason = trust.isPinned ? 'it has another fingerprint' : String(socket.authorizationError);
  socket.destroy();
  throw new KlusterError(
    'certificate_refused',
    `The certificate of ${url.host} is not trusted: ${reason}. Its fingerprint is ${fingerprint256}`,
  );
}

/** An API without a certificate knows TLS only with the keys of pairs, and ends other handshakes. */
const isWithoutTls = (error: unknown): boolean =>
  error instanceof Error &&
  /wrong version number|packet length too long|alert handshake failure/.test(error.message);

function isTrusted(socket: TLSSocket, { fingerprints, isPinned }: ServerTrust): boolean {
  if (socket.authorized && !isPinned) return true;
  const shown = socket.getPeerCertificate(true);
  if (fingerprints.includes(shown.fingerprint256)) return true;
  // Missing if the server has not sent it.
  const issuer: DetailedPeerCertificate | undefined = shown.issuerCertificate;
  if (issuer === undefined) return false;
  const certificate = new X509Certificate(shown.raw);
  const authority = new X509Certificate(issuer.raw);
  return (
    fingerprints.includes(authority.fingerprint256) &&
    certificate.checkIssued(authority) &&
    certificate.verify(authority.publicKey) &&
    Date.parse(certificate.validTo) > Date.now()
  );
}
