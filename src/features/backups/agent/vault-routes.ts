import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { sharedAbort } from '../../../base/core/shared-abort.ts';
import { unseal } from '../../../base/core/trust/seal.ts';
import { VaultAddress } from '../../../base/vault/address.ts';
import { openVault } from '../vault/open-vault.ts';
import { probePolicy, probeVault } from '../vault/probe.ts';
import { parseBody } from '../../../agent/bodies.ts';

const ProbeBody = Type.Object({ sealedAddress: Type.String({ maxLength: 100_000, pattern: '^[\\w-]+$' }) });

function opened(secret: string, sealedAddress: string): VaultAddress {
  let text: string;
  try {
    text = unseal(secret, 'vault-address', sealedAddress);
  } catch (error) {
    const reason =
      'sealedAddress cannot be decrypted: manager and agent have different secrets, or it was altered';
    throw new KlusterError('bad_request', reason, { cause: error });
  }
  return parseBody(VaultAddress, JSON.parse(text));
}

/** Access to backup storages. The data never passes through the manager. */
export function addVaultRoutes(server: FastifyInstance, secret: string): void {
  server.post('/v1/vaults/probe', async ({ body }, reply) => {
    const vault = await openVault(opened(secret, parseBody(ProbeBody, body).sealedAddress), probePolicy);
    const gone = sharedAbort();
    reply.raw.once('close', () => {
      gone.abort(new Error('the manager does not wait any more'));
    });
    try {
      await probeVault(vault, gone.signal);
    } finally {
      vault.close();
    }
    return {};
  });
}
