import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { archiveName } from '../../../base/core/api/diagnostics-json.ts';
import { within } from '../../../base/core/timing.ts';
import { audited } from '../audited.ts';
import type { AuditLog, ServerOptions } from '../options.ts';
import { requireRole } from '../roles.ts';
import { diagnosticsRequest } from './diagnostics-request.ts';
import { errorResponses } from './schemas.ts';

const text = (description: string) =>
  Type.Optional(Type.String({ minLength: 1, maxLength: 200, description }));

const querystring = Type.Object({
  cluster: text('id or name; default: all clusters'),
  since: text('a time, or a duration before now such as 2h; default: as much as the limits allow'),
  log_size: text('how much of the end of each log, up to 16M; default: 2M'),
});

const archive = {
  description: 'A .tar.gz. Its file index.json names what is missing',
  content: { 'application/gzip': { schema: Type.String({ format: 'binary' }) } },
};

/** In ms. The archive is needed most when the metadata database hangs. The entry is then written later, or logged. */
const auditMs = 3000;

/** `/diagnostics`: one archive of logs, settings and findings. For administrators. */
export function addDiagnosticsRoute<Services>(
  app: FastifyInstance,
  { diagnostics, audit: log }: ServerOptions<Services>,
): void {
  if (diagnostics === undefined) return;
  const audit: AuditLog = {
    ...log,
    record: async (entry) => {
      await within(auditMs, log.record(entry));
    },
  };
  app.get<{ Querystring: Type.Static<typeof querystring> }>(
    '/diagnostics',
    {
      exposeHeadRoute: false,
      schema: {
        tags: ['topology'],
        summary: 'An archive of logs, settings and findings, without secrets',
        querystring,
        response: { 200: archive, ...errorResponses },
      },
    },
    async (request, reply) => {
      const { cluster, since, log_size: size } = request.query;
      const paras = { cluster: cluster ?? null, since: since ?? null, log_size: size ?? null };
      const stream = await audited({ request, audit }, { action: 'diagnostics', paras }, () => {
        requireRole(request, 'admin', 'download diagnostics');
        return diagnostics(diagnosticsRequest(request.query));
      });
      return reply
        .type('application/gzip')
        .header('content-disposition', `attachment; filename="${archiveName(new Date())}"`)
        .header('cache-control', 'no-store')
        .send(stream);
    },
  );
}
