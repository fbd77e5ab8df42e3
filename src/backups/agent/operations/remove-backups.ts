import Type from 'typebox';
import { SealedAddress } from '../../core/operations.ts';
import { withVault } from './backup-place.ts';
import { defineOperation } from '../../../agent/operations/operation.ts';

/** Deletes everything in some folders of a backup storage. */
export const removeBackupsOperation = defineOperation({
  name: 'remove-backups',
  request: Type.Object({
    sealedAddress: SealedAddress,
    folders: Type.Array(Type.String({ minLength: 1, maxLength: 400 })),
  }),
  subject: () => 'remove-backups',
  async run({ signal, secret, report }, { sealedAddress, folders }) {
    await withVault(sealedAddress, secret, async (vault) => {
      for (const folder of folders) {
        const objects = await vault.list(folder, signal);
        for (const [index, { name }] of objects.entries()) {
          report({ doing: 'removing', done: index, total: objects.length });
          await vault.remove(name, signal);
        }
      }
    });
    return null;
  },
});
