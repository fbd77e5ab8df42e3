import type { VaultAddress } from '../../../base/vault/address.ts';
import { storageKinds } from '../../../base/vault/registry.ts';
import { RepeatingVault, type RepetitionPolicy } from './repeating-vault.ts';
import type { Vault } from '../../../base/vault/vault.ts';

/** Does not connect yet. The caller must close the vault. */
export async function openVault(address: VaultAddress, policy?: RepetitionPolicy): Promise<Vault> {
  for (const kind of storageKinds) {
    const vault = await kind.open(address);
    if (vault !== undefined) return new RepeatingVault(vault, policy);
  }
  throw new TypeError(`no kind of storage has addresses of the kind ${address.kind}`);
}
