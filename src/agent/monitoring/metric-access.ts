import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import type { Logger } from 'pino';
import { bearerToken, tokenAmong, tokenDigest } from '../../base/core/trust/bearer-tokens.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import { hostName, isLoopback } from '../../base/core/url-host.ts';
import { localReaders, unsealReaders, type MetricReaders } from '../../base/core/trust/metric-readers.ts';
import { readPlainFile } from '../../base/system/plain-file.ts';
import { replaceFile } from '../../base/system/replace-file.ts';

interface MetricAccessOptions {
  /** File that keeps the manager's answer for the next start. */
  readonly file: string;
  /** Shared with the managers. */
  readonly secret: string;
  readonly logger: Logger;
}

/** Whether both ends of the connection are on this machine. */
function isLocal({ socket: { remoteAddress, localAddress } }: IncomingMessage): boolean {
  return remoteAddress !== undefined && (remoteAddress === localAddress || isLoopback(remoteAddress));
}

/** Decides who may read the metrics of this agent and its engines. The rules are those of the API. */
export class MetricAccess {
  readonly #options: MetricAccessOptions;
  #readers: MetricReaders = localReaders;
  #isSaved = false;

  private constructor(options: MetricAccessOptions) {
    this.#options = options;
  }

  static async open(options: MetricAccessOptions): Promise<MetricAccess> {
    const access = new MetricAccess(options);
    const sealed = await readPlainFile(options.file);
    if (sealed === null) return access;
    try {
      access.#readers = unsealReaders(options.secret, sealed);
    } catch (error) {
      // A manager sends the list again within a minute.
      options.logger.warn({ reason: errorText(error) }, 'the list of metric readers cannot be read');
    }
    return access;
  }

  /** Stores the manager's answer. Throws if it does not come from this installation. */
  async learn(sealed: string): Promise<void> {
    const readers = unsealReaders(this.#options.secret, sealed);
    if (this.#isSaved && JSON.stringify(readers) === JSON.stringify(this.#readers)) return;
    this.#readers = readers;
    await replaceFile(this.#options.file, sealed);
    this.#isSaved = true;
  }

  /** @throws KlusterError unauthorized, forbidden_origin */
  check(request: IncomingMessage): void {
    const { everybody, local, tokens } = this.#readers;
    if (everybody) return;
    const presented = bearerToken(request.headers.authorization ?? '');
    if (presented !== undefined) {
      const known = tokens.map((sha256) => ({ digest: Buffer.from(sha256, 'hex') }));
      if (tokenAmong(known, tokenDigest(presented)) !== undefined) return;
      throw new KlusterError('unauthorized', 'The bearer token is not known on this machine (yet)');
    }
    if (!local || !isLocal(request)) {
      const reason = local
        ? 'only programs on this machine can read metrics without one'
        : 'metrics need one';
      throw new KlusterError('unauthorized', `The request has no bearer token: ${reason}`);
    }
    // Protects against DNS rebinding: a web page may use a host name that leads to this machine.
    const name = hostName(request.headers.host ?? 'localhost');
    if (isIP(name) === 0 && name !== 'localhost') {
      throw new KlusterError('forbidden_origin', `${JSON.stringify(name)} is not a name of this server`);
    }
  }
}
