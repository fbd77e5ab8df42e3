import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { seal } from '../core/seal.ts';
import type { MachineCertificate } from '../engines/machine-certificate.ts';
import type { AcceptedKeys } from './accepted-keys.ts';
import { parseBody } from '../../agent/bodies.ts';
import type { ServerRoutine } from '../../agent/server-routine.ts';
import { addKeyRoute } from './key-route.ts';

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
