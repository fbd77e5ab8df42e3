import { createCipheriv, createDecipheriv, randomBytes, scrypt } from 'node:crypto';

/**
 * The encryption key of a cluster's backups as it is stored with them: locked with the operator's passphrase.
 * A new passphrase changes only this lock, not the backups.
 *
 * Bytes: magic 4, version 1, salt 16, nonce 12, tag 16, then the key, encrypted with AES-256-GCM. The key for
 * this encryption is derived from the passphrase with scrypt. Version 2 differs only in the cost.
 */
const magics = { usual: Buffer.from('KLKY\u0001'), slow: Buffer.from('KLKY\u0002') } as const;
type Version = keyof typeof magics;
const magicBytes = magics.usual.length;
const saltBytes = 16;
const nonceBytes = 12;
const tagBytes = 16;
const keyBytes = 32;
const nonceAt = magicBytes + saltBytes;
const tagAt = nonceAt + nonceBytes;
const contentAt = tagAt + tagBytes;

/** Cost of scrypt per attempt: 32 MiB and about 0.1 s; 64 MiB and twelve times as long. */
const costs = {
  usual: { N: 32_768, r: 8, p: 1, maxmem: 64 * 1024 * 1024 },
  slow: { N: 65_536, r: 8, p: 6, maxmem: 128 * 1024 * 1024 },
} as const;

/** In characters. */
export const safeLength = 16;

/** Whether the passphrase is so short that it may be guessed. Each guess is then made slower. */
export const isGuessable = (text: string): boolean => Array.from(text).length < safeLength;

function keyOfText(text: string, salt: Uint8Array, version: Version): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(text.normalize('NFC'), salt, keyBytes, costs[version], (error, key) => {
      if (error === null) resolve(key);
      else reject(error);
    });
  });
}

export async function lockKey(key: Uint8Array, text: string): Promise<Buffer> {
  const version = isGuessable(text) ? 'slow' : 'usual';
  const magic = magics[version];
  const salt = randomBytes(saltBytes);
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv('aes-256-gcm', await keyOfText(text, salt, version), nonce).setAAD(magic);
  const encrypted = Buffer.concat([cipher.update(key), cipher.final()]);
  return Buffer.concat([magic, salt, nonce, cipher.getAuthTag(), encrypted]);
}

/** Null if the passphrase is wrong or the lock is damaged. */
export async function unlockKey(lock: Buffer, text: string): Promise<Buffer | null> {
  const magic = lock.subarray(0, magicBytes);
  const version = magic.equals(magics.slow) ? 'slow' : 'usual';
  if (lock.length !== contentAt + keyBytes || !magic.equals(magics[version])) return null;
  const key = await keyOfText(text, lock.subarray(magicBytes, nonceAt), version);
  const decipher = createDecipheriv('aes-256-gcm', key, lock.subarray(nonceAt, tagAt));
  decipher.setAAD(magic).setAuthTag(lock.subarray(tagAt, contentAt));
  const content = decipher.update(lock.subarray(contentAt));
  try {
    return Buffer.concat([content, decipher.final()]);
  } catch {
    return null;
  }
}
