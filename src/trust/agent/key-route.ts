import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { parseMachineKeys, type MachineKeys } from '../core/machine-keys.ts';
import type { MachineCertificate } from '../engines/machine-certificate.ts';
import type { AcceptedKeys } from './accepted-keys.ts';
import { parseBody } from '../../agent/bodies.ts';

const KeysBody = Type.Object({ letter: Type.String({ maxLength: 10_000, pattern: '^[\\w-]+\\.[\\w-]+$' }) });

/**
 * How the machine gets keys that replace its present ones. They are encrypted for the private key of the machine: somebody
 * who has the present keys must not learn the new ones.
 */
export function addKeyRoute(
  server: FastifyInstance,
  { machine, keys }: { readonly machine: MachineCertificate; readonly keys: AcceptedKeys },
): void {
  const opened = async (letter: string): Promise<MachineKeys> => {
    try {
      return parseMachineKeys(await machine.open('machine-keys', letter));
    } catch (error) {
      const reason = 'the keys are encrypted for another machine, or were altered';
      throw new KlusterError('bad_request', reason, { cause: error });
    }
  };
  server.put('/v1/keys', async ({ body }) => {
    await keys.add(await opened(parseBody(KeysBody, body).letter));
    return {};
  });
}
