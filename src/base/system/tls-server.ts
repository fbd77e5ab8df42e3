import { Server, type RequestListener, type ServerOptions } from 'node:http';
import { Socket } from 'node:net';
import { TLSSocket, type TLSSocketOptions, type TlsOptions } from 'node:tls';

/** What proves the identity of the server: a certificate, or keys that it shares with its clients. */
export type ServerIdentity = Pick<TLSSocketOptions, 'secureContext'> & Pick<TlsOptions, 'pskCallback'>;

/** The first byte of every TLS connection (RFC 8446, 5.1), and of no HTTP request. */
const handshakeRecord = 22;
/** In ms; clients send first. */
const firstByteMs = 60_000;

const transports = new WeakMap<Socket, Socket>();

/** The TCP connection that carries a TLS connection. */
export const transportOf = (socket: Socket): Socket => transports.get(socket) ?? socket;

/**
 * A server for HTTPS that also understands plain HTTP at the same port. So clients without TLS get an answer, and
 * nobody needs a new address when the server gets TLS.
 */
export class TlsServer extends Server {
  readonly #identity: () => ServerIdentity;
  /** Connections that have sent nothing yet. */
  readonly #silent = new Set<Socket>();

  /** @param identity is called for each connection */
  constructor(options: ServerOptions, handler: RequestListener, identity: () => ServerIdentity) {
    super(options, handler);
    this.#identity = identity;
    this.on('accepted', (socket: Socket) => this.#awaitFirstByte(socket));
  }

  /** Node.js emits `connection` for each TCP connection. HTTP servers accept any other stream in its place. */
  override emit(event: string, ...values: unknown[]): boolean {
    const isAccepted = event === 'connection' && values[0] instanceof Socket;
    return super.emit(isAccepted ? 'accepted' : event, ...values);
  }

  override closeIdleConnections(): void {
    for (const socket of this.#silent) socket.destroy();
    super.closeIdleConnections();
  }

  #awaitFirstByte(socket: Socket): void {
    const giveUp = (): void => void socket.destroy();
    this.#silent.add(socket);
    socket.once('close', () => this.#silent.delete(socket));
    // An error also closes the connection, and nobody else listens yet.
    socket.on('error', () => undefined);
    socket.setTimeout(firstByteMs, giveUp);
    socket.once('readable', () => {
      const first: unknown = socket.read(1);
      if (!(first instanceof Buffer)) return giveUp();
      socket.setTimeout(0, giveUp);
      this.#silent.delete(socket);
      socket.unshift(first);
      super.emit('connection', first[0] === handshakeRecord ? this.#encrypted(socket) : socket);
    });
  }

  /** The time limits of the HTTP server also hold for the handshake. */
  #encrypted(transport: Socket): TLSSocket {
    const options = { isServer: true, ALPNProtocols: ['http/1.1'], ...this.#identity() };
    const socket = new TLSSocket(transport, options);
    transports.set(socket, transport);
    return socket;
  }
}
