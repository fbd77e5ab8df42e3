import Type from 'typebox';
import Value from 'typebox/value';
import { runOnce } from '../../../client/agent-operation.ts';
import { FoundBackups } from '../../core/operations.ts';
import type { Services } from '../../../jobs/services.ts';
import { storageName } from '../backup-storage/parameters.ts';
import { backupEncryptKey } from './key-parameter.ts';
import { requirePlace } from './place.ts';

/** Parameters that select the storage and decrypt its backups. */
export const findParas = {
  storage: Type.Optional(storageName),
  backup_encrypt_key: Type.Optional(backupEncryptKey),
};
type FindParas = Type.Static<Type.TObject<typeof findParas>>;

/** Lists the backups in a storage, including those of other installations. */
export async function findBackups(
  services: Services,
  { storage, backup_encrypt_key: text }: FindParas,
  signal: AbortSignal,
): Promise<{ readonly storage: string; readonly found: readonly FoundBackups[] }> {
  const { operations: host } = services.metadata;
  const { name, address } = await requirePlace(services, storage, signal);
  const request = {
    sealedAddress: host.seal('vault-address', JSON.stringify(address)),
    sealedText: text === undefined ? null : host.seal('backup-key', text),
  };
  const order = { name: 'find-backups', kind: 'find-backups', request };
  const found = await runOnce(host, order, signal);
  return { storage: name, found: Value.Parse(Type.Array(FoundBackups), found) };
}
