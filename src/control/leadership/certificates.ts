import { createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { changedAddress } from '../../base/core/changed-address.ts';
import { hasCode } from '../../base/core/errors/has-code.ts';
import { replaceFile } from '../../base/system/replace-file.ts';
import {
  makeCertificate,
  newKey,
  privateKeyText,
  type Issuer,
} from '../../base/core/trust/make-certificate.ts';

/** Paths of PEM files. */
export interface CertificateFiles {
  readonly authority: string;
  readonly authorityKey: string;
  readonly certificate: string;
  readonly key: string;
  /** The authority that replaces the present one soon: see `authority-change.ts`. */
  readonly nextAuthority: string;
  readonly nextAuthorityKey: string;
}

/** The certificate authority, with which a new manager creates its own certificate. */
export interface Authority {
  readonly certificate: string;
  readonly key: string;
}

export function certificateFiles(directory: string): CertificateFiles {
  return {
    authority: join(directory, 'authority.pem'),
    authorityKey: join(directory, 'authority.key'),
    certificate: join(directory, 'manager.pem'),
    key: join(directory, 'manager.key'),
    nextAuthority: join(directory, 'next-authority.pem'),
    nextAuthorityKey: join(directory, 'next-authority.key'),
  };
}

export const issuerOf = ({ certificate, key }: Authority): Issuer => ({
  certificate,
  key: createPrivateKey(key),
});

/** Reads the authority from these files. */
export async function readIssuer(
  files: Pick<CertificateFiles, 'authority' | 'authorityKey'>,
): Promise<Issuer> {
  const certificate = await readFile(files.authority, 'utf8');
  return issuerOf({ certificate, key: await readFile(files.authorityKey, 'utf8') });
}

/** The common name of an authority. */
export const authorityName = (name = ''): string => `Kluster managers ${name}`.trim();

/** Whether the certificate is for this host name or IP address. */
export const isFor = (certificate: X509Certificate, name: string): boolean =>
  (isIP(name) === 0 ? certificate.checkHost(name) : certificate.checkIP(name)) !== undefined;

/**
 * Creates the certificate authority of an installation's managers, if it is missing. Only the owner of
 * `directory` can read it.
 */
export async function ensureAuthority(directory: string): Promise<Authority> {
  const files = certificateFiles(directory);
  const known = await readAuthority(directory);
  if (known !== undefined) return known;
  const key = newKey();
  const certificate = await makeCertificate({ subject: authorityName(), key, use: 'authority' });
  await replaceFile(files.authorityKey, privateKeyText(key));
  // Written last, so an existing certificate means that the authority is complete.
  await replaceFile(files.authority, certificate);
  return { certificate, key: privateKeyText(key) };
}

/** Whether the managers have an authority; a single manager has none at first. */
export const hasAuthority = async (directory: string): Promise<boolean> =>
  (await readAuthority(directory)) !== undefined;

async function readAuthority(directory: string): Promise<Authority | undefined> {
  const { authority, authorityKey } = certificateFiles(directory);
  try {
    return { certificate: await readFile(authority, 'utf8'), key: await readFile(authorityKey, 'utf8') };
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

/** Stores the certificate authority of the group that this manager joins. */
export async function storeAuthority(directory: string, { certificate, key }: Authority): Promise<void> {
  const files = certificateFiles(directory);
  await writeFile(files.authorityKey, key, { mode: 0o600 });
  await writeFile(files.authority, certificate, { mode: 0o600 });
}

/**
 * Creates this manager's certificate, unless there is a valid one.
 * @throws KlusterError configuration when that is for another address, which the other managers know
 */
export async function ensureCertificate(directory: string, hostaddr: string): Promise<CertificateFiles> {
  const files = certificateFiles(directory);
  if (await fits(files, hostaddr)) return files;
  await replaceFile(files.key, privateKeyText(newKey()));
  await replaceFile(files.certificate, await signCertificate(files, hostaddr, await readIssuer(files)));
  return files;
}

/** A certificate for the key of this manager, which never leaves its machine. It has no end, because nothing renews it. */
export async function signCertificate(
  files: CertificateFiles,
  hostaddr: string,
  issuer: Issuer,
): Promise<string> {
  const key = createPublicKey(await readFile(files.key));
  return makeCertificate({ subject: 'Kluster manager', key, use: 'peer', names: [hostaddr], issuer });
}

/** The public key of this manager, in PEM format. */
export async function managerIdentity(directory: string): Promise<string> {
  const key = createPublicKey(await readFile(certificateFiles(directory).key));
  return key.export({ type: 'spki', format: 'pem' });
}

async function fits(
  { authority, nextAuthority, certificate }: CertificateFiles,
  hostaddr: string,
): Promise<boolean> {
  try {
    const own = new X509Certificate(await readFile(certificate));
    const authorities = [authority, ...(existsSync(nextAuthority) ? [nextAuthority] : [])];
    const issuers = await Promise.all(
      authorities.map(async (file) => new X509Certificate(await readFile(file))),
    );
    if (!issuers.some(({ publicKey }) => own.verify(publicKey))) return false;
    if (isFor(own, hostaddr)) return true;
    // `IP Address:10.0.0.1` or `DNS:name`.
    throw changedAddress(hostaddr, (own.subjectAltName ?? '').replace(/^[^:]*:/, ''));
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return false;
    throw error;
  }
}
