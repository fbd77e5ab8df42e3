import Type from 'typebox';
import type { FoundBackups } from '../../core/operations.ts';
import { SealedAddress } from '../../core/operations.ts';
import { seal, unseal } from '../../../trust/core/seal.ts';
import { findDescriptions } from '../../vault/descriptions.ts';
import { withVault } from './backup-place.ts';
import { defineOperation } from '../../../agent/operations/operation.ts';

/** Lists the backups in a storage, from any installation. */
export const findBackupsOperation = defineOperation({
  name: 'find-backups',
  request: Type.Object({
    sealedAddress: SealedAddress,
    /** The passphrase for encrypted backups; null: only unencrypted backups can be read. */
    sealedText: Type.Union([Type.String(), Type.Null()]),
  }),
  subject: () => 'find-backups',
  async run({ signal, secret }, { sealedAddress, sealedText }) {
    const text = sealedText === null ? null : unseal(secret, 'backup-key', sealedText);
    const found = await withVault(sealedAddress, secret, (vault) => findDescriptions(vault, text, signal));
    return found.map(({ folder, description, reason, key, lock }): FoundBackups => {
      const opened =
        key === null || lock === null
          ? null
          : JSON.stringify({ key: key.toString('base64'), lock: lock.toString('base64') });
      const sealedKey = opened === null ? null : seal(secret, 'backup-key', opened);
      return { folder, description, reason, sealedKey };
    });
  },
});
