import { createECDH, createPrivateKey, createPublicKey, X509Certificate, type KeyObject } from 'node:crypto';
import { keyId, makeCertificate, type Issuer } from './make-certificate.ts';
import { derivedKey } from './seal.ts';

/** The authority of an installation signs one certificate for the database servers of each machine. */
export interface ServerAuthority extends Issuer {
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

const authorityName = 'Kluster database servers';
const dayMs = 86_400_000;
const lifeMs = 3 * 365 * dayMs;
/** A certificate is renewed after two thirds of its life. */
const renewalMs = lifeMs / 3;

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

/**
 * A certificate with which clients verify the servers of the installation. Each call signs another one.
 * @param by the former authority: clients that know only this one then accept the new one too ("new with old" in
 *   RFC 4210, section 4.4)
 */
export const authorityCertificate = (key: KeyObject, by?: Issuer): Promise<string> =>
  makeCertificate({ subject: authorityName, key, use: 'authority', issuer: by });

/**
 * Drivers that check names, but no addresses, ask for this name. It exists in no DNS.
 */
export const serverName = (hostaddr: string): string =>
  `ip-${hostaddr.toLowerCase().replaceAll(/[.:]/g, '-')}.kluster.internal`;

/** A certificate for all database servers at this address. */
export function serverCertificate(
  issuer: Issuer,
  { hostaddr, publicKey, now = Date.now() }: { hostaddr: string; publicKey: string; now?: number },
): Promise<string> {
  return makeCertificate({
    subject: hostaddr,
    key: createPublicKey(publicKey),
    use: 'server',
    names: [serverName(hostaddr), hostaddr],
    until: new Date(now + lifeMs),
    issuer,
  });
}

/** The present certificate of a machine; null if it is missing, for another address, or due for renewal. */
function presentCertificate(
  authority: Issuer,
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
export async function dueCertificate(
  // A copy, because the authority can be replaced while a certificate is signed.
  { key, certificate, trusted, link }: ServerAuthority,
  hostaddr: string,
  identity: MachineIdentity,
): Promise<SignedCertificate | null> {
  const { publicKey } = identity;
  const issuer = { key, certificate };
  const present = presentCertificate(issuer, hostaddr, identity);
  if (present !== null && authoritiesIn(identity.trusted ?? '') === authoritiesIn(trusted)) return null;
  const own = present?.toString() ?? (await serverCertificate(issuer, { hostaddr, publicKey }));
  return { certificate: own + link, authority: trusted };
}

/** Identifies an authority. Managers may have different certificates for the same one. */
export const authorityId = (certificate: string): string => keyId(new X509Certificate(certificate).publicKey);

const oneCertificate = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** The ids of all authorities in a text. */
const authoritiesIn = (pem: string): string =>
  (pem.match(oneCertificate) ?? []).map(authorityId).toSorted().join(' ');

export const endOf = ({ validTo }: X509Certificate): Date => new Date(validTo);
