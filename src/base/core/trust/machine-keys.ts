import { createHmac, createPrivateKey, createPublicKey, randomBytes, type KeyObject } from 'node:crypto';
import Type from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../errors/kluster-error.ts';
import { derivedKey, localAccountPassword } from './seal.ts';

export const MachineKeys = Type.Object({
  hostaddr: Type.String(),
  /**
   * Only this machine and the managers have it. It decrypts what managers send to the agent, and proves what the
   * agent says.
   */
  own: Type.String(),
  /** Public key that verifies the requests of managers: Ed25519, SPKI in base64url. */
  managers: Type.String(),
  /**
   * Password of the agents' account in MySQL. It is the same on all machines, because a copied node has the accounts
   * of its source. The account exists for local sockets only.
   */
  localPassword: Type.String(),
  /** URLs of managers. */
  urls: Type.Array(Type.String()),
});

/** What the agent of one machine knows of the secrets of its installation: nothing that opens another machine. */
export type MachineKeys = Readonly<Type.Static<typeof MachineKeys>>;

const beginning = 'kluster-machine-';

/** The beginning of every PKCS #8 file with an Ed25519 key (RFC 8410, section 7). The 32 bytes of the key follow. */
const pkcs8 = Buffer.from('302e020100300506032b657004220420', 'hex');

/** The content of the file with the secrets of an installation: one line for each. */
export interface InstallationSecrets {
  readonly first: string;
  /** The keys of machines follow from it. */
  readonly present: string;
}

export function installationSecrets(text: string): InstallationSecrets {
  const [first = '', present = first] = text.trim().split('\n');
  return { first, present };
}

const renewed = /^renewed-[\w-]{8}\./;

/**
 * The name of a secret that has replaced another one, and of all keys that follow from it: '' for the first secret of an
 * installation. It is no secret.
 */
export const markOf = (secret: string): string => renewed.exec(secret)?.[0] ?? '';

/** A secret that replaces the present one. */
export const newMachineSecret = (): string =>
  `renewed-${randomBytes(6).toString('base64url')}.${randomBytes(32).toString('base64url')}`;

/** The key with which managers sign their requests to agents. All managers derive the same one. */
export function orderKey(secret: string): KeyObject {
  const key = Buffer.concat([pkcs8, derivedKey(secret, 'orders')]);
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
}

/** The key that one machine shares with the managers. They derive it, so nobody has to store it. */
export function machineKey(secret: string, hostaddr: string): string {
  const key = createHmac('sha256', derivedKey(secret, 'machine')).update(hostaddr).digest('base64url');
  return markOf(secret) + key;
}

/**
 * @param secret from which the keys of all machines follow; only managers have it
 * @param first the first secret of the installation. The password of the agents' account never changes
 */
export function machineKeys(
  secret: string,
  hostaddr: string,
  urls: readonly string[] = [],
  first = secret,
): MachineKeys {
  const managers = createPublicKey(orderKey(secret)).export({ type: 'spki', format: 'der' });
  return {
    hostaddr,
    own: machineKey(secret, hostaddr),
    managers: managers.toString('base64url'),
    localPassword: localAccountPassword(first),
    urls: [...urls],
  };
}

export const machineKeysText = (keys: MachineKeys): string =>
  beginning + Buffer.from(JSON.stringify(keys)).toString('base64url');

export const isMachineKeys = (text: string): boolean => text.startsWith(beginning);

/** @throws KlusterError invitation_refused */
export function parseMachineKeys(text: string): MachineKeys {
  try {
    const json = Buffer.from(text.slice(beginning.length), 'base64url').toString('utf8');
    return Value.Parse(MachineKeys, JSON.parse(json));
  } catch (error) {
    throw new KlusterError(
      'invitation_refused',
      `These are no keys of a machine, or not all of them: they are one line that begins with ${beginning}`,
      { cause: error },
    );
  }
}
