import { markOf } from './machine-keys.ts';
import { derivedKey } from './seal.ts';
import { tablePass, type TablePass } from './table-pass.ts';

/**
 * TLS between agents and their clients. Both sides have a key in common, and TLS proves it (pre-shared keys, RFC 8446,
 * section 2.2). So agents need no certificate, no authority and no right clock, and are verified from the first
 * connection. Each connection is encrypted with new keys: whoever learns the common key later cannot decrypt it.
 */
export const agentTls = {
  minVersion: 'TLSv1.3',
  ciphers: 'TLS_AES_128_GCM_SHA256',
  // The second one is for systems that allow only curves of NIST.
  ecdhCurve: 'X25519:P-256',
} as const;

/** How a client names the key that it uses, and the key. */
export interface TlsKey {
  readonly identity: string;
  readonly psk: Uint8Array;
}

const managers = 'manager';
const passes = 'table-pass';

/** The identity names the key, because a machine can have two while they are replaced. */
const tlsKey = (user: string, shared: string): TlsKey => ({
  identity: [user, markOf(shared)].join(' ').trimEnd(),
  psk: derivedKey(shared, 'tls'),
});

/** @param machineKey which the machine shares with the managers */
export const managerTlsKey = (machineKey: string): TlsKey => tlsKey(managers, machineKey);

export const passTlsKey = ({ key, until, instanceId }: TablePass): TlsKey =>
  tlsKey([passes, String(until), instanceId].join(' '), key);

/**
 * The key that a client with this identity must have; null if there is none. Requests are checked besides.
 * @param machineKeys that the machine accepts
 */
export function tlsKeyOf(machineKeys: readonly string[], identity: string): Uint8Array | null {
  const [user, until = '', instanceId = ''] = identity.split(' ');
  const keys = machineKeys.map((key) =>
    user === passes ? passTlsKey(tablePass(key, instanceId, Number(until))) : managerTlsKey(key),
  );
  return keys.find((key) => key.identity === identity)?.psk ?? null;
}
