import { queryOptions } from '@tanstack/react-query';
import type { ClusterMapJson, KnownNodeJson } from '../../../src/base/client/index.ts';
import { client } from './client.ts';

/** Figures of the last second by address of the node. */
export type LiveFigures = ReadonlyMap<string, Readonly<Record<string, number | null>>>;

/** Reading them costs each server a little, so maps of large clusters do without. */
const mostNodes = 40;

export const addressOf = ({ hostaddr, port }: KnownNodeJson): string => `${hostaddr}:${String(port)}`;

/** Read once a second while the map is visible. The server reads them only then. */
export const liveFiguresQuery = ({ cluster_id: id, comps, shards }: ClusterMapJson) => {
  const nodes = [...comps, ...shards.flatMap((shard) => shard.nodes)]
    .filter(({ status }) => status === 'active')
    .map(addressOf);
  return queryOptions({
    queryKey: ['live figures', id],
    queryFn: async ({ signal }): Promise<LiveFigures> => {
      const found = await client.liveFigures(nodes, { signal });
      return new Map(found.nodes.map(({ node, figures }) => [node, figures]));
    },
    enabled: nodes.length > 0 && nodes.length <= mostNodes,
    refetchInterval: 1000,
    retry: false,
  });
};
