import { useQuery } from '@tanstack/react-query';
import { client } from './client.ts';

/** The role with which applications log in to a cluster; dots while it is unknown. */
export function useApplicationUser(cluster: number): string {
  const { data } = useQuery({
    queryKey: ['application user', cluster],
    queryFn: async ({ signal }) =>
      (await client.cluster(String(cluster), { signal })).application_user ?? null,
    staleTime: ({ state }) => (state.data === null ? 0 : Number.POSITIVE_INFINITY),
  });
  return data ?? '…';
}
