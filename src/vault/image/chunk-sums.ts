import { createCipheriv, createHash, createHmac } from 'node:crypto';
import { derivedKey } from '../../core/seal.ts';

/** Checked by every restore. */
export const hashOf = (chunk: Buffer): string => createHash('sha256').update(chunk).digest('base64url');

/** The same for all chunks, so that equal ones get equal tags. Safe, because no tag leaves the function. */
const nonce = Buffer.alloc(12);
const fingerprintBytes = 16;

/**
 * Returns a function that recognises unchanged chunks, in less than half the time of `hashOf`. A fingerprint is the HMAC of
 * the chunk's GMAC (NIST SP 800-38D). Two different chunks have the same one with a probability below 2⁻¹¹³, also if
 * somebody who lacks the secret has chosen them.
 * @param secret with another secret, all fingerprints differ. Then the caller has to compare the hashes.
 */
export function fingerprintsWith(secret: string): (chunk: Buffer) => string {
  const [tagKey, hidingKey] = [derivedKey(secret, 'chunk-tag'), derivedKey(secret, 'chunk-fingerprint')];
  return (chunk) => {
    const gmac = createCipheriv('aes-256-gcm', tagKey, nonce).setAAD(chunk);
    gmac.final();
    const hidden = createHmac('sha256', hidingKey).update(gmac.getAuthTag()).digest();
    return hidden.toString('base64url', 0, fingerprintBytes);
  };
}
