import type { FastifyReply } from 'fastify';
import { sharedAbort } from '../../base/core/shared-abort.ts';

export class CallerGone extends Error {
  override readonly name = 'CallerGone';
}

/** Aborted if the connection closes before the reply has been sent. */
export function callerGone(reply: FastifyReply): AbortSignal {
  const controller = sharedAbort();
  reply.raw.once('close', () => {
    if (!reply.raw.writableFinished) controller.abort(new CallerGone('the caller closed the connection'));
  });
  return controller.signal;
}
