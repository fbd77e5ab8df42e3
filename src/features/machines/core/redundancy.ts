export interface Replication {
  readonly haMode: string;
  readonly fullsyncLevel: number;
  /** Whether the manager lets commits wait for fewer replicas when some are missing. */
  readonly mayDegrade?: boolean;
}

/**
 * How many nodes of a shard must be left so that it goes on, even if the primary is among the lost ones. With rbr, a failover
 * needs an answer from all replicas but `fullsyncLevel` − 1, and the new primary needs `fullsyncLevel` replicas.
 */
export function neededNodes({ haMode, fullsyncLevel, mayDegrade }: Replication, nodes: number): number {
  if (haMode === 'mgr') return Math.floor(nodes / 2) + 1;
  if (haMode !== 'rbr') return 1;
  return Math.max(nodes - fullsyncLevel, mayDegrade === true ? 1 : fullsyncLevel + 1);
}

/** The nodes that hold, or may hold, transactions of their shard. */
export const membersOf = <Node extends { readonly status: string }>(
  nodes: readonly Node[],
): readonly Node[] => nodes.filter(({ status }) => status !== 'creating' && status !== 'deleted');

/** How many more nodes may fail. Below 0, the shard has stopped, or works only as long as its primary does. */
export function spareNodes<Node extends { readonly status: string }>(
  replication: Replication,
  nodes: readonly Node[],
  works: (node: Node) => boolean,
): number {
  const members = membersOf(nodes);
  const working = members.filter((node) => node.status !== 'manual_stop' && works(node));
  return working.length - neededNodes(replication, members.length);
}
