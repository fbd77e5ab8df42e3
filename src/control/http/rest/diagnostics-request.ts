import type { DiagnosticsQuery, DiagnosticsRequest } from '../../../base/core/api/diagnostics-json.ts';
import { logBytes } from '../../../base/core/diagnostics/machine-files.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { parseSize } from '../../../base/core/parameters/quantity.ts';
import { periodOf } from './moment.ts';

/** @throws KlusterError bad_request */
export function diagnosticsRequest({ cluster, since, log_size: size }: DiagnosticsQuery): DiagnosticsRequest {
  const bytes = size === undefined ? logBytes.usual : Number(parseSize(size) ?? 0);
  if (bytes < logBytes.least || bytes > logBytes.most)
    throw new KlusterError(
      'bad_request',
      `the size of logs must be from 1K to 16M, such as 500K or 8M, got ${size ?? ''}`,
    );
  return { cluster, since: since === undefined ? undefined : periodOf({ since }).since, logBytes: bytes };
}
