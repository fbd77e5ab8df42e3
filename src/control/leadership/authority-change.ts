import { randomBytes, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, rename, rm } from 'node:fs/promises';
import { unlessMissing } from '../../base/core/errors/has-code.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { readTextFile } from '../../base/system/json-file.ts';
import { replaceFile } from '../../base/system/replace-file.ts';
import { makeCertificate, newKey, privateKeyText } from '../../base/core/trust/make-certificate.ts';
import {
  authorityName,
  certificateFiles,
  issuerOf,
  readIssuer,
  signCertificate,
  type Authority,
  type CertificateFiles,
} from './certificates.ts';

/**
 * How one manager gets another authority. All managers do the same, one after the other, and understand each other at any
 * moment:
 *
 * | after     | own certificate is from | accepts                                                      |
 * | --------- | ----------------------- | ------------------------------------------------------------ |
 * | before    | the old one             | the old one                                                  |
 * | `prepare` | the new one             | both: the old one has signed the new one, and all send this  |
 * | `adopt`   | the new one             | the new one                                                  |
 *
 * Every step can be repeated.
 */

/** The certificate of the authority that replaces the present one, followed by the link that the present one has signed. */
const readNext = (files: CertificateFiles): Promise<string | undefined> => readTextFile(files.nextAuthority);

/** Identifies an authority. Its name does not, because anybody can make another one with the same name. */
export const fingerprintOf = (certificate: string): string => new X509Certificate(certificate).fingerprint256;

export interface KnownAuthorities {
  readonly present: string;
  readonly next: string | null;
}

/** The fingerprints of the authorities that this manager has. */
export async function knownAuthorities(directory: string): Promise<KnownAuthorities> {
  const files = certificateFiles(directory);
  const next = await readNext(files);
  // `adoptAuthority` has begun, and may have ended early.
  const isAdopted = next !== undefined && !existsSync(files.nextAuthorityKey);
  return {
    present: fingerprintOf(isAdopted ? next : await readFile(files.authority, 'utf8')),
    next: next === undefined ? null : fingerprintOf(next),
  };
}

/**
 * The authority that only some of the managers have adopted: the others have it as the next one. Undefined if the last change
 * was finished or undone.
 */
export const halfAdopted = (managers: readonly KnownAuthorities[]): string | undefined =>
  managers.find(({ next }) => managers.some(({ present }) => present === next))?.next ?? undefined;

/** Makes another authority at each call. */
export async function nextAuthority(directory: string): Promise<Authority> {
  const issuer = await readIssuer(certificateFiles(directory));
  // OpenSSL takes two authorities with the same name for one.
  const subject = authorityName(randomBytes(4).toString('hex'));
  const key = newKey();
  const own = await makeCertificate({ subject, key, use: 'authority' });
  const link = await makeCertificate({ subject, key, use: 'authority', issuer });
  return { certificate: own + link, key: privateKeyText(key) };
}

/** The first half of `prepareAuthority`; enough for a manager that is the only one. */
export async function storeNextAuthority(directory: string, next: Authority): Promise<void> {
  const files = certificateFiles(directory);
  await replaceFile(files.nextAuthorityKey, next.key);
  await replaceFile(files.nextAuthority, next.certificate);
}

/** Gives this manager a certificate of the new authority. */
export async function prepareAuthority(directory: string, hostaddr: string, next: Authority): Promise<void> {
  const files = certificateFiles(directory);
  await storeNextAuthority(directory, next);
  const own = await signCertificate(files, hostaddr, issuerOf(next));
  const link = next.certificate.slice(next.certificate.lastIndexOf('-----BEGIN CERTIFICATE'));
  await replaceFile(files.certificate, own + link);
}

/**
 * Trusts only the new authority from now on.
 * @throws KlusterError peer_refused when this manager does not have it
 */
export async function adoptAuthority(directory: string, fingerprint: string): Promise<void> {
  const files = certificateFiles(directory);
  const next = await readNext(files);
  if (next === undefined || fingerprintOf(next) !== fingerprint) {
    if (fingerprintOf(await readFile(files.authority, 'utf8')) === fingerprint) return;
    throw new KlusterError('peer_refused', 'this manager has not got the new authority');
  }
  // The certificate last: an earlier attempt may have ended anywhere.
  await unlessMissing(rename(files.nextAuthorityKey, files.authorityKey));
  await replaceFile(files.authority, new X509Certificate(next).toString());
  await rm(files.nextAuthority);
}

/** Undoes `prepareAuthority`. */
export async function keepAuthority(directory: string, hostaddr: string): Promise<void> {
  const files = certificateFiles(directory);
  if ((await readNext(files)) === undefined) return;
  if (existsSync(files.key))
    await replaceFile(files.certificate, await signCertificate(files, hostaddr, await readIssuer(files)));
  await rm(files.nextAuthority);
  await rm(files.nextAuthorityKey, { force: true });
}
