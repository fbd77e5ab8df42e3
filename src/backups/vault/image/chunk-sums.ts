import { createCipheriv, createHash, randomBytes } from 'node:crypto';
import { chunkBytes } from './format.ts';

/** The same for all chunks, so that equal ones get equal checksums. Safe, because nothing is encrypted with the key. */
const nonce = Buffer.alloc(12);

/** In base64url. */
export const newChecksumKey = (): string => randomBytes(32).toString('base64url');

/**
 * Recognises an unchanged chunk, and is checked by every restore. It is the chunk's GMAC (NIST SP 800-38D), which needs a
 * third of the time of SHA-256. Two different chunks have the same one with a probability below 2⁻¹¹³, unless somebody
 * has chosen them who knows the key.
 * @param key of the part of the index. Parts of earlier versions have none, and use SHA-256.
 */
export function checksumOf(chunk: Buffer, key: string | undefined): string {
  if (key === undefined) return createHash('sha256').update(chunk).digest('base64url');
  const gmac = createCipheriv('aes-256-gcm', Buffer.from(key, 'base64url'), nonce).setAAD(chunk);
  gmac.final();
  return gmac.getAuthTag().toString('base64url');
}

const zeros = Buffer.alloc(chunkBytes);

/** Such a chunk needs no checksum, and is not stored. */
export const isZero = (chunk: Buffer): boolean => chunk.equals(zeros.subarray(0, chunk.length));
