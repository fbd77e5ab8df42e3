import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile, rm } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { hasCode } from '../../core/errors/has-code.ts';
import { replaceFile } from '../../system/replace-file.ts';
import { certificateFiles, ensureAuthority, newKey, openssl } from './certificates.ts';

const days = 365;
const dayMs = 86_400_000;
/** A certificate is replaced after two thirds of its life. */
const leastDays = days / 3;

/** The file with key, certificate and authority. One file, so that a crash cannot leave parts that do not fit. */
const apiFile = (directory: string): string => join(directory, 'api.pem');

/**
 * The certificate of the API in PEM format, with its key and the authority that all managers share. It is created if it
 * is missing, expires soon, or lacks one of the names.
 */
export async function ensureApiCertificate(directory: string, names: readonly string[]): Promise<string> {
  const authority = await ensureAuthority(directory);
  const file = apiFile(directory);
  const known = await readFile(file, 'utf8').catch((error: unknown) => {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  });
  if (known !== undefined && isUsable(known, authority.certificate, names)) return known;
  const created = await create(directory, names);
  await replaceFile(file, created + authority.certificate);
  return created + authority.certificate;
}

function isUsable(pem: string, authority: string, names: readonly string[]): boolean {
  const certificate = new X509Certificate(pem.slice(pem.indexOf('-----BEGIN CERTIFICATE')));
  const daysLeft = (Date.parse(certificate.validTo) - Date.now()) / dayMs;
  const isFor = (name: string): boolean =>
    (isIP(name) === 0 ? certificate.checkHost(name) : certificate.checkIP(name)) !== undefined;
  return (
    daysLeft > leastDays &&
    names.every(isFor) &&
    certificate.verify(new X509Certificate(authority).publicKey) &&
    certificate.checkPrivateKey(createPrivateKey(pem))
  );
}

/** @returns key and certificate */
async function create(directory: string, names: readonly string[]): Promise<string> {
  const { authority, authorityKey } = certificateFiles(directory);
  const [key, certificate] = [`${apiFile(directory)}.new-key`, `${apiFile(directory)}.new`];
  const extensions = [
    `subjectAltName=${names.map((name) => `${isIP(name) === 0 ? 'DNS' : 'IP'}:${name}`).join(',')}`,
    'basicConstraints=critical,CA:FALSE',
    // It does not open the channel between managers, whose clients need certificates of the same authority.
    'extendedKeyUsage=serverAuth',
  ];
  try {
    const subject = ['-subj', '/CN=Kluster API', '-days', String(days)];
    const signer = ['-CA', authority, '-CAkey', authorityKey];
    const added = extensions.flatMap((extension) => ['-addext', extension]);
    const files = ['-keyout', key, '-out', certificate];
    await openssl(['req', '-x509', ...newKey, ...subject, ...signer, ...added, ...files]);
    return (await readFile(key, 'utf8')) + (await readFile(certificate, 'utf8'));
  } finally {
    await rm(key, { force: true });
    await rm(certificate, { force: true });
  }
}

/** SHA-256 of the authority's certificate, which stays the same when certificates are renewed. */
export async function authorityFingerprint(directory: string): Promise<string> {
  return new X509Certificate(await readFile(certificateFiles(directory).authority)).fingerprint256;
}
