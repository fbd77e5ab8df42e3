import { queryOptions } from '@tanstack/react-query';
import type { Json } from '../../../src/base/core/json.ts';
import { client } from './client.ts';

/** What a request would do now. Never cached, because the state may change at any moment. */
export const previewQuery = (type: string, paras: Readonly<Record<string, Json>>) =>
  queryOptions({
    queryKey: ['preview', type, paras],
    queryFn: ({ signal }) => client.preview({ job_type: type, paras: { ...paras } }, { signal }),
    staleTime: 2000,
    retry: false,
  });
