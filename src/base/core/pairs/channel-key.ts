import { createHmac, randomBytes } from 'node:crypto';
import { derivedKey } from '../trust/seal.ts';
import type { ChannelKey } from './peer.ts';

// The keys of TLS with which peers connect to the managers. They are derived from their names, so a manager needs no catalog
// for a handshake, and they outlast new certificates and passwords. A key proves who the managers are. It opens no call.

const prefix = 'pair ';

const derived = (catalogKey: string, identity: string): Buffer =>
  createHmac('sha256', derivedKey(catalogKey, 'pair-channel')).update(identity).digest();

export function newChannelKey(catalogKey: string): ChannelKey {
  const identity = prefix + randomBytes(12).toString('base64url');
  return { identity, key: derived(catalogKey, identity).toString('base64url') };
}

/** Null for other names, such as the ticket with which a browser continues a session. */
export const channelKeyOf = (catalogKey: string, identity: string): Uint8Array | null =>
  identity.startsWith(prefix) ? derived(catalogKey, identity) : null;
