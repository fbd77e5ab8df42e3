import Type from 'typebox';
import { Parse } from 'typebox/value';
import { runOnce } from '../../../../base/client/agent-operation.ts';
import { tableCopiesFolder } from '../../../../base/core/backups/folders.ts';
import type { VaultAddress } from '../../../../base/vault/address.ts';
import type { StoredCopies } from '../../../../control/catalog/backups/table-backups.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { tableCopiesLock, tableCopyId } from '../../core/table-copy-names.ts';
import { isUnknownOperation } from './same-storage.ts';

/** Tables of existing clusters. Their copies stay in this storage also when the backups of the cluster go elsewhere. */
export const copiesIn = (
  { catalog }: Services,
  storage: string,
  signal?: AbortSignal,
): Promise<readonly StoredCopies[]> =>
  catalog.database.read((sql) => catalog.tableBackups.inStorage(sql, storage), signal);

/** A running logical_backup would record a copy in a place that is no longer known. */
export async function locksOfCopies(services: Services, storage: string): Promise<readonly string[]> {
  const copies = await copiesIn(services, storage);
  return [...new Set(copies.map(({ clusterId }) => tableCopiesLock(clusterId)))];
}

const mostNames = 10;

/** For messages. */
export function copiesText(copies: readonly StoredCopies[]): string {
  const names = copies.slice(0, mostNames).map(({ tables, clusterName }) => `${tables} of ${clusterName}`);
  const more = copies.length - names.length;
  return names.join(', ') + (more > 0 ? ` and ${String(more)} more` : '');
}

/** The tables whose newest copy is not at the address. After a failed attempt it is unknown, and any copy counts. */
export async function missingCopies<
  Copies extends Pick<StoredCopies, 'clusterName' | 'tables' | 'job' | 'state'>,
>(
  { metadata: { operations }, installationSecret }: Services,
  address: VaultAddress,
  copies: readonly Copies[],
  signal: AbortSignal,
): Promise<readonly Copies[]> {
  if (copies.length === 0) return [];
  const foldersOf = (one: Copies): readonly string[] =>
    [false, true].map((isEncrypted) => tableCopiesFolder(installationSecret, { ...one, isEncrypted }));
  const sealedAddress = operations.seal('vault-address', JSON.stringify(address));
  const request = { sealedAddress, folders: copies.flatMap(foldersOf) };
  const order = { name: 'find-copies', kind: 'find-copies', request };
  const answer = await runOnce(operations, order, signal).catch((error: unknown) => {
    if (isUnknownOperation(error)) return null;
    throw error;
  });
  if (answer === null) return [];
  const found = Parse(Type.Record(Type.String(), Type.Array(Type.String())), answer);
  return copies.filter((one) => {
    const ids = foldersOf(one).flatMap((folder) => found[folder] ?? []);
    return one.state === 'done' ? !ids.includes(tableCopyId(one.job)) : ids.length === 0;
  });
}
