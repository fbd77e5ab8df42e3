import { TLSSocket } from 'node:tls';
import type { FastifyInstance } from 'fastify';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { consolePath } from './console.ts';

/**
 * Refuses plain HTTP when the API has a certificate, except for routes with `plainHttp`. Browsers are sent to HTTPS.
 * Call it before the hooks that read tokens.
 */
export function addTlsCheck(app: FastifyInstance): void {
  app.addHook('onRequest', async (request, reply) => {
    const { config, url = '' } = request.routeOptions;
    if (request.raw.socket instanceof TLSSocket || config.plainHttp === true) return;
    const encrypted = `https://${request.host}`;
    if (url === '/' || url.startsWith(consolePath)) return reply.redirect(encrypted + request.url, 308);
    throw new KlusterError('tls_required', `This API uses HTTPS: send the request to ${encrypted}`);
  });
}
