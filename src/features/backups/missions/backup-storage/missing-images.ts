import Type, { type Static } from 'typebox';
import { Parse } from 'typebox/value';
import { runOnce, type OperationHost } from '../../../../base/client/agent-operation.ts';
import type { VaultAddress } from '../../../../base/vault/address.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { ImageNames } from '../../core/operations.ts';

export type ImageName = Static<typeof ImageNames>[number];

/** The names of the images of these backups that are not at the address. */
export function missingImages(
  { metadata }: Services,
  address: VaultAddress,
  backups: readonly { readonly images: readonly ImageName[] }[],
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  const images = backups.flatMap((one) => one.images);
  return missingAt(metadata.operations, address, images, signal);
}

/** The names of the images that this host does not find at the address. */
export async function missingAt(
  host: OperationHost,
  address: VaultAddress,
  wanted: readonly ImageName[],
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  const images = wanted.map(({ folder, image }) => ({ folder, image }));
  const sealedAddress = host.seal('vault-address', JSON.stringify(address));
  const order = { name: 'missing-images', kind: 'missing-images', request: { sealedAddress, images } };
  return new Set(Parse(Type.Array(Type.String()), await runOnce(host, order, signal)));
}
