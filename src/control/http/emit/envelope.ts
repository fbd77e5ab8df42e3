import type { IncomingMessage } from 'node:http';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { isJsonObject, type Json, type JsonObject } from '../../../base/core/json.ts';
import { bodyLimit } from '../json-body.ts';

/** The fields of a request to Emit, apart from its parameters. */
export interface Envelope {
  readonly jobType: string;
  /** As sent; empty if missing. Only get_status uses it. */
  readonly jobId: string;
  readonly userName: string;
  readonly paras: Json | undefined;
  /** The whole request. */
  readonly request: JsonObject;
}

const jobTypeLimit = 64;
const userNameLimit = 128;

/** Clients send text fields as text, numbers or booleans. All other values count as missing. */
function lenientText(value: Json | undefined): string {
  if (typeof value === 'string') return value;
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : '';
}

function own(object: JsonObject, key: string): Json | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

/** Ignores `version`, `ver`, `timestamp` and unknown keys, because existing clients send them. */
export function parseEnvelope(request: Json): Envelope {
  if (!isJsonObject(request)) {
    throw new KlusterError('bad_request', 'The request body must be a JSON object');
  }
  const jobType = lenientText(own(request, 'job_type')).trim();
  if (jobType === '') {
    throw new KlusterError('bad_request', 'job_type is missing; an example is "create_cluster"');
  }
  if (jobType.length > jobTypeLimit) {
    throw new KlusterError('bad_request', `job_type is longer than ${String(jobTypeLimit)} characters`);
  }
  return {
    jobType,
    jobId: lenientText(own(request, 'job_id')).trim(),
    userName: checkedUserName(lenientText(own(request, 'user_name'))),
    paras: own(request, 'paras'),
    request,
  };
}

export function checkedUserName(userName: string): string {
  if (userName.length > userNameLimit) {
    throw new KlusterError('bad_request', `user_name is longer than ${String(userNameLimit)} characters`);
  }
  if (/[\0\p{Surrogate}]/u.test(userName)) {
    throw new KlusterError('bad_request', 'user_name contains control characters');
  }
  return userName;
}

/** In bytes; this much of a body that is too large is still received, so that its sender reads the reply. */
const discardLimit = 64 * bodyLimit;

/**
 * Reads the whole body, regardless of its content type. If it is too large, it is discarded and refused at
 * its end, or the connection is closed if it does not end.
 */
export function readBody(request: IncomingMessage): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let received = 0;
    const tooLarge = (): KlusterError =>
      new KlusterError('body_too_large', `The request body is larger than ${String(bodyLimit)} bytes`);
    request.on('data', (chunk: Buffer) => {
      received += chunk.length;
      if (received <= bodyLimit) chunks.push(chunk);
      else chunks.length = 0;
      if (received > discardLimit) {
        reject(tooLarge());
        request.destroy();
      }
    });
    request.on('end', () => {
      if (received > bodyLimit) reject(tooLarge());
      else resolve(chunks.length === 1 && chunks[0] !== undefined ? chunks[0] : Buffer.concat(chunks));
    });
    request.on('error', () => {
      reject(
        new KlusterError('bad_request', 'The connection was closed before the whole request had arrived'),
      );
    });
  });
}
