import { execFile } from 'node:child_process';
import { createPublicKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { changedAddress } from '../../core/changed-address.ts';
import { hasCode } from '../../core/errors/has-code.ts';
import { KlusterError, errorText } from '../../core/errors/kluster-error.ts';
import { replaceFile } from '../../system/replace-file.ts';
import { cleanEnvironment } from '../../system/run-program.ts';

const run = promisify(execFile);
const deadlineMs = 30_000;
/**
 * Practically unlimited, because the managers are their own certificate authority and nothing renews
 * certificates.
 */
export const authorityDays = 36_500;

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

/** Node can read certificates, but not create them. */
export async function openssl(args: readonly string[]): Promise<void> {
  try {
    await run('openssl', [...args], { timeout: deadlineMs, env: { ...cleanEnvironment } });
  } catch (error) {
    const isMissing = hasCode(error, 'ENOENT');
    const reason = isMissing ? 'this machine has no program openssl' : errorText(error);
    throw new KlusterError('engine_missing', `No certificate can be made for this manager: ${reason}`, {
      cause: error,
    });
  }
}

export const newKey = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'] as const;

/** The common name of an authority. */
export const authorityName = (name = ''): string => `Kluster managers ${name}`.trim();

/**
 * Creates the certificate authority of an installation's managers, if it is missing. Only the owner of
 * `directory` can read it.
 */
export async function ensureAuthority(directory: string): Promise<Authority> {
  const files = certificateFiles(directory);
  const known = await readAuthority(directory);
  if (known !== undefined) return known;
  const certificate = `${files.authority}.new`;
  await rm(files.authorityKey, { force: true });
  const subject = ['-subj', `/CN=${authorityName()}`, '-days', String(authorityDays)];
  await openssl(['req', '-x509', ...newKey, ...subject, '-keyout', files.authorityKey, '-out', certificate]);
  // Written last, so an existing certificate means that the authority is complete.
  await rename(certificate, files.authority);
  return {
    certificate: await readFile(files.authority, 'utf8'),
    key: await readFile(files.authorityKey, 'utf8'),
  };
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
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  await replaceFile(files.key, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  await replaceFile(files.certificate, await signCertificate(files, hostaddr, files));
  return files;
}

/** A certificate for the key of this manager, which never leaves its machine. */
export async function signCertificate(
  { certificate, key }: Pick<CertificateFiles, 'certificate' | 'key'>,
  hostaddr: string,
  { authority, authorityKey }: Pick<CertificateFiles, 'authority' | 'authorityKey'>,
): Promise<string> {
  const created = `${certificate}.new`;
  const subject = ['-subj', '/CN=Kluster manager', '-days', String(authorityDays)];
  const signer = ['-CA', authority, '-CAkey', authorityKey];
  const name = `subjectAltName=${isIP(hostaddr) === 0 ? 'DNS' : 'IP'}:${hostaddr}`;
  const added = ['-addext', name, '-addext', 'basicConstraints=critical,CA:FALSE'];
  try {
    await openssl(['req', '-x509', '-key', key, ...subject, ...signer, ...added, '-out', created]);
    return await readFile(created, 'utf8');
  } finally {
    await rm(created, { force: true });
  }
}

/** The public key of this manager, in PEM format. */
export async function managerIdentity(directory: string): Promise<string> {
  const key = createPublicKey(await readFile(certificateFiles(directory).key));
  return key.export({ type: 'spki', format: 'pem' }).toString();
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
    const isFor = isIP(hostaddr) === 0 ? own.checkHost(hostaddr) : own.checkIP(hostaddr);
    if (isFor !== undefined) return true;
    // `IP Address:10.0.0.1` or `DNS:name`.
    throw changedAddress(hostaddr, (own.subjectAltName ?? '').replace(/^[^:]*:/, ''));
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return false;
    throw error;
  }
}
