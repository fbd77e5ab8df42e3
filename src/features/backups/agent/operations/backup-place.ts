import type { Static } from 'typebox';
import type { BackupPlace } from '../../core/operations.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { unseal } from '../../../../base/core/trust/seal.ts';
import { VaultAddress } from '../../../../base/vault/address.ts';
import type { ImagePlace } from '../../vault/image/image-store.ts';
import { openVault } from '../../vault/open-vault.ts';
import type { RepetitionPolicy } from '../../vault/repeating-vault.ts';
import type { Vault } from '../../../../base/vault/vault.ts';
import { parseBody } from '../../../../agent/bodies.ts';

/**
 * Opens the vault for `work` and closes it afterwards.
 * @throws KlusterError bad_request when its address was encrypted with another secret
 */
export async function withVault<T>(
  sealedAddress: string,
  secret: string,
  work: (vault: Vault) => Promise<T>,
  policy?: RepetitionPolicy,
): Promise<T> {
  const address = parseBody(VaultAddress, JSON.parse(opened(secret, sealedAddress)));
  const vault = await openVault(address, policy);
  try {
    return await work(vault);
  } finally {
    vault.close();
  }
}

/**
 * Opens the place for `work` and closes it afterwards.
 * @throws KlusterError bad_request when it was encrypted with another secret
 */
export async function withBackupPlace<T>(
  { sealedAddress, folder, sealedKey }: Static<typeof BackupPlace>,
  secret: string,
  work: (place: ImagePlace) => Promise<T>,
  policy?: RepetitionPolicy,
): Promise<T> {
  const key = sealedKey === null ? null : Buffer.from(opened(secret, sealedKey), 'base64url');
  return withVault(sealedAddress, secret, (vault) => work({ vault, folder, key }), policy);
}

function opened(secret: string, sealed: string): string {
  try {
    return unseal(secret, 'vault-address', sealed);
  } catch (error) {
    const reason =
      'the backup storage cannot be decrypted: manager and agent have different secrets, or it was altered';
    throw new KlusterError('bad_request', reason, { cause: error });
  }
}
