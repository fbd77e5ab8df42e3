import { execFileSync } from 'node:child_process';
import { createPublicKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import {
  authorityCertificate,
  authorityKey,
  dueCertificate,
  endOf,
  serverCertificate,
  serverName,
  type ServerAuthority,
} from '../../../src/base/core/trust/server-certificates.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const authorityOf = async (secret: string): Promise<ServerAuthority> => {
  const key = authorityKey(secret);
  const certificate = await authorityCertificate(key);
  return { key, certificate, trusted: certificate, link: '' };
};
const authority = await authorityOf('the secret of an installation');
const publicKey = generateKeyPairSync('ec', {
  namedCurve: 'prime256v1',
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
}).publicKey;
const yearMs = 365 * 86_400_000;

it('derives the same authority on all managers, and another one for each installation', async () => {
  const same = await authorityOf('the secret of an installation');
  expect(createPublicKey(same.key).equals(createPublicKey(authority.key))).toBe(true);
  const other = await authorityOf('another secret');
  expect(createPublicKey(other.key).equals(createPublicKey(authority.key))).toBe(false);
});

it.each(['10.0.0.1', 'fd00::1:2', '::1', '::ffff:10.0.0.1', 'fd00::', '2001:db8:1:2:3:4:5:6'])(
  'makes a certificate for %s that OpenSSL accepts for this address only',
  async (hostaddr) => {
    const certificate = await serverCertificate(authority, { hostaddr, publicKey });
    const parsed = new X509Certificate(certificate);
    expect(parsed.checkIP(hostaddr)).toBe(hostaddr);
    expect(parsed.checkHost(serverName(hostaddr))).toBe(serverName(hostaddr));
    const directory = await scratchDirectory();
    const [root, server] = ['root.pem', 'server.pem'].map((name) => join(directory, name));
    writeFileSync(root ?? '', authority.certificate);
    writeFileSync(server ?? '', certificate);
    const verify = (address: string): string =>
      execFileSync(
        'openssl',
        [
          'verify',
          '-x509_strict',
          '-purpose',
          'sslserver',
          '-verify_ip',
          address,
          '-CAfile',
          root ?? '',
          server ?? '',
        ],
        { encoding: 'utf8', stdio: 'pipe' },
      );
    expect(verify(hostaddr)).toContain('OK');
    expect(() => verify('10.0.0.2')).toThrow(/IP address mismatch/);
  },
);

it('replaces a certificate after two thirds of its life, and one for something else', async () => {
  const hostaddr = '10.0.0.1';
  const isDue = async (certificate: string | null, address = hostaddr, by = authority): Promise<boolean> =>
    (await dueCertificate(by, address, { certificate, publicKey, trusted: by.certificate })) !== null;
  const signedAgo = (years: number): Promise<string> =>
    serverCertificate(authority, { hostaddr, publicKey, now: Date.now() - years * yearMs });
  expect(await isDue(await signedAgo(1.9))).toBe(false);
  expect(await isDue(await signedAgo(2.1))).toBe(true);
  expect(await isDue(null)).toBe(true);
  expect(await isDue(await signedAgo(0), '10.0.0.2')).toBe(true);
  expect(await isDue(await signedAgo(0), hostaddr, await authorityOf('another secret'))).toBe(true);
  // Another text for the same authority, as from another manager, and one more authority.
  const trusting = async (trusted: string) =>
    dueCertificate(authority, hostaddr, { certificate: await signedAgo(1), publicKey, trusted });
  expect(await trusting(await authorityCertificate(authority.key))).toBeNull();
  expect(
    await trusting(authority.certificate + (await authorityOf('another secret')).certificate),
  ).toMatchObject({
    authority: authority.certificate,
  });
  const next = await dueCertificate(authority, hostaddr, { certificate: await signedAgo(2.1), publicKey });
  expect(endOf(new X509Certificate(next?.certificate ?? '')).getTime()).toBeGreaterThan(
    Date.now() + 2.9 * yearMs,
  );
});
