import { urlHost } from '../../core/url-host.ts';
import { defineStorageKind } from '../storage-kind.ts';
import { required, webHost, type StorageRequest } from '../storage-request.ts';
import { S3Address } from './address.ts';

function addressOf(request: StorageRequest): S3Address {
  const hasKey = request.user_name !== undefined || request.passwd !== undefined;
  const keyFields = hasKey ? (['user_name', 'passwd'] as const) : [];
  const { hostaddr, bucket, user_name, passwd } = required(request, ['hostaddr', 'bucket', ...keyFields]);
  const { port = 443, path = '', region = 'us-east-1', tls = true } = request;
  return {
    kind: 's3',
    endpoint: `${tls ? 'https' : 'http'}://${urlHost(webHost('hostaddr', hostaddr))}:${String(port)}`,
    region,
    bucket,
    path: path.replaceAll(/^\/+|\/+$/g, ''),
    ...(hasKey && { accessKey: user_name, secretKey: passwd }),
  };
}

function serverOf(endpoint: string): { readonly hostaddr: string; readonly port: number } {
  const { hostname, port, protocol } = new URL(endpoint);
  return { hostaddr: hostname, port: Number(port || (protocol === 'https:' ? 443 : 80)) };
}

/** A bucket of Amazon S3, Ceph and others with the same protocol. */
export const s3Kind = defineStorageKind({
  storageTypes: ['S3', 'CEPH'],
  meaning: 'S3 and CEPH: a bucket',
  schema: S3Address,
  addressOf,
  requestOf({ endpoint, bucket, path, region, accessKey, secretKey }) {
    const { hostaddr, port } = serverOf(endpoint);
    return {
      hostaddr: hostaddr.replace(/^\[(.*)\]$/, '$1'),
      port,
      tls: endpoint.startsWith('https:'),
      bucket,
      path,
      region,
      ...(accessKey !== undefined && { user_name: accessKey }),
      ...(secretKey !== undefined && { passwd: secretKey }),
    };
  },
  publicAddress: ({ endpoint }) => ({ ...serverOf(endpoint), user: null }),
  open: async (address) => new (await import('./s3-vault.ts')).S3Vault(address),
});
