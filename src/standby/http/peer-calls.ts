import { TLSSocket } from 'node:tls';
import type { FastifyInstance } from 'fastify';
import Value from 'typebox/value';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { callerGone } from '../../http/caller-gone.ts';
import type { PairCalls } from '../../http/options.ts';
import { CallEnvelope, peerCallPath } from '../core/peer.ts';

/** The route for the other sides of pairs. The secret in a call stands in place of a token. */
export function addPeerCalls(app: FastifyInstance, pairs: PairCalls): void {
  app.post(peerCallPath, { config: { public: true }, schema: { hide: true } }, (request, reply) => {
    if (!(request.raw.socket instanceof TLSSocket))
      throw new KlusterError('tls_required', 'The sides of a pair talk only through TLS');
    if (!Value.Check(CallEnvelope, request.body))
      throw new KlusterError('bad_request', 'The body is no call of a side of a pair');
    return pairs.answer(request.body, callerGone(reply));
  });
}
