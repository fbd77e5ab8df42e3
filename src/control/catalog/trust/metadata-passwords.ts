import { markOf } from '../../../base/core/trust/machine-keys.ts';
import { derivedPassword } from '../../../base/core/trust/seal.ts';
import type { Credential } from './credentials.ts';

/**
 * Managers derive the passwords of their accounts on the metadata servers from the secret of the machines. So all of them
 * have the new ones at the same moment when this secret is replaced.
 */
export const metadataPassword = (
  machineSecret: string,
  purpose: 'management' | 'monitor' | 'replication',
): string => derivedPassword(machineSecret, `metadata-${purpose}`);

/** The administrator's account with its present password: a random one until the secret is replaced for the first time. */
export const metadataManagement = (
  { user, password, tlsOf }: Credential,
  machineSecret: { readonly present: string },
): Credential => ({
  user,
  get password() {
    const { present } = machineSecret;
    return markOf(present) === '' ? password : metadataPassword(present, 'management');
  },
  ...(tlsOf && { tlsOf }),
});
