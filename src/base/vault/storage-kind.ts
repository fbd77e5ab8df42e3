import type { Static, TSchema } from 'typebox';
import { Check } from 'typebox/value';
import type { StorageRequest } from './storage-request.ts';
import type { Vault } from './vault.ts';

/** What consoles see of an address. */
export interface PublicAddress {
  readonly hostaddr: string | null;
  readonly port: number | null;
  readonly user: string | null;
}

interface Definition<Schema extends TSchema, StorageType extends string> {
  /** Values of `stype` in the API, and in the column `backup_storage.stype`. */
  readonly storageTypes: readonly StorageType[];
  /** What these types mean, for the description of the API. */
  readonly meaning: string;
  /** Address and credentials, with a literal `kind`. */
  readonly schema: Schema;
  /** @throws KlusterError invalid_parameters naming every missing field */
  readonly addressOf: (request: StorageRequest) => Static<Schema>;
  /** The reverse of `addressOf`, with the credentials. */
  readonly requestOf: (address: Static<Schema>) => Omit<StorageRequest, 'stype'>;
  readonly publicAddress: (address: Static<Schema>) => PublicAddress;
  /** Loads the library of this kind of storage. Does not connect yet. */
  readonly open: (address: Static<Schema>) => Promise<Vault>;
}

/** A kind of backup storage. Its folder and one line in `registry.ts` are all that Kluster needs to use it. */
export interface StorageKind<Schema extends TSchema, StorageType extends string> extends Pick<
  Definition<Schema, StorageType>,
  'storageTypes' | 'meaning' | 'schema' | 'addressOf'
> {
  /** Undefined if the address belongs to another kind. */
  requestOf(address: unknown): Omit<StorageRequest, 'stype'> | undefined;
  /** Undefined if the address belongs to another kind. */
  publicAddress(address: unknown): PublicAddress | undefined;
  /** Undefined if the address belongs to another kind. */
  open(address: unknown): Promise<Vault> | undefined;
}

export function defineStorageKind<Schema extends TSchema, const StorageType extends string>(
  kind: Definition<Schema, StorageType>,
): StorageKind<Schema, StorageType> {
  const { schema } = kind;
  return {
    ...kind,
    requestOf: (address) => (Check(schema, address) ? kind.requestOf(address) : undefined),
    publicAddress: (address) => (Check(schema, address) ? kind.publicAddress(address) : undefined),
    open: (address) => (Check(schema, address) ? kind.open(address) : undefined),
  };
}
