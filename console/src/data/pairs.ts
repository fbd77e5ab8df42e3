import { queryOptions } from '@tanstack/react-query';
import type { PairStatus } from '../../../src/base/client/index.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { client } from './client.ts';
import type { Tone } from './tone.ts';

const refreshMs = 2000;

/** The schemas stay out of the page, because their library is large. */
const isList = (answer: JsonObject | null): answer is { readonly pairs: PairStatus[] } =>
  Array.isArray(answer?.['pairs']);

/** Null for a cluster that is in no pair. */
export const pairQuery = (cluster: number) =>
  queryOptions({
    queryKey: ['pair', cluster],
    queryFn: async ({ signal }): Promise<PairStatus | null> => {
      const request = { job_type: 'list_rcr', paras: { cluster_id: String(cluster) } };
      const { attachment } = await client.submit(request, { signal });
      return isList(attachment) ? (attachment.pairs[0] ?? null) : null;
    },
    refetchInterval: refreshMs,
  });

export function pairTone({ state, reason }: Pick<PairStatus, 'state' | 'reason'>): Tone {
  if (state === 'deposed') return 'bad';
  if (reason !== null) return 'warn';
  return state === 'following' ? 'good' : 'info';
}
