import {
  createECDH,
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';
import { bits, integer, objectId, octets, sequence, set, tagged, text, time, yes } from './der.ts';
import { derivedKey } from './seal.ts';

/**
 * Certificates of database servers (X.509, RFC 5280). The authority of an installation signs one for each machine.
 * All clients of database servers know elliptic curves of this kind; some do not know Ed25519.
 */
export interface ServerAuthority {
  readonly key: KeyObject;
  /** PEM. */
  readonly certificate: string;
  /** PEM. Clients verify servers with these certificates: also with the former one while the authority is replaced. */
  readonly trusted: string;
  /** PEM. Servers send it with their own certificate, for clients that know only the former authority. May be empty. */
  readonly link: string;
}

/** What a machine says about its certificate. */
export interface MachineIdentity {
  /** PEM. The private key never leaves the machine. */
  readonly publicKey: string;
  /** PEM; null if it has none yet. */
  readonly certificate: string | null;
  /** PEM. Its servers verify others with these certificates. Agents of earlier versions do not say it. */
  readonly trusted?: string | null;
}

/** What a machine gets from a manager. Both are PEM. */
export interface SignedCertificate {
  /** Followed by the link to the former authority, if there was one. */
  readonly certificate: string;
  /** The certificates with which its servers verify others. */
  readonly authority: string;
}

const ids = {
  authorityKey: '551d23',
  basicConstraints: '551d13',
  commonName: '550403',
  ecdsaWithSha256: '2a8648ce3d040302',
  extendedKeyUsage: '551d25',
  keyUsage: '551d0f',
  serverAuthentication: '2b06010505070301',
  subjectAlternativeName: '551d11',
  subjectKey: '551d0e',
} as const;

const authorityName = 'Kluster database servers';
const keyIdBytes = 20;
const serialBytes = 16;
const dayMs = 86_400_000;
const lifeMs = 3 * 365 * dayMs;
/** A certificate is renewed after two thirds of its life. */
const renewalMs = lifeMs / 3;
/** Long ago, so that a machine with a slow clock accepts new certificates. */
const validFrom = new Date('2020-01-01T00:00:00Z');
/** "No well-defined expiration date" (RFC 5280, section 4.1.2.5). */
const never = new Date('9999-12-31T23:59:59Z');

/** The key of the authority. All managers derive the same one, so there is nothing to store or to hand over. */
export function authorityKey(secret: string): KeyObject {
  const number = derivedKey(secret, 'server-authority');
  // Keys must be below the order of the curve, which begins with a 1.
  number.writeUInt8(number.readUInt8(0) & 0x7f, 0);
  const pair = createECDH('prime256v1');
  pair.setPrivateKey(number);
  // A mark, and two numbers of 32 bytes.
  const point = pair.getPublicKey();
  const [x, y] = [point.subarray(1, 33), point.subarray(33)].map((part) => part.toString('base64url'));
  const key = { kty: 'EC', crv: 'P-256', d: number.toString('base64url'), x: x ?? '', y: y ?? '' };
  return createPrivateKey({ format: 'jwk', key });
}

/** The key of an authority that replaces another one. */
export const newAuthorityKey = (): KeyObject =>
  generateKeyPairSync('ec', { namedCurve: 'prime256v1' }).privateKey;

/**
 * A certificate with which clients verify the servers of the installation. Each call signs another one.
 * @param by the former authority: clients that know only this one then accept the new one too ("new with old" in
 *   RFC 4210, section 4.4)
 */
export function authorityCertificate(key: KeyObject, by = key): string {
  const publicKey = createPublicKey(key);
  return signed(by, {
    subject: authorityName,
    publicKey,
    until: never,
    extensions: [
      // Without a limit for the length of the path: the TLS library of Go also counts the certificate that links two
      // authorities.
      extension(ids.basicConstraints, sequence(yes), true),
      // keyCertSign
      extension(ids.keyUsage, bits(Buffer.from([0x04]), 2), true),
    ],
  });
}

/**
 * Drivers that check names, but no addresses, ask for this name. It exists in no DNS.
 */
export const serverName = (hostaddr: string): string =>
  `ip-${hostaddr.toLowerCase().replaceAll(/[.:]/g, '-')}.kluster.internal`;

/** A certificate for all database servers at this address. */
export function serverCertificate(
  authority: Pick<ServerAuthority, 'key'>,
  { hostaddr, publicKey, now = Date.now() }: { hostaddr: string; publicKey: string; now?: number },
): string {
  const names = sequence(
    tagged(2, Buffer.from(serverName(hostaddr)), { isSimple: true }),
    tagged(7, addressBytes(hostaddr), { isSimple: true }),
  );
  return signed(authority.key, {
    subject: hostaddr,
    publicKey: createPublicKey(publicKey),
    until: new Date(now + lifeMs),
    extensions: [
      extension(ids.basicConstraints, sequence(), true),
      // digitalSignature
      extension(ids.keyUsage, bits(Buffer.from([0x80]), 7), true),
      extension(ids.extendedKeyUsage, sequence(objectId(ids.serverAuthentication))),
      extension(ids.subjectAlternativeName, names),
    ],
  });
}

/** The present certificate of a machine; null if it is missing, for another address, or due for renewal. */
function presentCertificate(
  authority: ServerAuthority,
  hostaddr: string,
  { certificate, publicKey }: MachineIdentity,
): X509Certificate | null {
  if (certificate === null) return null;
  const present = new X509Certificate(certificate);
  const isOurs =
    present.checkIP(hostaddr) !== undefined &&
    present.verify(createPublicKey(authority.key)) &&
    present.publicKey.equals(createPublicKey(publicKey));
  return isOurs && endOf(present).getTime() - Date.now() > renewalMs ? present : null;
}

/** What a machine must install; null while it has a good certificate and trusts the right authorities. */
export function dueCertificate(
  authority: ServerAuthority,
  hostaddr: string,
  identity: MachineIdentity,
): SignedCertificate | null {
  const { publicKey, trusted } = identity;
  const present = presentCertificate(authority, hostaddr, identity);
  if (present !== null && authoritiesIn(trusted ?? '') === authoritiesIn(authority.trusted)) return null;
  const certificate = present?.toString() ?? serverCertificate(authority, { hostaddr, publicKey });
  return { certificate: certificate + authority.link, authority: authority.trusted };
}

/** Identifies an authority. Managers may have different certificates for the same one. */
export const authorityId = (certificate: string): string =>
  keyId(new X509Certificate(certificate).publicKey).toString('hex');

const oneCertificate = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** The ids of all authorities in a text. */
const authoritiesIn = (pem: string): string =>
  (pem.match(oneCertificate) ?? []).map(authorityId).toSorted().join(' ');

export const endOf = ({ validTo }: X509Certificate): Date => new Date(validTo);

interface Statement {
  readonly subject: string;
  readonly publicKey: KeyObject;
  readonly until: Date;
  readonly extensions: readonly Buffer[];
}

function signed(key: KeyObject, { subject, publicKey, until, extensions }: Statement): string {
  const algorithm = sequence(objectId(ids.ecdsaWithSha256));
  const issuerKey = tagged(0, keyId(createPublicKey(key)), { isSimple: true });
  const content = sequence(
    // Version 3.
    tagged(0, integer(Buffer.from([2]))),
    integer(serialNumber()),
    algorithm,
    nameOf(authorityName),
    sequence(time(validFrom), time(until)),
    nameOf(subject),
    publicKey.export({ type: 'spki', format: 'der' }),
    tagged(
      3,
      sequence(
        ...extensions,
        extension(ids.subjectKey, octets(keyId(publicKey))),
        extension(ids.authorityKey, sequence(issuerKey)),
      ),
    ),
  );
  const certificate = sequence(content, algorithm, bits(sign('sha256', content, key)));
  const lines = certificate.toString('base64').match(/.{1,64}/g) ?? [];
  return ['-----BEGIN CERTIFICATE-----', ...lines, '-----END CERTIFICATE-----', ''].join('\n');
}

/** Without a zero at the beginning, which DER forbids in most numbers. */
function serialNumber(): Buffer {
  const bytes = randomBytes(serialBytes);
  bytes.writeUInt8(bytes.readUInt8(0) | 0x40, 0);
  return bytes;
}

const nameOf = (name: string): Buffer => sequence(set(sequence(objectId(ids.commonName), text(name))));

const extension = (id: string, content: Uint8Array, isCritical = false): Buffer =>
  sequence(objectId(id), ...(isCritical ? [yes] : []), octets(content));

const keyId = (key: KeyObject): Buffer =>
  createHash('sha256')
    .update(key.export({ type: 'spki', format: 'der' }))
    .digest()
    .subarray(0, keyIdBytes);

/** An IP address in the order of the network. */
function addressBytes(hostaddr: string): Buffer {
  if (!hostaddr.includes(':')) return Buffer.from(hostaddr.split('.').map(Number));
  // The URL parser gives the shortest form, without an IPv4 part.
  const [before = '', after] = new URL(`http://[${hostaddr}]`).hostname.slice(1, -1).split('::');
  const groups = (part: string): string[] => part.split(':').filter((group) => group !== '');
  const [first, last] = [groups(before), groups(after ?? '')];
  const zeros = Array.from({ length: 8 - first.length - last.length }, () => '0');
  return Buffer.from([...first, ...zeros, ...last].map((group) => group.padStart(4, '0')).join(''), 'hex');
}
