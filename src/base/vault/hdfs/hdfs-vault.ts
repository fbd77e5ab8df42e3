import { randomUUID } from 'node:crypto';
import Type from 'typebox';
import Value from 'typebox/value';
import { KlusterError, errorText } from '../../core/errors/kluster-error.ts';
import { colonAddress } from '../../core/model.ts';
import { urlHost } from '../../core/url-host.ts';
import { describeHdfs, type HdfsAddress, type NameNode } from './address.ts';
import { exchange } from './exchange.ts';
import { tlsMistake } from '../tls-mistake.ts';
import type { ByteRange, StoredObject, Vault } from '../vault.ts';

const RemoteException = Type.Object({
  RemoteException: Type.Object({ exception: Type.String(), message: Type.String() }),
});
const Listing = Type.Object({
  FileStatuses: Type.Object({
    FileStatus: Type.Array(
      Type.Object({ pathSuffix: Type.String(), length: Type.Number(), type: Type.String() }),
    ),
  }),
});

/** Folder for incomplete objects. No object name begins with a dot. */
const unfinished = '.unfinished';
/**
 * StandbyException: another NameNode is active. RetriableException, SafeModeException: the NameNode is
 * starting. FileNotFoundException: another process has just removed the empty folder of a new object.
 */
const passingExceptions: ReadonlySet<string> = new Set([
  'StandbyException',
  'RetriableException',
  'SafeModeException',
  'FileNotFoundException',
]);

class WebHdfsError extends Error {
  override readonly name = 'WebHdfsError';
  readonly status: number;
  readonly exception: string;

  constructor(status: number, exception: string, message: string) {
    super(`${exception === '' ? `HTTP ${String(status)}` : exception}: ${message}`);
    this.status = status;
    this.exception = exception;
  }
}

/**
 * HDFS through its REST interface (WebHDFS in the manual of Hadoop). For transfers, the NameNode redirects to
 * a DataNode.
 */
export class HdfsVault implements Vault {
  readonly description: string;
  readonly #address: HdfsAddress;
  /** The one that is asked comes first. */
  #nameNodes: readonly [NameNode, ...NameNode[]];

  constructor(address: HdfsAddress) {
    this.description = describeHdfs(address);
    this.#address = address;
    this.#nameNodes = address.standby === undefined ? [address] : [address, address.standby];
  }

