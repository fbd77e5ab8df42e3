import Type from 'typebox';
import type { PublicAddress } from './storage-kind.ts';
import type { StorageRequest } from './storage-request.ts';
import { storageKinds } from './registry.ts';

/** Values of `backup_storage.stype`. */
export const storageTypes = storageKinds.flatMap((kind): readonly StorageType[] => kind.storageTypes);
export type StorageType = (typeof storageKinds)[number]['storageTypes'][number];

/**
 * Address and credentials of a backup storage. Because of the credentials it is always stored and sent
 * encrypted.
 */
export type VaultAddress = ReturnType<(typeof storageKinds)[number]['addressOf']>;
export const VaultAddress = Type.Unsafe<VaultAddress>(Type.Union(storageKinds.map(({ schema }) => schema)));

/** @throws KlusterError invalid_parameters naming every missing field */
export function vaultAddress(request: StorageRequest & { readonly stype: StorageType }): VaultAddress {
  const kind = storageKinds.find(({ storageTypes: own }) => own.some((type) => type === request.stype));
  if (kind === undefined) throw new TypeError(`no kind of storage has the type ${request.stype}`);
  return kind.addressOf(request);
}

/** What the kind of the address answers. */
function ofItsKind<Answer>(
  address: VaultAddress,
  ask: (kind: (typeof storageKinds)[number]) => Answer | undefined,
): Answer {
  for (const kind of storageKinds) {
    const found = ask(kind);
    if (found !== undefined) return found;
  }
  throw new TypeError(`no kind of storage has addresses of the kind ${address.kind}`);
}

/** The address without credentials. */
export const publicAddress = (address: VaultAddress): PublicAddress =>
  ofItsKind(address, (kind) => kind.publicAddress(address));

/** A request that gives this address, with its credentials. */
export const storageRequest = (address: VaultAddress): Omit<StorageRequest, 'stype'> =>
  ofItsKind(address, (kind) => kind.requestOf(address));
