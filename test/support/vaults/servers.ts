import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { chown, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import ssh from 'ssh2';
import { unpackedToolDirectory } from '../../../scripts/setup/unpacked-tools.ts';
import { packageRoot } from '../../../src/base/system/package-root.ts';
import { storageUser } from '../../../src/base/system/engine-user.ts';
import { engineUser } from '../../../src/base/engines/installation/installation.ts';
import type { HdfsAddress } from '../../../src/base/vault/hdfs/address.ts';
import type { S3Address } from '../../../src/base/vault/s3/address.ts';
import type { SftpAddress } from '../../../src/base/vault/sftp/address.ts';
import { scratchDirectory } from '../scratch.ts';
import { accepts } from '../server-process.ts';

const run = promisify(execFile);
const startDeadlineMs = 120_000;

/** A real storage server for backups, in a scratch directory. */
export interface VaultServer<Address> {
  readonly address: Address;
  stop(): Promise<void>;
}

interface Where {
  readonly hostaddr: string;
  readonly port: number;
}

export async function startS3({ hostaddr, port }: Where): Promise<VaultServer<S3Address>> {
  const program = join(packageRoot(), 'test/support/vaults/s3-server.mjs');
  const server = spawn(process.execPath, [program, await scratchDirectory(), hostaddr, String(port)], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const endpoint = `http://${hostaddr}:${String(port)}`;
  await answering(endpoint, server);
  return {
    address: {
      kind: 's3',
      endpoint,
      region: 'us-east-1',
      bucket: 'backups',
      path: 'kluster',
      accessKey: 'S3RVER',
      secretKey: 'S3RVER',
    },
    stop: () => ended(server),
  };
}

/** Runs as the engine user, who also logs in; running as root would need a separate system user. */
export async function startSftp({ hostaddr, port }: Where): Promise<VaultServer<SftpAddress>> {
  const directory = await scratchDirectory();
  const tool = await unpackedToolDirectory('sshd');
  const key = (name: string): string => join(directory, name);
  const { uid, gid } = await engineUser();
  const isRoot = process.getuid?.() === 0;
  // Fresh systems have no ssh-keygen.
  const host = ssh.utils.generateKeyPairSync('rsa', { bits: 2048 });
  const login = ssh.utils.generateKeyPairSync('rsa', { bits: 2048 });
  await writeFile(key('host'), host.private, { mode: 0o600 });
  if (isRoot) await chown(key('host'), uid, gid);
  await writeFile(key('login.pub'), login.public);
  const settings = {
    ListenAddress: hostaddr,
    Port: String(port),
    HostKey: key('host'),
    PidFile: 'none',
    AuthorizedKeysFile: key('login.pub'),
    StrictModes: 'no',
    UsePAM: 'no',
    Subsystem: 'sftp internal-sftp',
    ...sshdParts(tool),
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name} ${value}\n`);
  await writeFile(key('sshd_config'), lines.join(''));
  const server = spawn(join(tool, 'usr/sbin/sshd'), ['-D', '-e', '-f', key('sshd_config')], {
    stdio: 'ignore',
    env: { ...process.env, LD_LIBRARY_PATH: await libraryPath(tool) },
    ...(isRoot && { uid, gid }),
  });
  await listening({ hostaddr, port }, server);
  const [, hostKey = ''] = host.public.split(' ');
  const digest = createHash('sha256').update(Buffer.from(hostKey, 'base64')).digest('base64');
  return {
    address: {
      kind: 'sftp',
      hostaddr,
      port,
      user: isRoot ? storageUser : userInfo().username,
      path: join(directory, 'backups'),
      login: { privateKey: login.private },
      hostKey: digest.replace(/=+$/, ''),
    },
    stop: () => ended(server),
  };
}

/**
 * Since OpenSSH 9.8 the server consists of several programs, which it searches in their installation
 * directory.
 */
function sshdParts(tool: string): Readonly<Record<string, string>> {
  const session = join(tool, 'usr/lib/openssh/sshd-session');
  const auth = join(tool, 'usr/lib/openssh/sshd-auth');
  return {
    ...(existsSync(session) && { SshdSessionPath: session }),
    ...(existsSync(auth) && { SshdAuthPath: auth }),
  };
}

export async function startHdfs({ hostaddr, port }: Where): Promise<VaultServer<HdfsAddress>> {
  const program = join(packageRoot(), 'test/support/vaults/SmallHdfs.java');
  const libraries = join(await unpackedToolDirectory('hadoop-3.5'), '*');
  const directory = await scratchDirectory();
  const small = ['-Xmx256m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'];
  // Java ignores TMPDIR, and a killed server would leave its files.
  const temporary = [`-Djava.io.tmpdir=${directory}`, '-XX:-UsePerfData'];
  const server = spawn('java', [...small, ...temporary, '-cp', libraries, program, directory, String(port)], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  // The NameNode answers before the DataNode has registered, and refuses writes until then.
  let isServing = false;
  createInterface(server.stdout).on('line', (line) => (isServing ||= line === 'serves'));
  // Throws if Java is missing.
  await once(server, 'spawn');
  await until(`${hostaddr}:${String(port)}`, server, () => Promise.resolve(isServing));
  const { username } = userInfo();
  return {
    address: { kind: 'hdfs', hostaddr, port, tls: false, user: username, path: '/kluster' },
    stop: () => ended(server),
  };
}

/** Waits for any answer to a request without credentials. */
async function answering(url: string, server: ChildProcess): Promise<void> {
  await until(url, server, () =>
    fetch(url).then(
      ({ status }) => status < 500,
      () => false,
    ),
  );
}

async function listening({ hostaddr, port }: Where, server: ChildProcess): Promise<void> {
  await until(`${hostaddr}:${String(port)}`, server, () => accepts({ host: hostaddr, port }));
}

async function until(what: string, server: ChildProcess, isSo: () => Promise<boolean>): Promise<void> {
  for (const deadline = performance.now() + startDeadlineMs; !(await isSo()); await sleep(100)) {
    if (server.exitCode === null && performance.now() < deadline) continue;
    await ended(server);
    throw new Error(`no answer at ${what} (exit code ${String(server.exitCode)})`);
  }
}

async function libraryPath(tool: string): Promise<string> {
  const { stdout } = await run('find', [tool, '-name', 'libwrap.so.0', '-printf', '%h']);
  return stdout;
}

async function ended(server: ChildProcess): Promise<void> {
  if (server.exitCode !== null || server.signalCode !== null) return;
  const exit = new Promise((resolve) => server.once('exit', resolve));
  server.kill('SIGKILL');
  await exit;
}
