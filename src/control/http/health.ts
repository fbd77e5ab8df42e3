import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import type { ServerOptions } from './options.ts';

export const healthPath = '/healthz';

/** In ms. */
const probeDeadlineMs = 1000;

const health = Type.Object({
  status: Type.Unsafe<string>({ type: 'string', enum: ['ok', 'unavailable'] }),
  leader: Type.Boolean(),
  metadata: Type.Unsafe<string>({ type: 'string', enum: ['ok', 'unreachable', 'unknown'] }),
});

/**
 * Answers 200 if this manager can answer requests, otherwise 503. The leader needs the metadata database for
 * this, a follower needs the leader. Needs no credentials and returns no other data.
 */
export function addHealth<Services>(app: FastifyInstance, server: ServerOptions<Services>): void {
  app.get(
    healthPath,
    {
      config: { plainHttp: true },
      schema: {
        tags: ['operation'],
        summary: 'Health',
        security: [],
        response: { 200: health, 503: health },
      },
    },
    async (request, reply) => {
      const leader = server.leadership.isLeader();
      if (!leader && server.others?.exist === true) {
        const hasLeader = await server.others.hasLeader();
        if (!hasLeader) reply.code(503);
        return { status: hasLeader ? 'ok' : 'unavailable', leader, metadata: 'unknown' };
      }
      try {
        await server.probeMetadata(AbortSignal.timeout(probeDeadlineMs));
        return { status: 'ok', leader, metadata: 'ok' };
      } catch (error) {
        request.log.warn(
          { reason: errorText(error) },
          'the metadata database does not answer the health check',
        );
        reply.code(503);
        return { status: 'unavailable', leader, metadata: 'unreachable' };
      }
    },
  );
}
