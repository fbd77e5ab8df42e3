import { useQuery, type UseQueryResult } from '@tanstack/react-query';
import { useParams } from '@tanstack/react-router';
import type { TopologyJson } from '../../../src/base/client/index.ts';
import { topologyQuery } from './queries.ts';

/**
 * All clusters, and every node of the cluster that the page is about. All parts of a page read the same answer, so
 * they never contradict each other.
 */
export function useTopology(): UseQueryResult<TopologyJson> {
  const { cluster = '' } = useParams({ strict: false });
  return useQuery(topologyQuery(/^\d{1,9}$/.test(cluster) ? Number(cluster) : null));
}
