import { createHash } from 'node:crypto';
import { once } from 'node:events';
import ssh, { type SFTPWrapper } from 'ssh2';
import type { SftpAddress } from '../../../src/base/vault/sftp/address.ts';
import type { VaultServer } from './servers.ts';

const { OK, EOF } = ssh.utils.sftp.STATUS_CODE;
const longestReply = 64 * 1024;

function serve(sftp: SFTPWrapper, content: Buffer): void {
  const attributes = { mode: 0o100_600, uid: 0, gid: 0, size: content.length, atime: 0, mtime: 0 };
  sftp.on('OPEN', (id) => sftp.handle(id, Buffer.from('file')));
  sftp.on('STAT', (id) => sftp.attrs(id, attributes));
  sftp.on('FSTAT', (id) => sftp.attrs(id, attributes));
  sftp.on('WRITE', (id) => sftp.status(id, OK));
  sftp.on('CLOSE', (id) => sftp.status(id, OK));
  sftp.on('READ', (id, _handle, offset, length) => {
    if (offset >= content.length) sftp.status(id, EOF);
    else sftp.data(id, content.subarray(offset, offset + Math.min(length, longestReply)));
  });
}

/** Answers reads like OpenSSH 8.4, and has no extensions. Every file has this content. */
export async function startLimitedSftp(port: number, content: Buffer): Promise<VaultServer<SftpAddress>> {
  const hostaddr = '127.0.0.1';
  const key = ssh.utils.generateKeyPairSync('ecdsa', { bits: 256 });
  const server = new ssh.Server({ hostKeys: [key.private], ident: 'OpenSSH_8.4' }, (client) => {
    client.on('error', () => client.end());
    client.on('authentication', (login) => login.accept());
    client.on('session', (accept) => accept().on('sftp', (open) => serve(open(), content)));
  });
  await once(server.listen(port, hostaddr), 'listening');
  const digest = createHash('sha256')
    .update(key.public.split(' ')[1] ?? '', 'base64')
    .digest('base64');
  const login = { user: 'somebody', login: { password: 'p' }, hostKey: digest.replace(/=+$/, '') };
  return {
    address: { kind: 'sftp', hostaddr, port, path: '/backups', ...login },
    stop: async () => {
      await once(server.close(), 'close');
    },
  };
}
