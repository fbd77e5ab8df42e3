import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { callerGone } from '../caller-gone.ts';
import type { ServerOptions } from '../options.ts';
import { requireRole } from '../roles.ts';
import * as schemas from './schemas.ts';

const tags = ['audit'];
const errors = schemas.errorResponses;

/** `/audit`: who has requested which change. For administrators. */
export function addAuditRoutes<Services>(app: FastifyInstance, { audit }: ServerOptions<Services>): void {
  app.get<{ Querystring: Type.Static<typeof schemas.auditQuery> }>(
    '/audit',
    {
      schema: {
        tags,
        summary: 'Who has requested which change, with the result; newest first',
        querystring: schemas.auditQuery,
        response: { 200: Type.Object({ entries: Type.Array(schemas.auditEntry) }), ...errors },
      },
    },
    async (request) => {
      requireRole(request, 'admin', 'read the audit log');
      const { limit, before = Number.MAX_SAFE_INTEGER } = request.query;
      return { entries: await audit.list({ limit, before }) };
    },
  );
  app.get(
    '/audit/verdict',
    {
      schema: {
        tags,
        summary: 'Whether the audit log is unchanged',
        response: { 200: schemas.auditVerdict, ...errors },
      },
    },
    async (request, reply) => {
      requireRole(request, 'admin', 'verify the audit log');
      return audit.verify(callerGone(reply));
    },
  );
}
