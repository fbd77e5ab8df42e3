import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readTextFile } from '../../base/system/json-file.ts';
import { replaceFile } from '../../base/system/replace-file.ts';
import { makeCertificate, newKey, privateKeyText } from '../../base/core/trust/make-certificate.ts';
import { certificateFiles, ensureAuthority, isFor, issuerOf } from './certificates.ts';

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
  const known = await readTextFile(file);
  if (known !== undefined && isUsable(known, authority.certificate, names)) return known;
  const key = newKey();
  const certificate = await makeCertificate({
    subject: 'Kluster API',
    key,
    // It does not open the channel between managers, whose clients need certificates of the same authority.
    use: 'server',
    names,
    // Apple's systems refuse certificates of servers that are valid for more than 825 days.
    from: new Date(Date.now() - dayMs),
    until: new Date(Date.now() + days * dayMs),
    issuer: issuerOf(authority),
  });
  const created = privateKeyText(key) + certificate + authority.certificate;
  await replaceFile(file, created);
  return created;
}

function isUsable(pem: string, authority: string, names: readonly string[]): boolean {
  const certificate = new X509Certificate(pem.slice(pem.indexOf('-----BEGIN CERTIFICATE')));
  const daysLeft = (Date.parse(certificate.validTo) - Date.now()) / dayMs;
  return (
    daysLeft > leastDays &&
    names.every((name) => isFor(certificate, name)) &&
    certificate.verify(new X509Certificate(authority).publicKey) &&
    certificate.checkPrivateKey(createPrivateKey(pem))
  );
}

/** SHA-256 of the authority's certificate, which stays the same when certificates are renewed. */
export async function authorityFingerprint(directory: string): Promise<string> {
  return new X509Certificate(await readFile(certificateFiles(directory).authority)).fingerprint256;
}
