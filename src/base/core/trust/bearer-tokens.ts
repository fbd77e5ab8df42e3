import { createHash, timingSafeEqual } from 'node:crypto';

export function tokenDigest(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}

/** The token in an Authorization header. */
export const bearerToken = (authorization: string): string | undefined =>
  /^Bearer +([^\s]+) *$/i.exec(authorization)?.[1];

/**
 * Finds a token. All digests have the same length and all are compared, so the duration reveals nothing about
 * the tokens.
 */
export function tokenAmong<Known extends { readonly digest: Uint8Array }>(
  known: readonly Known[],
  digest: Uint8Array,
): Known | undefined {
  let match: Known | undefined;
  for (const candidate of known) {
    if (timingSafeEqual(candidate.digest, digest)) match = candidate;
  }
  return match;
}
