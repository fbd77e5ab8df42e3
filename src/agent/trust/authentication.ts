import { TLSSocket } from 'node:tls';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { EpochGuard } from '../epoch-guard.ts';
import { metricsPath } from '../monitoring/routes.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { Json } from '../../base/core/json.ts';
import type { MachineKeys } from '../../base/core/trust/machine-keys.ts';
import {
  clockHeaders,
  isWithoutTls,
  orderHeader,
  verifyRequest,
  type SignatureKey,
  type Verification,
} from '../../base/core/trust/request-signature.ts';
import { passHeader, tablePass } from '../../base/core/trust/table-pass.ts';
import type { AcceptedKeys } from './accepted-keys.ts';

/** Nonces of accepted requests. Each is kept until the signature of its request has expired. */
export class NonceMemory {
  readonly #expiries = new Map<string, number>();

  /** Records a nonce; false if it was used before. */
  use(nonce: string, expiresAt: number, now: number): boolean {
    this.#forgetExpired(now);
    if (this.#expiries.has(nonce)) return false;
    this.#expiries.set(nonce, expiresAt);
    return true;
  }

  get size(): number {
    return this.#expiries.size;
  }

  /**
   * A Map keeps the order of insertion, so the oldest nonces come first. The clocks of managers differ only
   * slightly.
   */
  #forgetExpired(now: number): void {
    for (const [nonce, expiresAt] of this.#expiries) {
      if (expiresAt >= now) return;
      this.#expiries.delete(nonce);
    }
  }
}

export interface AuthenticationOptions {
  readonly keys: AcceptedKeys;
  /**
   * The secret with which managers of earlier versions sign. Their requests are accepted until the first request with
   * the key of managers, so that nodes stay supervised during an update.
   */
  readonly formerSecret: string | undefined;
  /** Called at the first request with the key of managers. */
  readonly onManager: () => void;
  readonly epochs: EpochGuard;
  /** `address:port` of this agent, known after the start of its server. */
  target(): string;
}

/** Paths without a signature. Access to the metrics is checked separately. */
const openPaths = new Set(['/v1/health', metricsPath]);

/** Requests of other agents, with a permission from a manager: see `TablePass`. */
const tableFilePath = /^\/v1\/instances\/([^/?]+)\/table-file\?/;

function unauthorized(request: FastifyRequest, reason: string): KlusterError {
  return new KlusterError('unauthorized', `${request.method} ${request.url} was refused: ${reason}`);
}

interface Signer {
  readonly key: SignatureKey;
  /** Shared with the sender. */
  readonly secret: string;
  readonly isManager: boolean;
  /** The keys that a manager of this version has used. */
  readonly keys?: MachineKeys;
}

/** Who may have signed this request. */
function signersOf(
  request: FastifyRequest,
  accepted: AcceptedKeys['all'],
  formerSecret: string | undefined,
): readonly Signer[] {
  const until = request.headers[passHeader];
  if (until === undefined) {
    if (formerSecret !== undefined && request.headers[orderHeader] === undefined)
      return [{ key: formerSecret, secret: formerSecret, isManager: true }];
    return accepted.map(({ keys, managers }) => ({ key: managers, secret: keys.own, isManager: true, keys }));
  }
  const [, instance] = request.method === 'GET' ? (tableFilePath.exec(request.url) ?? []) : [];
  if (instance === undefined) throw unauthorized(request, 'only a manager may send it');
  if (!(Number(until) > Date.now())) throw unauthorized(request, 'the permission has expired');
  return accepted.map(({ keys }) => {
    const { key } = tablePass(keys.own, decodeURIComponent(instance), Number(until));
    return { key, secret: key, isManager: false };
  });
}

type Verified = Extract<Verification, { readonly ok: true }> & { readonly signer: Signer };

/** @throws KlusterError unauthorized */
function verify(
  request: FastifyRequest,
  reply: FastifyReply,
  given: { readonly signers: readonly Signer[]; readonly target: string; readonly body: Buffer },
): Verified {
  const { signers, target, body } = given;
  const { method, url: path, headers } = request;
  const now = Date.now();
  let reason = '';
  for (const signer of signers) {
    const verified = verifyRequest(signer.key, { method, path, target, body }, headers, now);
    if (verified.ok) return { ...verified, signer };
    reason ||= verified.reason;
    if (verified.lateNonce === undefined) continue;
    reply.headers(clockHeaders(signer.secret, verified.lateNonce, now));
    throw unauthorized(request, verified.reason);
  }
  throw unauthorized(request, reason);
}

/**
 * Requires a signature for every request except health and metrics: made by a manager, never used before, and
 * with the current epoch. Bodies are parsed only after their signature was checked.
 */
export function requireSignatures(server: FastifyInstance, options: AuthenticationOptions): void {
  const { keys } = options;
  const nonces = new NonceMemory();
  const users = new WeakMap<FastifyRequest, MachineKeys>();
  let { formerSecret } = options;
  let isFirst = true;
  server.removeAllContentTypeParsers();
  server.addContentTypeParser('application/json', { parseAs: 'buffer' }, (_request, body, done) => {
    done(null, body);
  });

  server.addHook('preValidation', async (request, reply) => {
    if (openPaths.has(request.url)) return;
    if (isWithoutTls(request.headers) && !(request.raw.socket instanceof TLSSocket))
      throw unauthorized(request, 'it came in clear text, although both sides know TLS');
    const body = Buffer.isBuffer(request.body) ? request.body : Buffer.alloc(0);
    const signers = signersOf(request, keys.all, formerSecret);
    const { signer, nonce, expiresAt, epoch } = verify(request, reply, {
      signers,
      target: options.target(),
      body,
    });
    if (!nonces.use(nonce, expiresAt, Date.now())) throw unauthorized(request, 'it was sent before');
    if (signer.isManager) await options.epochs.admit(epoch);
    if (signer.keys !== undefined) {
      users.set(request, signer.keys);
      await keys.settle(signer.keys);
      formerSecret = undefined;
      if (isFirst) options.onManager();
      isFirst = false;
    }
    request.body = body.length === 0 ? undefined : keys.readable(parseJson(body));
  });

  server.addHook('preSerialization', (request, _reply, payload) => {
    const used = users.get(request);
    return Promise.resolve(used === undefined ? payload : keys.answer(payload as Json, used));
  });
}

function parseJson(body: Buffer): Json {
  try {
    return JSON.parse(body.toString('utf8')) as Json;
  } catch (error) {
    throw new KlusterError('bad_request', `The body is not JSON: ${errorText(error)}`, { cause: error });
  }
}
