import { execFileSync } from 'node:child_process';
import { createPublicKey, generateKeyPairSync } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { InstallationAuthority } from '../../../src/control/catalog/trust/installation-authority.ts';
import {
  authorityCertificate,
  authorityKey,
  serverCertificate,
  type ServerAuthority,
} from '../../../src/base/core/trust/server-certificates.ts';
import { outsideFile } from '../../../src/control/manager/outside-file.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const secret = 'the secret of an installation';
const { signal } = new AbortController();
const { publicKey } = generateKeyPairSync('ec', {
  namedCurve: 'prime256v1',
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
});

/** From an earlier version, for the same secret. It allows no further authority below, except with its own name. */
const earlierCertificate = `-----BEGIN CERTIFICATE-----
MIIBrTCCAVOgAwIBAgIRANLyrpEvtHd5wdtjSCL8qh0wCgYIKoZIzj0EAwIwIzEh
MB8GA1UEAwwYS2x1c3RlciBkYXRhYmFzZSBzZXJ2ZXJzMCAXDTIwMDEwMTAwMDAw
MFoYDzk5OTkxMjMxMjM1OTU5WjAjMSEwHwYDVQQDDBhLbHVzdGVyIGRhdGFiYXNl
IHNlcnZlcnMwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAQj8iFvds6PXvXf7tcB
BaaatdGeafId3W6pJbjxy/LARqguos0lNkd2JQzU/OIyznKJ7dsFP40RcABYZ8tG
HPjFo2YwZDASBgNVHRMBAf8ECDAGAQH/AgEAMA4GA1UdDwEB/wQEAwICBDAdBgNV
HQ4EFgQUAJyDJ1AwTnnq8x57JWOpBSfLUqkwHwYDVR0jBBgwFoAUAJyDJ1AwTnnq
8x57JWOpBSfLUqkwCgYIKoZIzj0EAwIDSAAwRQIgDVmda4pdVxGElW60YBmiXds2
HxBE27y/4i0o9KyukIwCIQCZAFPMHmzwr1r5+v5bOoKDW8ATne81GnNDmHvqr5/K
aA==
-----END CERTIFICATE-----
`;

/** Managers of one installation, and the file that they share. */
async function installation() {
  const directory = await scratchDirectory();
  const file = join(directory, 'servers.json');
  const manager = async () => {
    const stored = { trusted: '' };
    const authority = await InstallationAuthority.open({
      secret,
      catalogKey: 'the key of the catalog',
      outside: outsideFile(file),
      known: undefined,
      store: async (trusted) => {
        stored.trusted = trusted;
      },
    });
    return { authority, stored };
  };
  /** Whether a client that trusts these authorities accepts a server. */
  const accepts = async (trusted: string, signer: Pick<ServerAuthority, 'key' | 'certificate' | 'link'>) => {
    const [roots = '', links = '', server = ''] = ['roots', 'links', 'server'].map((name) =>
      join(directory, `${name}.pem`),
    );
    await writeFile(roots, trusted);
    await writeFile(links, signer.link);
    await writeFile(server, await serverCertificate(signer, { hostaddr: '10.0.0.1', publicKey }));
    const sent = signer.link === '' ? [] : ['-untrusted', links];
    const options = ['-x509_strict', '-purpose', 'sslserver', '-CAfile', roots, ...sent, server];
    try {
      execFileSync('openssl', ['verify', ...options], { stdio: 'pipe' });
      return true;
    } catch {
      return false;
    }
  };
  return { file, manager, accepts };
}

/** What somebody with the secret can make. */
const thief = { key: authorityKey(secret), certificate: earlierCertificate, link: '' };

it('replaces the authority on all managers; then the secret makes no accepted certificate', async () => {
  const { file, manager, accepts } = await installation();
  const [leader, follower] = [await manager(), await manager()];
  const { authority } = leader;
  await authority.refresh(signal);
  const { id, trusted: former } = authority;
  expect(createPublicKey(authority.key).equals(createPublicKey(thief.key))).toBe(true);

  await authority.replace(id, signal);
  const next = authority.id;
  expect(next).not.toBe(id);
  // A client with both, and one that has missed the change.
  for (const trusted of [authority.trusted, former]) expect(await accepts(trusted, authority)).toBe(true);
  expect(await accepts(authority.trusted, thief)).toBe(true);
  await authority.replace(id, signal);
  expect(authority.id).toBe(next);
  expect(await readFile(file, 'utf8')).not.toContain('PRIVATE');

  await authority.endFormer(signal);
  await follower.authority.refresh(signal);
  for (const { stored } of [leader, follower]) {
    expect(await accepts(stored.trusted, follower.authority)).toBe(true);
    expect(await accepts(stored.trusted, thief)).toBe(false);
  }
});

it('accepts the certificates of an aborted change', async () => {
  const { manager, accepts } = await installation();
  const { authority } = await manager();
  await authority.refresh(signal);
  const { id } = authority;
  await authority.replace(id, signal);
  const { key, certificate, link } = authority;
  await authority.restore(id, signal);
  expect(authority.id).toBe(id);
  expect(authority.trusted).toBe(authority.certificate);
  expect(await accepts(authority.trusted, { key, certificate, link })).toBe(true);
  expect(await accepts(authority.trusted, authority)).toBe(true);
});

it('links authorities whose certificates come from earlier versions', async () => {
  const { accepts } = await installation();
  const key = authorityKey('another secret');
  const [certificate, link] = [await authorityCertificate(key), await authorityCertificate(key, thief)];
  expect(await accepts(earlierCertificate, { key, certificate, link })).toBe(true);
});
