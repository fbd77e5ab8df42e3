import type { FastifyInstance } from 'fastify';
import { includesRole } from '../../base/core/api/roles.ts';
import { shownJson } from '../../base/core/user-values.ts';
import type { Caller } from './access.ts';

/** Values are for callers who can read the data anyway, with the SQL console. */
export const seesValues = (caller: Caller | undefined): boolean =>
  caller !== undefined && includesRole(caller.role, 'operator');

/** Puts the values of users back into every reply for such callers, and removes them from all others. */
export function addUserValues(app: FastifyInstance): void {
  app.addHook('onSend', (request, reply, payload, done) => {
    const isJson = typeof payload === 'string' && String(reply.getHeader('content-type')).includes('json');
    done(null, isJson ? shownJson(payload, seesValues(request.caller)) : payload);
  });
}
