import type { HostPort } from './model.ts';

interface WithNodes {
  readonly shards: readonly { readonly nodes: readonly HostPort[] }[];
  readonly comps: readonly HostPort[];
  readonly proxies: readonly HostPort[];
}

/** The storage nodes, compute nodes and proxies of these clusters. */
export const nodesOf = (clusters: readonly WithNodes[]): readonly HostPort[] =>
  clusters.flatMap(({ shards, comps, proxies }) => [
    ...shards.flatMap(({ nodes }) => nodes),
    ...comps,
    ...proxies,
  ]);

/** The machines on which these clusters have nodes. */
export function machinesOf<Machine extends { readonly hostaddr: string }>(
  clusters: readonly WithNodes[],
  machines: readonly Machine[],
): readonly Machine[] {
  const hosts = new Set(nodesOf(clusters).map(({ hostaddr }) => hostaddr));
  return machines.filter(({ hostaddr }) => hosts.has(hostaddr));
}
