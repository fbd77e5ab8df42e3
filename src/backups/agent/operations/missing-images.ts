import Type from 'typebox';
import { SealedAddress } from '../../core/operations.ts';
import { withVault } from './backup-place.ts';
import { defineOperation } from '../../../agent/operations/operation.ts';

/** Finds the images that are missing in a backup storage. */
export const missingImagesOperation = defineOperation({
  name: 'missing-images',
  request: Type.Object({
    sealedAddress: SealedAddress,
    images: Type.Array(Type.Object({ folder: Type.String(), image: Type.String() })),
  }),
  subject: () => 'missing-images',
  run: ({ signal, secret }, { sealedAddress, images }) =>
    withVault(sealedAddress, secret, async (vault) => {
      const missing: string[] = [];
      for (const { folder, image } of images) {
        const manifest = `${folder}/images/${image}/manifest`;
        const found = await vault.get(manifest, signal, { offset: 0, length: 1 });
        if (found === null) missing.push(image);
      }
      return missing;
    }),
});
