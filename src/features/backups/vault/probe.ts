import { randomBytes, randomUUID } from 'node:crypto';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { patientPolicy, type RepetitionPolicy } from './repeating-vault.ts';
import type { Vault } from '../../../base/vault/vault.ts';

const folder = 'probe';
/** The object and the part are larger than one reply of any protocol. */
const probeBytes = 1_100_000;
const part = { offset: 1000, length: 600_000 };

/** An operator waits for the result, and a wrong address is more likely than a short fault. */
export const probePolicy: RepetitionPolicy = { ...patientPolicy, attempts: 3 };

/**
 * Tests all operations that backups need, and deletes the test object.
 * @throws KlusterError vault_refused, vault_unreachable
 */
export async function probeVault(vault: Vault, signal: AbortSignal): Promise<void> {
  const name = `${folder}/${randomUUID()}`;
  const content = randomBytes(probeBytes);
  const refusal = (why: string): KlusterError =>
    new KlusterError('vault_refused', `${vault.description}: ${why}`);
  await vault.put(name, content, signal);
  try {
    const whole = await vault.get(name, signal);
    const found = await vault.get(name, signal, part);
    if (
      whole?.equals(content) !== true ||
      found?.equals(content.subarray(part.offset, part.offset + part.length)) !== true
    )
      throw refusal('a test file has a different content when it is read');
    const listed = await vault.list(folder, signal);
    if (!listed.some((object) => object.name === name && object.size === probeBytes))
      throw refusal('a test file is missing in the list of files');
  } finally {
    await vault.remove(name, signal);
  }
}
