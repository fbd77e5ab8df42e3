import { defineStorageKind } from '../storage-kind.ts';
import { absolute, required } from '../storage-request.ts';
import { SftpAddress } from './address.ts';

/** A directory on a host with SSH. */
export const sftpKind = defineStorageKind({
  storageTypes: ['SSH'],
  meaning: 'SSH: a host with SFTP',
  schema: SftpAddress,
  addressOf(request): SftpAddress {
    const { hostaddr, path, user_name, host_key } = required(request, [
      'hostaddr',
      'path',
      'user_name',
      'host_key',
    ]);
    const { private_key: privateKey, port = 22 } = request;
    const login =
      privateKey === undefined ? { password: required(request, ['passwd']).passwd } : { privateKey };
    const hostKey = host_key.replace(/^SHA256:/, '');
    return { kind: 'sftp', hostaddr, port, user: user_name, login, hostKey, path: absolute(path) };
  },
  requestOf: ({ hostaddr, port, path, user, hostKey, login }) => ({
    hostaddr,
    port,
    path,
    user_name: user,
    host_key: `SHA256:${hostKey}`,
    ...('password' in login ? { passwd: login.password } : { private_key: login.privateKey }),
  }),
  publicAddress: ({ hostaddr, port, user }) => ({ hostaddr, port, user }),
  open: async (address) => new (await import('./sftp-vault.ts')).SftpVault(address),
});
