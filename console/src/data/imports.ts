import { queryOptions } from '@tanstack/react-query';
import type { JsonObject } from '../../../src/base/core/json.ts';
import type { CheckReport } from '../../../src/features/imports/core/findings.ts';
import type { ImportStatus } from '../../../src/base/core/imports/import-status.ts';
import { client } from './client.ts';

const refreshMs = 2000;

/** The schemas stay out of the page, because their library is large. */
const isList = (answer: JsonObject | null): answer is { readonly imports: ImportStatus[] } =>
  Array.isArray(answer?.['imports']);

/** Whether the attachment of a job is the result of a check. */
export const isReport = (attachment: JsonObject | null): attachment is CheckReport =>
  Array.isArray(attachment?.['findings']) && Array.isArray(attachment['tables']);

/** Newest first. */
export const importsQuery = (cluster: number) =>
  queryOptions({
    queryKey: ['imports', cluster],
    queryFn: async ({ signal }): Promise<readonly ImportStatus[]> => {
      const request = { job_type: 'list_imports', paras: { cluster_id: String(cluster) } };
      const { attachment } = await client.submit(request, { signal });
      return isList(attachment) ? attachment.imports : [];
    },
    refetchInterval: refreshMs,
  });
