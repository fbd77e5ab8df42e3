import { defineStorageKind } from '../storage-kind.ts';
import { absolute, required, webHost } from '../storage-request.ts';
import { HdfsAddress } from './address.ts';

/** Hadoop's file system, through WebHDFS. */
export const hdfsKind = defineStorageKind({
  storageTypes: ['HDFS'],
  meaning: 'HDFS',
  schema: HdfsAddress,
  addressOf(request): HdfsAddress {
    const { hostaddr } = required(request, ['hostaddr']);
    const { port = 9870, path = '/kluster', user_name: user = 'kluster', tls = false } = request;
    const address = {
      kind: 'hdfs',
      hostaddr: webHost('hostaddr', hostaddr),
      port,
      tls,
      user,
      path: absolute(path),
    } as const;
    if (request.standby_hostaddr === undefined && request.standby_port === undefined) return address;
    const { standby_hostaddr: other = hostaddr, standby_port: otherPort = port } = request;
    return { ...address, standby: { hostaddr: webHost('standby_hostaddr', other), port: otherPort } };
  },
  requestOf: ({ hostaddr, port, standby, tls, path, user }) => ({
    hostaddr,
    port,
    ...(standby && { standby_hostaddr: standby.hostaddr, standby_port: standby.port }),
    tls,
    path,
    user_name: user,
  }),
  publicAddress: ({ hostaddr, port, user }) => ({ hostaddr, port, user }),
  open: async (address) => new (await import('./hdfs-vault.ts')).HdfsVault(address),
});
