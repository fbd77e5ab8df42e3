import { createCipheriv, createDecipheriv, createHmac, hkdfSync, randomBytes, randomInt } from 'node:crypto';

/**
 * Encryption with the installation's secret. `seal` uses authenticated encryption (AES-256-GCM) with a
 * separate key for each purpose, so a text cannot be decrypted for another purpose.
 */
export type SealPurpose =
  | 'alarm-address'
  | 'authority-key'
  | 'browser-session'
  | 'catalog-credentials'
  | 'job-parameters'
  | 'join-answer'
  | 'machine-keys'
  | 'machine-secret'
  | 'managers-authority'
  | 'metadata-accounts'
  | 'pair-keys'
  | ExchangedPurpose;

/** Of everything that managers and agents send to each other. It is encrypted again after a change of their secret. */
export const exchangedPurposes = [
  'agent-accounts',
  'backup-key',
  'definitions',
  'figure-readers',
  'import-source',
  'machine-certificate',
  'operation-passwords',
  'table-pass',
  'vault-address',
] as const;
export type ExchangedPurpose = (typeof exchangedPurposes)[number];

const ivBytes = 12;
const tagBytes = 16;
const keyBytes = 32;

export function derivedKey(
  secret: string,
  purpose:
    | SealPurpose
    | 'request-signature'
    | 'derived-password'
    | 'local-account'
    | 'installation-name'
    | 'audit'
    | 'machine'
    | 'orders'
    | 'pair-channel'
    | 'server-authority'
    | 'tls',
): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, 'kluster', purpose, keyBytes));
}

export function seal(secret: string, purpose: SealPurpose, plaintext: string): string {
  const iv = randomBytes(ivBytes);
  const cipher = createCipheriv('aes-256-gcm', derivedKey(secret, purpose), iv);
  const body = Buffer.concat([cipher.update(plaintext, 'utf8'), cipher.final()]);
  return Buffer.concat([iv, cipher.getAuthTag(), body]).toString('base64url');
}

/** Throws if the secret or purpose is wrong, or if the text was changed. */
export function unseal(secret: string, purpose: SealPurpose, sealed: string): string {
  const bytes = Buffer.from(sealed, 'base64url');
  const iv = bytes.subarray(0, ivBytes);
  const decipher = createDecipheriv('aes-256-gcm', derivedKey(secret, purpose), iv);
  decipher.setAuthTag(bytes.subarray(ivBytes, ivBytes + tagBytes));
  return decipher.update(bytes.subarray(ivBytes + tagBytes), undefined, 'utf8') + decipher.final('utf8');
}

/** Identifies the installation in a shared backup storage, without revealing the secret. */
export function installationName(secret: string): string {
  return `installation_${derivedKey(secret, 'installation-name').toString('hex').slice(0, 16)}`;
}

/** HMAC of an entry of the audit log, base64url. */
export function auditCode(secret: string, text: string): string {
  return createHmac('sha256', derivedKey(secret, 'audit')).update(text).digest('base64url');
}

/** HMAC of a request between manager and agent, base64url. */
export function requestSignature(secret: string, message: string): string {
  return createHmac('sha256', derivedKey(secret, 'request-signature')).update(message).digest('base64url');
}

/**
 * Password of the agent's own account on each storage node. It is derived from the secret, because a clone
 * replaces the accounts of a node by those of the donor, and the agent must still be able to log in. The
 * account only accepts the local socket.
 */
export function localAccountPassword(secret: string): string {
  return derivedKey(secret, 'local-account').toString('base64url');
}

const passwordAlphabet = 'ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnpqrstuvwxyz23456789';

/**
 * A random password of letters and digits, without characters that look alike. 16 characters have 92 bits.
 */
export function generatePassword(length = 16): string {
  return Array.from({ length }, () => passwordAlphabet.charAt(randomInt(passwordAlphabet.length))).join('');
}

const derivedPasswordLength = 24;

/** A password that need not be stored, because it is always the same for a secret and a name. */
export function derivedPassword(secret: string, name: string): string {
  const digest = createHmac('sha256', derivedKey(secret, 'derived-password'))
    .update(name)
    .digest('base64url');
  return digest.replaceAll(/[-_]/g, 'x').slice(0, derivedPasswordLength);
}