  async put(name: string, content: Uint8Array, signal: AbortSignal): Promise<void> {
    const temporary = `${unfinished}/${randomUUID()}`;
    await this.#try(`write ${name}`, signal, async () => {
      const where = await this.#redirect('PUT', temporary, { op: 'CREATE', overwrite: 'true' }, signal);
      await ask(where, 'PUT', signal, content);
      await this.#ask('PUT', parentOf(name), { op: 'MKDIRS' }, signal);
      const destination = this.#pathOf(name);
      await this.#ask('PUT', temporary, { op: 'RENAME', destination, renameoptions: 'OVERWRITE' }, signal);
    });
  }

  async get(name: string, signal: AbortSignal, range?: ByteRange): Promise<Buffer | null> {
    if (range?.length === 0) return Buffer.alloc(0);
    const part = range && { offset: String(range.offset), length: String(range.length) };
    return this.#try(`read ${name}`, signal, async () => {
      try {
        const where = await this.#redirect('GET', name, { op: 'OPEN', ...part }, signal);
        return (await ask(where, 'GET', signal)).body;
      } catch (error) {
        if (isMissing(error)) return null;
        if (range !== undefined && isBeyondEnd(error)) return Buffer.alloc(0);
        throw error;
      }
    });
  }

  async list(folder: string, signal: AbortSignal): Promise<readonly StoredObject[]> {
    return this.#try(`list ${folder}`, signal, async () => {
      const objects: StoredObject[] = [];
      const folders = [folder];
      for (let next = folders.pop(); next !== undefined; next = folders.pop()) {
        for (const { pathSuffix, length, type } of await this.#statuses(next, signal)) {
          const name = `${next}/${pathSuffix}`;
          if (type === 'DIRECTORY') folders.push(name);
          else objects.push({ name, size: length });
        }
      }
      return objects.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    });
  }

  async remove(name: string, signal: AbortSignal): Promise<void> {
    await this.#try(`remove ${name}`, signal, () => this.#ask('DELETE', name, { op: 'DELETE' }, signal));
  }

  /** Without `recursive`, the NameNode refuses a folder with entries. */
  async removeEmptyFolder(folder: string, signal: AbortSignal): Promise<boolean> {
    return this.#try(`remove ${folder}`, signal, async () => {
      try {
        await this.#ask('DELETE', folder, { op: 'DELETE', recursive: 'false' }, signal);
        return true;
      } catch (error) {
        if (mayPass(error)) throw error;
        return false;
      }
    });
  }

  close(): void {
    // Nothing to close: requests use their own connections or the common pool of the process.
  }

  async #statuses(folder: string, signal: AbortSignal) {
    const reply = await this.#ask('GET', folder, { op: 'LISTSTATUS' }, signal).catch((error: unknown) => {
      if (isMissing(error)) return null;
      throw error;
    });
    return reply === null
      ? []
      : Value.Parse(Listing, JSON.parse(reply.body.toString('utf8'))).FileStatuses.FileStatus;
  }

  #pathOf(name: string): string {
    return `${this.#address.path.replace(/\/+$/, '')}/${name}`;
  }

  #url(name: string, parameters: Readonly<Record<string, string>>): URL {
    const { tls, user } = this.#address;
    const [{ hostaddr, port }] = this.#nameNodes;
    const url = new URL(`${tls ? 'https' : 'http'}://${urlHost(hostaddr)}:${String(port)}`);
    url.pathname = `/webhdfs/v1${this.#pathOf(name)}`;
    url.search = new URLSearchParams({ ...parameters, 'user.name': user }).toString();
    return url;
  }

  async #ask(
    method: string,
    name: string,
    parameters: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<Answer> {
    return ask(this.#url(name, parameters), method, signal);
  }

  /** The address of the DataNode for a transfer. */
  async #redirect(
    method: string,
    name: string,
    parameters: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<URL> {
    const { status, headers } = await this.#ask(method, name, parameters, signal);
    if (headers.location === undefined) throw new WebHdfsError(status, '', 'the NameNode named no DataNode');
    return new URL(headers.location);
  }

  /** A standby NameNode does not redirect, so after a fault that may pass the work is repeated with the other one. */
  async #try<T>(what: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const reasons: string[] = [];
    for (;;) {
      const asked = this.#nameNodes;
      try {
        return await work();
      } catch (error) {
        const mistake = tlsMistake(error);
        const passes = mistake === undefined && mayPass(error);
        const [first, ...others] = asked;
        const [next] = others;
        reasons.push(
          `${next === undefined ? '' : `${colonAddress(first)}: `}${mistake ?? reasonOf(error, asked.length)}`,
        );
        // Other calls may have changed the order already.
        if (passes && next !== undefined && this.#nameNodes === asked) this.#nameNodes = [next, first];
        if (passes && reasons.length < asked.length && !signal.aborted) continue;
        const text = `${this.description}: cannot ${what}: ${reasons.join('; ')}`;
        throw new KlusterError(passes ? 'vault_unreachable' : 'vault_refused', text, { cause: error });
      }
    }
  }
}

function reasonOf(error: unknown, nameNodes: number): string {
  if (error instanceof WebHdfsError && error.status === 401)
    return 'it asks for authentication, and Kerberos is not supported';
  const isStandby = error instanceof WebHdfsError && error.exception === 'StandbyException';
  return isStandby && nameNodes === 1
    ? `${errorText(error)}; name both NameNodes, with standby_hostaddr`
    : errorText(error);
}

const parentOf = (name: string): string => name.split('/').slice(0, -1).join('/');

type Answer = Awaited<ReturnType<typeof exchange>>;

/** @throws WebHdfsError for every response that is neither a success nor a redirect */
async function ask(url: URL, method: string, signal: AbortSignal, content?: Uint8Array): Promise<Answer> {
  const answer = await exchange(url, method, signal, content);
  if (answer.status < 400) return answer;
  const text = answer.body.toString('utf8');
  const said = parseException(text);
  throw new WebHdfsError(answer.status, said?.exception ?? '', said?.message ?? text.slice(0, 200));
}

function parseException(text: string): { readonly exception: string; readonly message: string } | null {
  try {
    return Value.Parse(RemoteException, JSON.parse(text)).RemoteException;
  } catch {
    // Not an error of HDFS, but e.g. the page of a proxy. The caller quotes its text.
    return null;
  }
}

const isMissing = (error: unknown): boolean =>
  error instanceof WebHdfsError && error.exception === 'FileNotFoundException';

/** The NameNode reports an offset after the end as an IOException with this text. */
const isBeyondEnd = (error: unknown): boolean =>
  error instanceof WebHdfsError && /offset=\d+ out of the range/i.test(error.message);

function mayPass(error: unknown): boolean {
  if (!(error instanceof WebHdfsError)) return true;
  // A DataNode wraps the answer of a NameNode in its own exception.
  if (error.message.includes('StandbyException')) return true;
  return error.status >= 500 || error.status === 429 || passingExceptions.has(error.exception);
}
