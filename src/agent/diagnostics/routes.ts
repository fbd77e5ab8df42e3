import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { logBytes } from '../../base/core/diagnostics/machine-files.ts';
import { parseBody } from '../bodies.ts';
import { localFiles, type MachinePlaces } from './local-files.ts';

const Body = Type.Object({
  name: Type.String({ maxLength: 500 }),
  since: Type.Integer({ minimum: 0 }),
  logBytes: Type.Integer({ minimum: logBytes.least, maximum: logBytes.most }),
});

/** `/v1/diagnostics` of `src/base/core/agent-protocol.ts`. */
export function addDiagnosticsRoutes(server: FastifyInstance, places: MachinePlaces): void {
  const files = localFiles(places);
  server.get('/v1/diagnostics', async () => ({ files: await files.list() }));
  server.post('/v1/diagnostics/file', ({ body }) => files.read(parseBody(Body, body)));
}
