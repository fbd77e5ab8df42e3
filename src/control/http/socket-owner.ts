import { readFile } from 'node:fs/promises';
import { isIPv4, type Socket } from 'node:net';
import { hasCode } from '../../base/core/errors/has-code.ts';

/** TCP sockets in the network namespace of this process (proc(5), /proc/net/tcp). */
const socketTables = ['/proc/net/tcp', '/proc/net/tcp6'];
const maximumReadings = 6;

/** One end of a connection; `inode` is 0 if no process owns the socket. */
interface End {
  readonly uid: number;
  readonly inode: number;
}

function readTables(): Promise<string> {
  // A kernel without IPv6 has only the first file.
  const tables = socketTables.map((path, index) =>
    readFile(path, 'latin1').catch((error: unknown) => {
      if (index > 0 && hasCode(error, 'ENOENT')) return '';
      throw error;
    }),
  );
  return Promise.all(tables).then((texts) => texts.join('\n'));
}

/**
 * The bytes of an IPv6 address; IPv4 addresses are mapped (RFC 4291, 2.5.5.2). Undefined for IPv6 addresses
 * other than ::1.
 */
function addressBytes(address: string): readonly number[] | undefined {
  const plain = address.replace(/^::ffff:/i, '');
  if (isIPv4(plain)) return [...Array<number>(10).fill(0), 255, 255, ...plain.split('.').map(Number)];
  return address === '::1' ? [...Array<number>(15).fill(0), 1] : undefined;
}

/** The file has addresses as 32-bit words in the byte order of the machine. */
function words(bytes: readonly number[]): string {
  const numbers = [...new Uint32Array(Uint8Array.from(bytes).buffer)];
  return numbers.map((word) => word.toString(16).toUpperCase().padStart(8, '0')).join('');
}

function findEnd(tables: string, from: Endpoint, to: Endpoint): End | undefined {
  const port = (number: number): string => number.toString(16).toUpperCase().padStart(4, '0');
  // A program can reach an IPv4 address through an IPv6 socket; its end is then in the other file.
  for (const first of [12, 0]) {
    const [local, remote] = [from, to].map(
      ({ bytes, port: number }) => `${words(bytes.slice(first))}:${port(number)}`,
    );
    const key = ` ${String(local)} ${String(remote)} `;
    const at = tables.indexOf(key);
    if (at === -1) continue;
    const end = tables.indexOf('\n', at);
    const fields = tables
      .slice(at + key.length, end === -1 ? undefined : end)
      .trim()
      .split(/\s+/);
    return { uid: Number(fields[4]), inode: Number(fields[6]) };
  }
  return undefined;
}

interface Endpoint {
  readonly bytes: readonly number[];
  readonly port: number;
}

interface Connection {
  readonly client: Endpoint;
  readonly server: Endpoint;
}

function endpoint(address: string | undefined, port: number | undefined): Endpoint | undefined {
  const bytes = address === undefined ? undefined : addressBytes(address);
  return bytes === undefined || port === undefined ? undefined : { bytes, port };
}

/** Both ends of the connection; undefined if one of them has no process. */
function heldEnds(tables: string, { client, server }: Connection): readonly [End, End] | undefined {
  const ends = [findEnd(tables, client, server), findEnd(tables, server, client)] as const;
  const [theirs, ours] = ends;
  // A closed socket has no owner, but the file then shows user 0, which is root.
  if (theirs === undefined || ours === undefined || theirs.inode === 0 || ours.inode === 0) return undefined;
  return [theirs, ours];
}

/** Finds the user of this machine at the other end of an accepted connection. */
export class SocketOwners {
  readonly #newest = new Map<string, Socket>();
  readonly #known = new WeakMap<Socket, number>();
  #reading: Promise<unknown> = Promise.resolve();
  #next: Promise<string> | undefined;

  /** Call it for every new connection of the server. */
  accepted(socket: Socket): void {
    const key = `${String(socket.remoteAddress)} ${String(socket.remotePort)}`;
    this.#newest.set(key, socket);
    socket.once('close', () => {
      if (this.#newest.get(key) === socket) this.#newest.delete(key);
    });
  }

  /**
   * Undefined if the client is not a process of this machine and network namespace, or if the connection has
   * ended.
   */
  async ownerOf(socket: Socket): Promise<number | undefined> {
    const known = this.#known.get(socket);
    if (known !== undefined) return known;
    const client = endpoint(socket.remoteAddress, socket.remotePort);
    const server = endpoint(socket.localAddress, socket.localPort);
    if (client === undefined || server === undefined) return undefined;
    const uid = await this.#provenOwner({ client, server });
    if (uid === undefined || !this.#isAlive(socket)) return undefined;
    this.#known.set(socket, uid);
    return uid;
  }

  /**
   * The file is not read at one moment: a client may disconnect meanwhile, and another user may get its port.
   * So two readings must give the same result.
   */
  async #provenOwner(connection: Connection): Promise<number | undefined> {
    let before: readonly [End, End] | undefined;
    for (let reading = 0; reading < maximumReadings; reading += 1) {
      const ends = heldEnds(await this.#freshTables(), connection);
      if (ends === undefined && before === undefined && reading > 0) return undefined;
      const same = ends?.every(({ inode }, index) => inode === before?.[index]?.inode);
      if (same === true) return ends?.[0].uid;
      before = ends;
    }
    return undefined;
  }

  /** False if the address and port of the client belong to a later connection now. */
  #isAlive(socket: Socket): boolean {
    const key = `${String(socket.remoteAddress)} ${String(socket.remotePort)}`;
    return !socket.destroyed && this.#newest.get(key) === socket;
  }

  /**
   * A reading that starts after this call. All waiting callers share it, because the file can have thousands
   * of lines.
   */
  #freshTables(): Promise<string> {
    this.#next ??= this.#afterReading().then(() => {
      this.#next = undefined;
      const reading = readTables();
      this.#reading = reading;
      return reading;
    });
    return this.#next;
  }

  async #afterReading(): Promise<void> {
    // The callers of that reading get its error.
    await Promise.allSettled([this.#reading]);
  }
}
