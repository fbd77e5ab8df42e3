import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { createServer as createHttpServer, type RequestListener } from 'node:http';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { sharedAbort } from '../../../src/base/core/shared-abort.ts';
import { vaultAddress, type VaultAddress } from '../../../src/base/vault/address.ts';
import { openVault } from '../../../src/features/backups/vault/open-vault.ts';
import { probeVault } from '../../../src/features/backups/vault/probe.ts';
import type { Vault } from '../../../src/base/vault/vault.ts';
import { ownDirectory } from '../../support/scratch.ts';
import { startLimitedSftp } from '../../support/vaults/limited-sftp.ts';
import { startHdfs, startS3, startSftp, type VaultServer } from '../../support/vaults/servers.ts';

/** All kinds of vaults must work in the same way with their real servers. */

const hostaddr = '127.0.0.1';
const never = sharedAbort().signal;
const impatient = {
  attempts: 2,
  firstDelayMs: 10,
  maximumDelayMs: 10,
  deadlineMs: 20_000,
  leastBytesPerSecond: 100_000,
};

async function startDirectory(): Promise<VaultServer<VaultAddress>> {
  return {
    address: { kind: 'directory', path: join(await ownDirectory(), 'backups') },
    stop: async () => undefined,
  };
}

const places: readonly { name: string; start: () => Promise<VaultServer<VaultAddress>> }[] = [
  { name: 'a directory', start: startDirectory },
  { name: 'S3', start: () => startS3({ hostaddr, port: 15_701 }) },
  { name: 'SFTP', start: () => startSftp({ hostaddr, port: 15_702 }) },
  { name: 'HDFS', start: () => startHdfs({ hostaddr, port: 15_703 }) },
];

async function opened(address: VaultAddress): Promise<Vault> {
  const vault = await openVault(address, { ...impatient, attempts: 1 });
  onTestFinished(() => vault.close());
  return vault;
}

async function serveHttp(port: number, answer: RequestListener): Promise<void> {
  const server = createHttpServer(answer).listen(port, hostaddr);
  onTestFinished(() => {
    server.close().closeAllConnections();
  });
  await once(server, 'listening');
}

