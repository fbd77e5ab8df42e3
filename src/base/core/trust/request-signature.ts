import { createHash, randomBytes, sign, timingSafeEqual, verify, type KeyObject } from 'node:crypto';
import { epochHeader } from '../agent-protocol.ts';
import { requestSignature } from './seal.ts';

/**
 * Signature of requests between managers and agents, over the whole request. It includes the address of the
 * agent, so that a recorded request cannot be sent to another agent, and time and nonce, so that it cannot be
 * repeated at the same one.
 *
 * Managers sign with an Ed25519 key, which agents can verify but do not have. Agents sign with a secret that
 * they share with the receiver (HMAC).
 */
export type SignatureKey = KeyObject | string;

export const timestampHeader = 'x-kluster-timestamp';
export const nonceHeader = 'x-kluster-nonce';
const secretHeader = 'x-kluster-signature';
export const orderHeader = 'x-kluster-order';

const headerOf = (key: SignatureKey): string => (typeof key === 'string' ? secretHeader : orderHeader);

/**
 * Sent when a request is refused only because of its time: the agent's clock, with a proof for this request.
 * The caller then uses the agent's clock, so a wrong clock on one machine does not stop the manager.
 */
export const clockHeader = 'x-kluster-clock';
const clockProofHeader = 'x-kluster-clock-proof';

/**
 * Beginning of the nonce of a request that is sent in clear text, although its sender would use TLS. Agents that know
 * TLS refuse such a request. So nobody between both sides can make them do without TLS (as in RFC 7507).
 */
const clearMark = 'no-tls--';

/**
 * In ms; maximum difference between the clocks of two machines. Nonces are remembered for twice this time.
 */
export const replayWindowMs = 60_000;

export interface SignedRequest {
  readonly method: string;
  /** Path with query. */
  readonly path: string;
  /** `address:port` of the agent. */
  readonly target: string;
  /** The body as sent; empty if there is none. */
  readonly body: string | Uint8Array;
}

type AnyHeaders = Readonly<Record<string, unknown>>;

function headerText(headers: AnyHeaders, name: string): string {
  const value = headers[name];
  return typeof value === 'string' ? value : '';
}

interface SignedFields {
  readonly timestamp: string;
  readonly nonce: string;
  readonly epoch: string;
}

function messageOf(request: SignedRequest, fields: SignedFields): string {
  const bodyHash = createHash('sha256').update(request.body).digest('hex');
  return [
    'kluster-1',
    request.method,
    request.path,
    request.target,
    fields.timestamp,
    fields.nonce,
    fields.epoch,
    bodyHash,
  ].join('\n');
}

const signatureOf = (key: SignatureKey, message: string): string =>
  typeof key === 'string'
    ? requestSignature(key, message)
    : sign(null, Buffer.from(message), key).toString('base64url');

function isSignature(key: SignatureKey, message: string, given: string): boolean {
  if (typeof key !== 'string')
    return verify(null, Buffer.from(message), key, Buffer.from(given, 'base64url'));
  const [expected, actual] = [Buffer.from(requestSignature(key, message)), Buffer.from(given)];
  return expected.length === actual.length && timingSafeEqual(expected, actual);
}

export interface Signing {
  /** The time of the agent's clock, if known. */
  readonly now?: number;
  /** Whether the request is sent in clear text only because the agent does not know TLS. */
  readonly lacksTls?: boolean;
}

/** Signs a request with each key. The agent accepts it for `replayWindowMs`. */
export function signRequest(
  keys: SignatureKey | readonly SignatureKey[],
  request: SignedRequest,
  epoch: number,
  { now = Date.now(), lacksTls = false }: Signing = {},
): Record<string, string> {
  const fields = {
    timestamp: String(Math.round(now)),
    nonce: (lacksTls ? clearMark : '') + randomBytes(12).toString('base64url'),
    epoch: String(epoch),
  };
  const message = messageOf(request, fields);
  return {
    [epochHeader]: fields.epoch,
    [timestampHeader]: fields.timestamp,
    [nonceHeader]: fields.nonce,
    ...Object.fromEntries([keys].flat().map((key) => [headerOf(key), signatureOf(key, message)])),
  };
}

export type Verification =
  | { readonly ok: true; readonly epoch: number; readonly nonce: string; readonly expiresAt: number }
  | {
      readonly ok: false;
      readonly reason: string;
      /** The nonce, if nothing but the time is wrong: `clockHeaders` tell the caller what it should be. */
      readonly lateNonce?: string;
    };

const refuse = (reason: string): Verification => ({ ok: false, reason });

const clockProof = (secret: string, nonce: string, time: string): string =>
  requestSignature(secret, ['kluster-clock-1', nonce, time].join('\n'));

/** For the refusal of a request with this nonce. `secret`: shared with the caller. */
export function clockHeaders(secret: string, nonce: string, now: number): Readonly<Record<string, string>> {
  const time = String(now);
  return { [clockHeader]: time, [clockProofHeader]: clockProof(secret, nonce, time) };
}

/**
 * The agent's time in ms since 1970, from its answer to the request with this nonce; null if the answer has
 * none.
 */
export function clockOf(secret: string, nonce: string, headers: AnyHeaders): number | null {
  const time = headerText(headers, clockHeader);
  const expected = Buffer.from(clockProof(secret, nonce, time));
  const actual = Buffer.from(headerText(headers, clockProofHeader));
  if (expected.length !== actual.length || !timingSafeEqual(expected, actual)) return null;
  return Number(time);
}

/** Whether the sender would have used TLS if the agent knew it. */
export const isWithoutTls = (headers: AnyHeaders): boolean =>
  headerText(headers, nonceHeader).startsWith(clearMark);

/**
 * Checks everything except whether the nonce was used before. For this, the caller must keep every accepted
 * nonce until `expiresAt` (ms since 1970).
 */
export function verifyRequest(
  key: SignatureKey,
  request: SignedRequest,
  headers: AnyHeaders,
  now: number,
): Verification {
  const timestamp = headerText(headers, timestampHeader);
  const nonce = headerText(headers, nonceHeader);
  const epoch = headerText(headers, epochHeader);
  const given = headerText(headers, headerOf(key));
  if (given === '') return refuse(`the header ${headerOf(key)} is missing`);
  if (!/^\d{1,15}$/.test(timestamp))
    return refuse(`the header ${timestampHeader} is missing or not a number`);
  if (!/^[\w-]{16,64}$/.test(nonce)) return refuse(`the header ${nonceHeader} is missing or malformed`);
  if (!/^[1-9]\d{0,14}$/.test(epoch)) return refuse(`the header ${epochHeader} is missing or malformed`);
  if (!isSignature(key, messageOf(request, { timestamp, nonce, epoch }), given)) {
    return refuse('the signature does not fit: the secrets differ, or the request was altered');
  }
  const skew = Number(timestamp) - now;
  if (Math.abs(skew) > replayWindowMs) {
    return {
      ok: false,
      reason: `it was signed ${String(Math.round(skew / 1000))} s away from this machine's clock; set the clocks`,
      lateNonce: nonce,
    };
  }
  return { ok: true, epoch: Number(epoch), nonce, expiresAt: Number(timestamp) + replayWindowMs };
}
