import { bearerToken, tokenAmong, tokenDigest } from '../../base/core/trust/bearer-tokens.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { isLoopback } from '../../base/core/url-host.ts';
import type { Role } from '../../base/core/api/roles.ts';

/** A token of one person or program. Exactly one of `token` and `sha256` (hexadecimal) is set. */
export interface TokenConfig {
  /** Recorded as the user of jobs without a user name. */
  readonly name: string;
  readonly token?: string;
  readonly sha256?: string;
}

export interface AccessConfig {
  /** Address on which the server listens. */
  readonly bind: string;
  /** Must be written explicitly: `none` gives everybody who can reach the server full access. */
  readonly auth?: 'none';
  readonly tokens?: readonly TokenConfig[];
  /** Users of this machine who need no token. Without any tokens, root and the owner need none either. */
  readonly localUsers?: readonly string[];
  /** The system user that owns the installation. */
  readonly ownerUid?: number;
  /** DNS names that browsers may use for this server, in addition to localhost and IP addresses. */
  readonly names?: readonly string[];
}

const minimumTokenLength = 16;

function tokenFault(token: TokenConfig, index: number): string | undefined {
  const field = `tokens[${String(index)}]`;
  if (token.name === '') return `${field}.name is empty: every token names its user`;
  if ((token.token === undefined) === (token.sha256 === undefined)) {
    return `${field} needs either token or sha256, and not both`;
  }
  if (token.token !== undefined && token.token.length < minimumTokenLength) {
    return `${field}.token is shorter than ${String(minimumTokenLength)} characters and can be guessed`;
  }
  if (token.sha256 !== undefined && !/^[0-9a-fA-F]{64}$/.test(token.sha256)) {
    return `${field}.sha256 must be the 64 hexadecimal digits of a SHA-256`;
  }
  return undefined;
}

/** Why a server must not start with this configuration; undefined if it may. */
export function startRefusal(config: AccessConfig): string | undefined {
  const tokens = config.tokens ?? [];
  for (const [index, token] of tokens.entries()) {
    const fault = tokenFault(token, index);
    if (fault !== undefined) return fault;
  }
  if (config.auth === 'none' && tokens.length > 0) {
    return 'auth is "none" but tokens are given: remove one of the two';
  }
  if (config.auth === 'none' && (config.localUsers ?? []).length > 0) {
    return 'auth is "none" but localUsers are given: remove one of the two';
  }
  if (tokens.length === 0 && config.auth !== 'none' && !isLoopback(config.bind)) {
    return (
      `other machines could use the API on ${config.bind} without a token: ` +
      'configure tokens, set bind to a loopback address, or set auth to "none" if everybody may control the clusters'
    );
  }
  return undefined;
}

/** Throws `configuration` if the server must not start with this configuration. */
export function checkAccess(config: AccessConfig): void {
  const refusal = startRefusal(config);
  if (refusal !== undefined) throw new KlusterError('configuration', `Will not start: ${refusal}`);
}

/** The sender of a request, with role. */
export interface Caller {
  readonly name: string;
  readonly role: Role;
  /** SHA-256 of the token. Only set for tokens that can be revoked while the caller has a session. */
  readonly revocable?: string;
  /** Ids of the clusters that the token may use; absent: all, and the rest of the installation. */
  readonly clusters?: readonly number[];
  /** Address of the client, if another manager has forwarded the request. */
  readonly from?: string;
}

export const digestOf = ({ token, sha256 }: TokenConfig): Buffer =>
  token === undefined ? Buffer.from(sha256 ?? '', 'hex') : tokenDigest(token);

type FindToken = (sha256: string) => Promise<Caller | undefined>;

/**
 * Finds the owner of the token in an Authorization header. Tokens in the configuration have the role admin;
 * `find` is used for all others. It throws `unauthorized` for unknown tokens.
 */
export function tokenReader(
  tokens: readonly TokenConfig[],
  find: FindToken,
): (authorization: string) => Promise<Caller> {
  const known = tokens.map((token) => ({ name: token.name, digest: digestOf(token) }));
  return async (authorization) => {
    const presented = bearerToken(authorization);
    if (presented === undefined)
      throw new KlusterError('unauthorized', 'The Authorization header has no bearer token');
    const digest = tokenDigest(presented);
    const match = tokenAmong(known, digest);
    if (match !== undefined) return { name: match.name, role: 'admin' };
    const caller = await find(digest.toString('hex'));
    if (caller !== undefined) return caller;
    throw new KlusterError('unauthorized', 'The bearer token is not known, or has expired');
  };
}
