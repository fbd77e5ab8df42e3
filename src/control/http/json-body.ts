import { isUtf8 } from 'node:buffer';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { decodeJson } from '../../base/core/json-text.ts';
import type { Json } from '../../base/core/json.ts';

/** In bytes. */
export const bodyLimit = 1024 * 1024;

/** Parses the JSON body of a request. Throws `bad_request` with the reason. */
export function parseJsonBody(body: Buffer): Json {
  if (body.length === 0) throw new KlusterError('bad_request', 'The request body is empty');
  if (!isUtf8(body)) throw new KlusterError('bad_request', 'The request body is not UTF-8 text');
  const decoded = decodeJson(body.toString('utf8').replace(/^\uFEFF/, ''));
  if ('value' in decoded) return decoded.value;
  throw new KlusterError('bad_request', `The request body ${decoded.problem}`);
}
