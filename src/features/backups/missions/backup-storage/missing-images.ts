import Type from 'typebox';
import { Parse } from 'typebox/value';
import { runOnce } from '../../../../base/client/agent-operation.ts';
import type { VaultAddress } from '../../../../base/vault/address.ts';
import type { Backup } from '../../../../control/catalog/backups/backups.ts';
import type { Services } from '../../../../control/jobs/services.ts';

/** The names of the images of these backups that are not at the address. */
export async function missingImages(
  { metadata }: Services,
  address: VaultAddress,
  backups: readonly Backup[],
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  const images = backups.flatMap((one) => one.images.map(({ folder, image }) => ({ folder, image })));
  const sealedAddress = metadata.operations.seal('vault-address', JSON.stringify(address));
  const order = { name: 'missing-images', kind: 'missing-images', request: { sealedAddress, images } };
  return new Set(Parse(Type.Array(Type.String()), await runOnce(metadata.operations, order, signal)));
}
