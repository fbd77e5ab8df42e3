import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { parseBody } from '../bodies.ts';
import type { ServerRoutine } from '../server-routine.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { parseMachineKeys, type MachineKeys } from '../../base/core/trust/machine-keys.ts';
import { seal } from '../../base/core/trust/seal.ts';
import type { MachineCertificate } from '../../base/engines/machine-certificate.ts';
import type { AcceptedKeys } from './accepted-keys.ts';

const pem = Type.String({ minLength: 1, maxLength: 10_000, pattern: '^-----BEGIN CERTIFICATE-----\\n' });
const SignedCertificateBody = Type.Object({ certificate: pem, authority: pem });

/**
 * How the machine gets its certificate. Nobody but this agent can make the sealed answer, so nobody else gets a
 * certificate for this machine.
 */
export function addCertificateRoutes(
  server: FastifyInstance,
  {
    machine,
    watch,
    keys,
  }: {
    readonly machine: MachineCertificate;
    readonly watch: ServerRoutine;
    readonly keys: AcceptedKeys;
  },
): void {
  addKeyRoute(server, { machine, keys });
  server.get('/v1/certificate', async () => ({
    sealed: seal(keys.storage, 'machine-certificate', JSON.stringify(await machine.identity())),
  }));
  server.put('/v1/certificate', async ({ body }) => {
    await machine.install(parseBody(SignedCertificateBody, body));
    await watch.check();
    return {};
  });
}

const KeysBody = Type.Object({ letter: Type.String({ maxLength: 10_000, pattern: '^[\\w-]+\\.[\\w-]+$' }) });

/**
 * How the machine gets keys that replace its present ones. They are encrypted for the private key of the machine: somebody
 * who has the present keys must not learn the new ones.
 */
function addKeyRoute(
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
