import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { hasCode } from '../../base/core/errors/has-code.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import { savedText } from '../../base/core/saved-text.ts';
import { authorityFingerprint } from '../leadership/own-certificate.ts';
import type { Home } from '../manager/home.ts';
import type { HomeConfig } from '../manager/home-config.ts';

/** How to recognize a manager that uses HTTPS. */
export interface ServerTrust {
  /** Certificates of authorities in PEM format. Default: those that Node.js knows. */
  readonly authorities?: string;
  /** SHA-256 of the server's certificate, or of the authority that has signed it. */
  readonly fingerprints: readonly string[];
  /** Whether only the fingerprints count. */
  readonly isPinned: boolean;
  /** DNS names of the managers. A certificate for one of them is also accepted at an IP address. */
  readonly names: readonly string[];
}

interface Place {
  readonly environment: NodeJS.ProcessEnv;
  readonly home: Home;
  readonly config: HomeConfig | undefined;
}

/** From the options, or from the environment, or from the files of the home. */
export async function serverTrust(
  { environment, home, config }: Place,
  options: { readonly ca?: string; readonly fingerprint?: string },
): Promise<ServerTrust> {
  const names = config?.names ?? [];
  const fingerprint = options.fingerprint ?? environment['KLUSTER_FINGERPRINT'];
  if (fingerprint !== undefined)
    return { fingerprints: [parseFingerprint(fingerprint)], isPinned: true, names };
  const ca = options.ca ?? environment['KLUSTER_CA'];
  if (ca !== undefined)
    return { authorities: await readAuthorities(ca), fingerprints: [], isPinned: false, names };
  const known = config === undefined ? undefined : await apiFingerprint(home, config);
  return { fingerprints: known === undefined ? [] : [known], isPinned: false, names };
}

/** The fingerprint of this home's API; undefined if it uses plain HTTP, or if its files cannot be read. */
export async function apiFingerprint(home: Home, { tls }: HomeConfig): Promise<string | undefined> {
  if (tls === undefined) return undefined;
  try {
    if (tls === 'own') return await authorityFingerprint(home.managersDirectory);
    return new X509Certificate(savedText(await readFile(tls.certificate))).fingerprint256;
  } catch (error) {
    // Another user's home, or a manager that was never started.
    if (hasCode(error, 'EACCES', 'ENOENT')) return undefined;
    throw error;
  }
}

/** As Node.js and OpenSSL write it: `AB:CD:…`. */
function parseFingerprint(text: string): string {
  const digits = text.replaceAll(':', '').toUpperCase();
  if (/^[0-9A-F]{64}$/.test(digits)) return (digits.match(/../g) ?? []).join(':');
  throw new KlusterError(
    'usage',
    `${text} is not the fingerprint of a certificate: SHA-256 has 64 hexadecimal digits`,
  );
}

async function readAuthorities(file: string): Promise<string> {
  try {
    return savedText(await readFile(file));
  } catch (error) {
    throw new KlusterError('usage', `the certificate cannot be read: ${errorText(error)}`, { cause: error });
  }
}