describe.each(places)('$name', ({ name: kind, start }) => {
  let server: VaultServer<VaultAddress>;
  let vault: Vault;

  beforeAll(async () => {
    server = await start();
    vault = await openVault(server.address);
  });
  afterAll(async () => {
    vault?.close();
    await server?.stop();
  });

  test('returns stored objects, completely and in parts', async () => {
    const content = randomBytes(3_000_000);
    await vault.put('a/b/whole', content, never);
    expect((await vault.get('a/b/whole', never))?.equals(content)).toBe(true);
    const part = await vault.get('a/b/whole', never, { offset: 1_000_000, length: 700_000 });
    expect(part?.equals(content.subarray(1_000_000, 1_700_000))).toBe(true);
    const end = await vault.get('a/b/whole', never, { offset: 2_999_990, length: 100 });
    expect(end?.equals(content.subarray(2_999_990))).toBe(true);
    expect(await vault.get('a/b/whole', never, { offset: 3_000_000, length: 100 })).toHaveLength(0);
    await vault.put('a/empty', Buffer.alloc(0), never);
    expect(await vault.get('a/empty', never)).toHaveLength(0);
  });

  test('replaces, lists by name, and removes', async () => {
    for (const [name, text] of [
      ['list/x/2', 'two'],
      ['list/x/1', 'one'],
      ['list/y', 'y'],
      ['listed', 'not in the folder'],
      ['list/x/1', 'replaced'],
    ] as const)
      await vault.put(name, Buffer.from(text), never);
    expect(await vault.list('list', never)).toEqual([
      { name: 'list/x/1', size: 8 },
      { name: 'list/x/2', size: 3 },
      { name: 'list/y', size: 1 },
    ]);
    await vault.remove('list/x/1', never);
    await vault.remove('list/x/1', never);
    expect(await vault.get('list/x/1', never)).toBeNull();
    expect((await vault.list('list', never)).map(({ name }) => name)).toEqual(['list/x/2', 'list/y']);
  });

  test('leaves no empty folder behind, and stores beside such removals', async () => {
    const names = ['one', 'two', 'three', 'four'].map((name) => `images/all/index/${name}`);
    await vault.put('images/kept/manifest', Buffer.of(1), never);
    await Promise.all(
      names.map(async (name) => {
        for (let round = 0; round < 5; round += 1) {
          await vault.put(name, Buffer.of(round), never);
          expect(await vault.get(name, never)).toEqual(Buffer.of(round));
          await vault.remove(name, never);
          expect((await vault.list('images', never)).at(-1)?.name).toBe('images/kept/manifest');
        }
      }),
    );
    // A folder with this name would be in the way.
    await vault.put('images/all', Buffer.of(2), never);
    expect((await vault.list('images', never)).map(({ name }) => name)).toEqual([
      'images/all',
      'images/kept/manifest',
    ]);
  });

  test('has nothing under other names', async () => {
    expect(await vault.get('nothing/here', never)).toBeNull();
    expect(await vault.list('nothing', never)).toEqual([]);
    await expect(vault.get('../outside', never)).rejects.toThrow(/not a valid object name/);
    await expect(vault.put('a//b', Buffer.alloc(1), never)).rejects.toThrow(/not a valid object name/);
  });

  test('passes the test of a new storage', async () => {
    await probeVault(vault, never);
    expect(await vault.list('probe', never)).toEqual([]);
  });

  if (kind === 'HDFS') {
    test('uses the active one of two NameNodes', async () => {
      const { address } = server;
      if (address.kind !== 'hdfs') throw new Error('not an HDFS');
      const RemoteException = {
        exception: 'StandbyException',
        message: 'Operation category READ is not supported in state standby',
      };
      await serveHttp(15_707, (_, reply) => reply.writeHead(403).end(JSON.stringify({ RemoteException })));
      const alone = await opened({ ...address, port: 15_707 });
      await expect(alone.list('probe', never)).rejects.toThrow('standby_hostaddr');
      // A standby, and a NameNode that is down.
      for (const port of [15_707, 15_709]) {
        const request = { stype: 'HDFS', hostaddr, user_name: address.user } as const;
        await probeVault(await opened(vaultAddress({ ...request, port, standby_port: address.port })), never);
        await probeVault(
          await opened(vaultAddress({ ...request, port: address.port, standby_port: port })),
          never,
        );
      }
    });
  }

  test('takes several at once', async () => {
    const contents = Array.from({ length: 12 }, () => randomBytes(200_000));
    await Promise.all(contents.map((content, index) => vault.put(`many/${String(index)}`, content, never)));
    const found = await Promise.all(contents.map((_, index) => vault.get(`many/${String(index)}`, never)));
    expect(found.every((content, index) => contents[index]?.equals(content ?? Buffer.alloc(0)))).toBe(true);
  });
});

describe('a server with limited SFTP', () => {
  test('is read completely, and refused for writing without fsync', async () => {
    const content = randomBytes(700_000);
    const server = await startLimitedSftp(15_708, content);
    onTestFinished(() => server.stop());
    const vault = await opened(server.address);
    expect((await vault.get('file', never))?.equals(content)).toBe(true);
    const part = await vault.get('file', never, { offset: 100, length: 300_000 });
    expect(part?.equals(content.subarray(100, 300_100))).toBe(true);
    await expect(probeVault(vault, never)).rejects.toMatchObject({
      kind: 'vault_refused',
      message: expect.stringContaining('fsync@openssh.com') as string,
    });
  });
});

describe('other servers with S3', () => {
  const place = { stype: 'S3', hostaddr, port: 15_710, bucket: 'backups', tls: false } as const;
  const key = { user_name: 'key', passwd: 'secret' };

  test('may send the checksum of the whole object with a part', async () => {
    await serveHttp(place.port, (_, reply) =>
      reply.writeHead(206, { 'x-amz-checksum-crc32': 'AAAAAA==' }).end('part'),
    );
    const vault = await opened(vaultAddress({ ...place, ...key }));
    expect(String(await vault.get('object', never, { offset: 0, length: 4 }))).toBe('part');
  });

  test('a missing bucket is not a missing object, and plain HTTP is recognised', async () => {
    await serveHttp(place.port, (_, reply) =>
      reply.writeHead(404).end('<Error><Code>NoSuchBucket</Code><Message>no such bucket</Message></Error>'),
    );
    for (const [tls, text] of [
      [false, 'no such bucket'],
      [true, 'tls 0'],
    ] as const) {
      await expect(
        (await opened(vaultAddress({ ...place, ...key, tls }))).get('object', never),
      ).rejects.toMatchObject({
        kind: 'vault_refused',
        message: expect.stringContaining(text) as string,
      });
    }
    expect(() => vaultAddress({ ...place, ...key, hostaddr: '1:2:3' })).toThrow('paras.hostaddr');
  });

  test('without a key, the credentials of the machine are used', async () => {
    onTestFinished(() => void vi.unstubAllEnvs());
    const file = join(await ownDirectory(), 'credentials');
    for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
    vi.stubEnv('AWS_CONFIG_FILE', `${file}.config`);
    vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', `${file}.missing`);
    await serveHttp(place.port, (request, reply) => reply.end(request.headers.authorization));
    const signature = async (): Promise<string> =>
      String(await (await opened(vaultAddress(place))).get('object', never));
    await expect(signature()).rejects.toThrow('no credentials of its own');
    await writeFile(file, '[default]\naws_access_key_id = OFMACHINE\naws_secret_access_key = secret\n');
    vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', file);
    expect(await signature()).toContain('Credential=OFMACHINE/');
    expect(() => vaultAddress({ ...place, user_name: 'key' })).toThrow('paras.passwd');
  });
});

