import type { FastifyRequest } from 'fastify';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { JobSubmission } from '../jobs/directory.ts';

/** `Idempotency-Key`: 1 to 128 printable ASCII characters. */
function idempotencyKeyOf(header: string | readonly string[] | undefined): string | undefined {
  if (header === undefined) return undefined;
  if (typeof header !== 'string' || !/^[\x21-\x7e]{1,128}$/.test(header)) {
    throw new KlusterError('bad_request', 'Idempotency-Key must have 1 to 128 printable ASCII characters');
  }
  return header;
}

/** W3C Trace Context, 3.2: what is not valid is ignored. */
function traceparentOf(header: string | readonly string[] | undefined): string | undefined {
  if (typeof header !== 'string') return undefined;
  const [, trace, span] = /^00-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2}$/.exec(header) ?? [];
  const isValid = [trace, span].every((id) => id !== undefined && !/^0+$/.test(id));
  return isValid ? header : undefined;
}

/** Where the request for a job comes from. */
export function requestOrigin({
  caller,
  headers,
}: FastifyRequest): Pick<JobSubmission, 'submittedBy' | 'idempotencyKey' | 'traceparent'> {
  const idempotencyKey = idempotencyKeyOf(headers['idempotency-key']);
  const traceparent = traceparentOf(headers['traceparent']);
  return {
    submittedBy: caller.name,
    ...(idempotencyKey === undefined ? {} : { idempotencyKey }),
    ...(traceparent === undefined ? {} : { traceparent }),
  };
}
