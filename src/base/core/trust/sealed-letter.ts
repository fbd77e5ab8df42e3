import { createPrivateKey, createPublicKey, diffieHellman, generateKeyPairSync } from 'node:crypto';
import { seal, unseal, type SealPurpose } from './seal.ts';

/**
 * Texts that only the owner of a private key can read (elliptic curve P-256). The key for the encryption is agreed with a
 * new key for each text, so the sender needs nothing but the public key.
 */

/** @param publicKey of the receiver, in PEM format */
export function sealFor(publicKey: string, purpose: SealPurpose, text: string): string {
  const own = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const shared = diffieHellman({ privateKey: own.privateKey, publicKey: createPublicKey(publicKey) });
  const sender = own.publicKey.export({ type: 'spki', format: 'der' }).toString('base64url');
  return `${sender}.${seal(agreed(shared, sender), purpose, text)}`;
}

/**
 * Throws if the text is for another key, or was changed.
 * @param privateKey in PEM format
 */
export function openLetter(privateKey: string, purpose: SealPurpose, letter: string): string {
  const [sender = '', sealed = ''] = letter.split('.');
  const publicKey = createPublicKey({ key: Buffer.from(sender, 'base64url'), type: 'spki', format: 'der' });
  const shared = diffieHellman({ privateKey: createPrivateKey(privateKey), publicKey });
  return unseal(agreed(shared, sender), purpose, sealed);
}

const agreed = (shared: Buffer, sender: string): string => `${shared.toString('base64url')}.${sender}`;