describe('a storage that cannot be used', () => {
  const failure = async (address: VaultAddress): Promise<unknown> => {
    const vault = await openVault(address, impatient);
    try {
      return await vault.put('probe', Buffer.alloc(1), never).catch((error: unknown) => error);
    } finally {
      vault.close();
    }
  };

  test('is reported with the reason: no answer', async () => {
    const nobody = { hostaddr, port: 15_709, path: '/backups', user: 'somebody' };
    const s3 = { region: 'r', bucket: 'b', path: '', accessKey: 'a', secretKey: 's' };
    for (const address of [
      { kind: 's3', endpoint: `http://${hostaddr}:15709`, ...s3 },
      { kind: 'hdfs', tls: false, ...nobody },
      { kind: 'sftp', login: { password: 'p' }, hostKey: 'k', ...nobody },
    ] satisfies VaultAddress[])
      expect(await failure(address)).toMatchObject({
        kind: 'vault_unreachable',
        message: expect.stringMatching(/127\.0\.0\.1:15709.*cannot write probe.*ECONNREFUSED/) as string,
      });
  });

  test('is named with the reason: the host ends the connection during the login', async () => {
    const busy = createServer((socket) => socket.end('SSH-2.0-busy\r\n')).listen(15_706, hostaddr);
    await once(busy, 'listening');
    try {
      const login = { user: 'somebody', login: { password: 'p' }, hostKey: 'k' };
      const address = { kind: 'sftp', hostaddr, port: 15_706, path: '/backups', ...login } as const;
      expect(await failure(address)).toMatchObject({
        kind: 'vault_unreachable',
        message: expect.stringContaining('the host has ended the connection') as string,
      });
    } finally {
      busy.close();
    }
  });

  test('is named with the reason: another host, another account, no rights', async () => {
    const sftp = await startSftp({ hostaddr, port: 15_704 });
    const s3 = await startS3({ hostaddr, port: 15_705 });
    try {
      const refused = { kind: 'vault_refused' };
      expect(await failure({ ...sftp.address, hostKey: 'another' })).toMatchObject({
        ...refused,
        message: expect.stringMatching(/the host has the key SHA256:.*, not SHA256:another/) as string,
      });
      expect(await failure({ ...sftp.address, login: { password: 'wrong' } })).toMatchObject(refused);
      expect(await failure({ ...s3.address, accessKey: 'nobody' })).toMatchObject(refused);
      expect(await failure({ ...s3.address, bucket: 'missing' })).toMatchObject(refused);
    } finally {
      await sftp.stop();
      await s3.stop();
    }
  });

  test('is refused when other users may write to it', async () => {
    const path = await ownDirectory();
    await mkdir(join(path, 'open'));
    await chmod(join(path, 'open'), 0o777);
    expect(await failure({ kind: 'directory', path: join(path, 'open') })).toMatchObject({
      kind: 'vault_refused',
      message: expect.stringMatching(/only this user may write to it/) as string,
    });
    await writeFile(join(path, 'file'), '');
    expect(await failure({ kind: 'directory', path: join(path, 'file') })).toMatchObject({
      kind: 'vault_refused',
    });
  });

  test('is refused when other users could put another directory in its place', async () => {
    const path = await ownDirectory();
    const place: VaultAddress = { kind: 'directory', path: join(path, 'above', 'backups') };
    expect(await failure(place)).toBeUndefined();
    await chmod(join(path, 'above'), 0o777);
    expect(await failure(place)).toMatchObject({
      kind: 'vault_refused',
      message: expect.stringMatching(/another user can write to .*above/) as string,
    });
  });
});
