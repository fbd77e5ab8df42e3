import { defineStorageKind } from '../storage-kind.ts';
import { absolute, required } from '../storage-request.ts';
import { DirectoryAddress } from './address.ts';

/** A local or mounted directory. */
export const directoryKind = defineStorageKind({
  storageTypes: ['LOCAL', 'EBS', 'OTHER'],
  meaning: 'LOCAL, EBS and OTHER: a directory that all machines share, such as a mounted file system',
  schema: DirectoryAddress,
  addressOf: (request): DirectoryAddress => ({
    kind: 'directory',
    path: absolute(required(request, ['path']).path),
  }),
  requestOf: ({ path }) => ({ path }),
  publicAddress: () => ({ hostaddr: null, port: null, user: null }),
  open: async (address) => new (await import('./directory-vault.ts')).DirectoryVault(address),
});
