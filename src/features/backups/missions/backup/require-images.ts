import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { missingImages, type ImageName } from '../backup-storage/missing-images.ts';
import { sharingAdvice } from '../backup-storage/same-storage.ts';
import { requirePlace } from './place.ts';

/**
 * The manager that writes the list must find the new images. The test before the storing does not prove this: a machine may not
 * have answered, a mount may have gone, or another manager may lead now.
 * @throws KlusterError backups_not_found, which steps retry, because a network file system may show files late
 */
export async function requireImages(
  { services, signal }: Pick<Context, 'services' | 'signal'>,
  storage: string,
  images: readonly (ImageName & { readonly name: string })[],
): Promise<void> {
  const { address } = await requirePlace(services, storage, signal);
  const missing = await missingImages(services, address, [{ images }], signal);
  if (missing.size === 0) return;
  const names = images.filter(({ image }) => missing.has(image)).map(({ name }) => name);
  throw new KlusterError(
    'backups_not_found',
    `the manager on ${services.metadata.hostaddr} does not find the images that the machines of ${names.join(', ')} have stored in the backup storage ${storage}. ${sharingAdvice}`,
  );
}
