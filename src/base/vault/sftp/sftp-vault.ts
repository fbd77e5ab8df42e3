import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import { Client, type SFTPWrapper } from 'ssh2';
import { KlusterError, errorText } from '../../core/errors/kluster-error.ts';
import { describeSftp, type SftpAddress } from './address.ts';
import { freeBuffer } from '../free-buffer.ts';
import type { ByteRange, StoredObject, Vault } from '../vault.ts';

const readyMs = 20_000;
const keepAliveMs = 10_000;

/** Status codes of the protocol (draft-ietf-secsh-filexfer-02, 7). */
const noSuchFile = 2;
const permissionDenied = 3;
const unsupported = 8;

/**
 * Files on an SSH host. One connection is kept open and replaced when it has ended. The host's key must be
 * the recorded one.
 */
export class SftpVault implements Vault {
  readonly description: string;
  readonly #address: SftpAddress;
  #session: Promise<Session> | null = null;

  constructor(address: SftpAddress) {
    this.description = describeSftp(address);
    this.#address = address;
  }

  async put(name: string, content: Uint8Array): Promise<void> {
    const own = Buffer.from(content);
    await this.#try(`write ${name}`, async (files) => {
      const path = this.#pathOf(name);
      const temporary = `${path}.${randomUUID()}.tmp`;
      await files.makeParents(path, this.#address.path);
      try {
        await files.write(temporary, own);
        await files.replace(temporary, path);
      } catch (error) {
        await files.remove(temporary).catch(() => undefined);
        throw error;
      }
    });
    freeBuffer(own);
  }

  async get(name: string, _signal: AbortSignal, range?: ByteRange): Promise<Buffer | null> {
    return this.#try(`read ${name}`, async (files) => orNull(files.read(this.#pathOf(name), range)));
  }

  async list(folder: string): Promise<readonly StoredObject[]> {
    return this.#try(`list ${folder}`, async (files) => {
      const objects: StoredObject[] = [];
      const folders = [folder];
      for (let next = folders.pop(); next !== undefined; next = folders.pop()) {
        for (const entry of (await orNull(files.entries(this.#pathOf(next)))) ?? []) {
          const name = `${next}/${entry.name}`;
          if (entry.isDirectory) folders.push(name);
          else if (!name.endsWith('.tmp')) objects.push({ name, size: entry.size });
        }
      }
      return objects.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    });
  }

  async remove(name: string): Promise<void> {
    await this.#try(`remove ${name}`, async (files) => orNull(files.remove(this.#pathOf(name))));
  }

  async removeEmptyFolder(folder: string): Promise<boolean> {
    return this.#try(`remove ${folder}`, (files) => files.removeEmptyFolder(this.#pathOf(folder)));
  }

  close(): void {
    const ending = this.#session;
    this.#session = null;
    ending?.then(
      (session) => {
        session.end();
      },
      () => undefined,
    );
  }

  #pathOf(name: string): string {
    return `${this.#address.path.replace(/\/+$/, '')}/${name}`;
  }

  async #connected(): Promise<Session> {
    if (this.#session !== null) return this.#session;
    const forget = (): void => {
      if (this.#session === opened) this.#session = null;
    };
    const opened = Session.open(this.#address, forget);
    this.#session = opened;
    opened.catch(forget);
    return opened;
  }

  async #try<T>(what: string, work: (files: Session) => Promise<T>): Promise<T> {
    try {
      return await work(await this.#connected());
    } catch (error) {
      if (error instanceof KlusterError) throw error;
      const kind = isRefusal(error) ? 'vault_refused' : 'vault_unreachable';
      throw new KlusterError(kind, `${this.description}: cannot ${what}: ${errorText(error)}`, {
        cause: error,
      });
    }
  }
}

interface Entry {
  readonly name: string;
  readonly size: number;
  readonly isDirectory: boolean;
}

/** One connection with the operations of a vault. */
class Session {
  readonly #client: Client;
  readonly #sftp: SFTPWrapper;

  private constructor(client: Client, sftp: SFTPWrapper) {
    this.#client = client;
    this.#sftp = sftp;
  }

  static async open(address: SftpAddress, ended: () => void): Promise<Session> {
    const client = new Client();
    const { hostaddr: host, port, user: username, login } = address;
    let shownKey = '';
    const trusted = (key: string): boolean => {
      shownKey = Buffer.from(key, 'hex').toString('base64').replace(/=+$/, '');
      return shownKey === address.hostKey;
    };
    const ready = new Promise<void>((resolve, reject) => {
      client.once('ready', resolve).on('error', reject);
      client.on('close', () => {
        // Without an error if the host ends the connection during the login, e.g. because it has too many.
        reject(new Error('the host has ended the connection'));
        ended();
      });
    });
    client.connect({
      host,
      port,
      username,
      ...login,
      hostHash: 'sha256',
      hostVerifier: trusted,
      readyTimeout: readyMs,
      keepaliveInterval: keepAliveMs,
    });
    try {
      await ready;
      return new Session(client, await promisify(client.sftp.bind(client))());
    } catch (error) {
      client.end();
      if (shownKey === '' || shownKey === address.hostKey) throw error;
      const found = `the host has the key SHA256:${shownKey}, not SHA256:${address.hostKey}`;
      throw new KlusterError('vault_refused', `${describeSftp(address)}: ${found}`, { cause: error });
    }
  }

  end(): void {
    this.#client.end();
  }

  async write(path: string, content: Buffer): Promise<void> {
    const sftp = this.#sftp;
    const handle = await promisify<string, 'wx', Buffer>(sftp.open.bind(sftp))(path, 'wx');
    try {
      const write = promisify(sftp.write.bind(sftp));
      if (content.length > 0) await write(handle, content, 0, content.length, 0);
      await extension('fsync@openssh.com', promisify(sftp.ext_openssh_fsync.bind(sftp))(handle));
    } finally {
      await promisify(sftp.close.bind(sftp))(handle);
    }
  }

  /** SFTP's own rename fails if the target exists. OpenSSH's extension works like rename(2). */
  async replace(from: string, to: string): Promise<void> {
    await extension(
      'posix-rename@openssh.com',
      promisify(this.#sftp.ext_openssh_rename.bind(this.#sftp))(from, to),
    );
  }

  async read(path: string, range: ByteRange | undefined): Promise<Buffer> {
    const sftp = this.#sftp;
    const handle = await promisify<string, 'r', Buffer>(sftp.open.bind(sftp))(path, 'r');
    try {
      const { size } = await promisify(sftp.fstat.bind(sftp))(handle);
      const { offset, length } = range ?? { offset: 0, length: size };
      const content = Buffer.alloc(Math.max(0, Math.min(length, size - offset)));
      const read = promisify(sftp.read.bind(sftp));
      // A server may send less than it is asked for: OpenSSH up to 8.4 sends at most 64 KiB.
      for (let filled = 0; filled < content.length;) {
        const bytes = await read(handle, content, filled, content.length - filled, offset + filled);
        if (bytes === 0)
          throw new Error(`the file has ended after ${String(offset + filled)} of ${String(size)} bytes`);
        filled += bytes;
      }
      return content;
    } finally {
      await promisify(sftp.close.bind(sftp))(handle);
    }
  }

  async entries(path: string): Promise<readonly Entry[]> {
    const found = await promisify(this.#sftp.readdir.bind(this.#sftp))(path);
    return found.map(({ filename, attrs }) => ({
      name: filename,
      size: attrs.size,
      isDirectory: attrs.isDirectory(),
    }));
  }

  async remove(path: string): Promise<void> {
    await promisify(this.#sftp.unlink.bind(this.#sftp))(path);
  }

  /** The protocol has no separate status for a folder with entries, so each refusal means that it stays. */
  async removeEmptyFolder(path: string): Promise<boolean> {
    try {
      await promisify(this.#sftp.rmdir.bind(this.#sftp))(path);
      return true;
    } catch (error) {
      if (typeof codeOf(error) !== 'number') throw error;
      return codeOf(error) === noSuchFile;
    }
  }

  /** Creates the missing parent directories of `path`, starting with `root`. */
  async makeParents(path: string, root: string): Promise<void> {
    const stat = promisify(this.#sftp.stat.bind(this.#sftp));
    const parent = path.slice(0, path.lastIndexOf('/'));
    if (parent === '' || (await orNull(stat(parent))) !== null) return;
    if (parent !== root) await this.makeParents(parent, root);
    const make = promisify<string, { mode: number }>(this.#sftp.mkdir.bind(this.#sftp));
    await make(parent, { mode: 0o700 }).catch(async (error: unknown) => {
      // Another process may have created the directory; the protocol has no separate error code for this.
      if ((await orNull(stat(parent))) === null) throw error;
    });
  }
}

const codeOf = (error: unknown): unknown =>
  error instanceof Error && 'code' in error ? error.code : undefined;

async function orNull<T>(answer: Promise<T>): Promise<T | null> {
  return answer.catch((error: unknown) => {
    if (codeOf(error) === noSuchFile) return null;
    throw error;
  });
}

class MissingExtension extends Error {
  override readonly name = 'MissingExtension';
}

/** The library refuses a request that the server has not announced, with an error that has no code. */
async function extension(name: string, request: Promise<void>): Promise<void> {
  try {
    await request;
  } catch (error) {
    if (codeOf(error) !== unsupported && !errorText(error).includes('does not support')) throw error;
    const why = `the server lacks the SFTP extension ${name}, so its crash could destroy stored backups`;
    throw new MissingExtension(`${why}: use OpenSSH 6.5 or newer`, { cause: error });
  }
}

/** Errors that a retry cannot solve: a wrong password, missing permissions, or an unsuitable server. */
function isRefusal(error: unknown): boolean {
  const isLogin = error instanceof Error && 'level' in error && error.level === 'client-authentication';
  return isLogin || error instanceof MissingExtension || codeOf(error) === permissionDenied;
}
