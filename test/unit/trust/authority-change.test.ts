import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import {
  adoptAuthority,
  fingerprintOf,
  halfAdopted,
  keepAuthority,
  knownAuthorities,
  nextAuthority,
  prepareAuthority,
} from '../../../src/control/leadership/authority-change.ts';
import {
  certificateFiles,
  ensureAuthority,
  ensureCertificate,
  managerIdentity,
  storeAuthority,
  type Authority,
} from '../../../src/control/leadership/certificates.ts';
import { Channel } from '../../../src/control/leadership/channel.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const port = 35_005;

/** A manager that others can reach, without the rest of it. */
async function manager(directory: string, hostaddr: string) {
  const files = await ensureCertificate(directory, hostaddr);
  const channel = await Channel.open(files);
  await channel.listen({ hostaddr, port }, { answer: () => Promise.resolve({}) }, () => undefined);
  onTestFinished(() => channel.close());
  return { directory, hostaddr, channel, reload: () => channel.reload(files) };
}
type Manager = Awaited<ReturnType<typeof manager>>;

/** As in homes whose authority was made by the program `openssl`. */
function storedAuthority(directory: string): void {
  const { authority, authorityKey } = certificateFiles(directory);
  const key = [
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:prime256v1',
    '-nodes',
    '-keyout',
    authorityKey,
  ];
  execFileSync('openssl', ['req', '-x509', ...key, '-subj', '/CN=Kluster managers', '-out', authority], {
    stdio: 'pipe',
  });
}

it('names a stored authority with the same bytes, as etcd requires', async () => {
  const directory = await scratchDirectory();
  storedAuthority(directory);
  const { authority, certificate } = await ensureCertificate(directory, 'manager.example.com');
  const utf8Name = Buffer.from('\u000C\u0010Kluster managers');
  for (const file of [authority, certificate])
    expect(new X509Certificate(await readFile(file)).raw.includes(utf8Name)).toBe(true);
});

it.each(['new', 'stored'])(
  'managers understand each other while they replace a %s authority, and refuse it afterwards',
  async (kind) => {
    const root = await scratchDirectory();
    const directories = ['one', 'other', 'stolen'].map((name) => join(root, name));
    for (const directory of directories) await mkdir(directory);
    const [first = '', second = '', third = ''] = directories;
    if (kind === 'stored') storedAuthority(first);
    const authority = await ensureAuthority(first);
    for (const directory of [second, third]) await storeAuthority(directory, authority);
    const [one, other, stolen] = [
      await manager(first, '127.0.4.1'),
      await manager(second, '127.0.4.2'),
      await manager(third, '127.0.4.3'),
    ];
    const reaches = (from: Manager, { hostaddr }: Manager): Promise<boolean> =>
      from.channel.ask({ hostaddr, port }, 'answer', {}).then(
        () => true,
        () => false,
      );
    const bothWays = async (): Promise<readonly boolean[]> => [
      await reaches(one, other),
      await reaches(other, one),
    ];
    const change = async ({ directory, hostaddr, reload }: Manager, to: Authority): Promise<void> => {
      await prepareAuthority(directory, hostaddr, to);
      await reload();
    };
    const begun = async (): Promise<string | undefined> =>
      halfAdopted(await Promise.all([first, second].map(knownAuthorities)));
    const identity = await managerIdentity(first);

    await change(one, await nextAuthority(first));
    expect(await bothWays()).toEqual([true, true]);
    await keepAuthority(first, one.hostaddr);
    await one.reload();
    const next = await nextAuthority(first);
    const fingerprint = fingerprintOf(next.certificate);
    for (const each of [one, other]) {
      await change(each, next);
      expect(await bothWays()).toEqual([true, true]);
    }
    expect(await reaches(stolen, one)).toBe(true);
    expect(await begun()).toBeUndefined();
    for (const { directory, reload } of [one, other]) {
      await adoptAuthority(directory, fingerprint);
      await reload();
      expect(await bothWays()).toEqual([true, true]);
      expect(await begun()).toBe(directory === first ? fingerprint : undefined);
    }
    expect([await reaches(stolen, one), await reaches(one, stolen)]).toEqual([false, false]);
    // After a restart.
    await ensureCertificate(first, one.hostaddr);
    expect(await managerIdentity(first)).toBe(identity);
    await expect(adoptAuthority(first, 'another')).rejects.toMatchObject({ kind: 'peer_refused' });
  },
);
