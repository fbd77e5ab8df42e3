import type { BackupStorage } from '../../../../control/catalog/backups/backup-storages.ts';
import type { JsonObject } from '../../../../base/core/json.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import type { OperationHost } from '../../../../base/client/agent-operation.ts';
import type { StepContext } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { VaultAddress } from '../../../../base/vault/address.ts';

/**
 * The storage with this name, or the first one without a name.
 * @throws KlusterError no_backup_storage
 */
export async function requirePlace(
  { catalog }: Services,
  name: string | undefined,
  signal?: AbortSignal,
): Promise<BackupStorage> {
  const found = await catalog.database.read((sql) => catalog.backupStorages.find(sql, name), signal);
  if (found !== undefined) return found;
  const which =
    name === undefined ? 'no backup storage is registered' : `there is no backup storage named ${name}`;
  throw new KlusterError('no_backup_storage', which);
}

/**
 * The storage with this name. Without one, that of the cluster's newest backup, because daily backups follow the last one.
 * @throws KlusterError no_backup_storage
 */
export async function placeOfCluster(
  services: Services,
  cluster: ClusterId,
  name: string | undefined,
  signal?: AbortSignal,
): Promise<BackupStorage> {
  const { database, backups, backupStorages } = services.catalog;
  if (name !== undefined) return requirePlace(services, name, signal);
  const used = await database.read(
    async (sql) => backupStorages.find(sql, (await backups.list(sql, cluster))[0]?.storage),
    signal,
  );
  return used ?? requirePlace(services, undefined, signal);
}

/** A backup storage as agents' operations expect it. */
export interface PlaceOrder {
  /** Name of the storage. */
  readonly storage: string;
  readonly folder: string;
  /** The cluster whose key encrypts the data; null without encryption. */
  readonly keyOf: ClusterId | null;
}

/**
 * The storage as agents' operations expect it, with credentials that only `host` can decrypt.
 * @throws KlusterError no_backup_storage
 */
export async function sealedPlace(
  { services, signal }: Pick<StepContext<Services>, 'services' | 'signal'>,
  host: OperationHost,
  { storage, folder, keyOf }: PlaceOrder,
): Promise<JsonObject> {
  const { address } = await requirePlace(services, storage, signal);
  const { database, backupKeys } = services.catalog;
  const key =
    keyOf === null ? null : (await database.read((sql) => backupKeys.require(sql, keyOf), signal)).key;
  return sealPlace(host, { address, folder, key });
}

export function sealPlace(
  host: OperationHost,
  place: {
    readonly address: VaultAddress;
    readonly folder: string;
    readonly key: Buffer | null;
  },
): JsonObject {
  const { address, folder, key } = place;
  return {
    sealedAddress: host.seal('vault-address', JSON.stringify(address)),
    folder,
    sealedKey: key === null ? null : host.seal('vault-address', key.toString('base64url')),
  };
}
