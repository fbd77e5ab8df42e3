import { MachineSecret } from '../catalog/trust/machine-secret.ts';
import { metadataPassword } from '../catalog/trust/metadata-passwords.ts';
import type { OutsideRecord } from '../catalog/outside-record.ts';
import type { Home } from './home.ts';
import { storeMetadataPassword } from './metadata-nodes.ts';
import { machineSecret, storeMachineSecret } from './secrets.ts';

/**
 * The secret of the machines, which this home also stores.
 * @param onChange called when managers have other passwords on the metadata servers
 */
export async function openMachineSecret(
  home: Home,
  given: { readonly secret: string; readonly catalogKey: string; readonly outside: OutsideRecord },
  onChange: () => void,
): Promise<MachineSecret> {
  const { secret: first, ...options } = given;
  return new MachineSecret({
    ...options,
    first,
    known: await machineSecret(home),
    store: async (present) => {
      await storeMachineSecret(home, { first, present });
      await storeMetadataPassword(home, metadataPassword(present, 'management'));
      onChange();
    },
  });
}
