import type { FastifyRequest } from 'fastify';
import { errorText, type KlusterError } from '../../base/core/errors/kluster-error.ts';
import { withoutTokens } from '../../base/core/parameters/secrecy.ts';
import type { Caller } from './access.ts';
import { CallerGone } from './caller-gone.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** Null until it has been logged. */
    failure: KlusterError | null;
    /** Owner of the token, or the system user. Empty if no authentication is needed. */
    caller: Caller;
  }
}

/** Options for the logger: these fields are never written, even if code logs a request or its parameters. */
export const logRedaction = {
  paths: [
    'authorization',
    'headers.authorization',
    'req.headers.authorization',
    '*.password',
    '*.computer_password',
    '*.computer_pwd',
    '*.passwd',
    '*.private_key',
    '*.token',
    '*.secret',
    '*.backup_encrypt_key',
  ],
  censor: '********',
};

/**
 * Logs one line for each failed request. Headers, query and body are not logged. The message gives the
 * reason, and messages never contain secrets.
 */
export function logFailure(request: FastifyRequest, error: KlusterError): void {
  if (request.failure !== null || error.cause instanceof CallerGone) return;
  request.failure = error;
  const [path] = withoutTokens(request.url).split('?', 1);
  const line = {
    method: request.method,
    path,
    kind: error.kind,
    code: error.code,
    reason: withoutTokens(errorText(error)),
  };
  if (error.status === 500) request.log.error({ ...line, stack: error.stack }, 'request failed');
  else request.log.warn(line, 'request refused');
}

/** Logs who has created which job. Other successful requests are not logged. */
export function logAccepted(
  request: FastifyRequest,
  job: { readonly id: number; readonly jobType: string },
): void {
  const { caller, ip } = request;
  // A forwarded request comes from another manager.
  const from = caller.from ?? ip;
  const by = caller.name;
  request.log.info({ job: job.id, jobType: job.jobType, ...(by === '' ? {} : { by }), from }, 'job accepted');
}
