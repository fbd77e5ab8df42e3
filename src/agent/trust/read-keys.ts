import { readFile } from 'node:fs/promises';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import {
  installationSecrets,
  isMachineKeys,
  machineKeys,
  parseMachineKeys,
  type MachineKeys,
} from '../../base/core/trust/machine-keys.ts';
import { savedText } from '../../base/core/saved-text.ts';

const leastSecretLength = 16;

export interface AgentSecrets {
  readonly keys: MachineKeys;
  /** The secret of the installation, on a machine that has it. */
  readonly installationSecret?: string;
}

/**
 * Reads the keys of this machine. A machine with a manager has the secret of the installation instead, from which its
 * keys are derived.
 * @param hostaddr default: the address for which the keys were made, or 127.0.0.1
 * @throws KlusterError configuration
 */
export async function readKeys(path: string, hostaddr?: string): Promise<AgentSecrets> {
  const text = savedText(
    await readFile(path).catch((error: unknown) => {
      throw new KlusterError(
        'configuration',
        `The keys of this machine cannot be read: ${errorText(error)}`,
        {
          cause: error,
        },
      );
    }),
  ).trim();
  if (isMachineKeys(text)) {
    const keys = parseMachineKeys(text);
    if (hostaddr === undefined || keys.hostaddr === hostaddr) return { keys };
    throw new KlusterError(
      'configuration',
      `The keys in ${path} are for ${keys.hostaddr}, but this agent has the address ${hostaddr}`,
    );
  }
  const { first, present } = installationSecrets(text);
  if (first.length >= leastSecretLength) {
    const keys = machineKeys(present, hostaddr ?? '127.0.0.1', [], first);
    return { keys, installationSecret: first };
  }
  const least = String(leastSecretLength);
  throw new KlusterError('configuration', `The secret in ${path} has fewer than ${least} characters`);
}
