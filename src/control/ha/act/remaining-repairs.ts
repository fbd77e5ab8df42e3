import { colonAddress, isInUse, sameAddress } from '../../../base/core/model.ts';
import { observeNode, type NodeCheck } from '../observe/observe-node.ts';
import { observeRoutes } from '../observe/routes.ts';
import type { ShardContext } from './shard-context.ts';

/**
 * What the health loop still has to repair after a move of the primary, in words; null if nothing. Nodes and
 * compute nodes that do not answer are ignored.
 */
export async function remainingRepairs(context: ShardContext, signal: AbortSignal): Promise<string | null> {
  const { shard, cluster, nodes, comps, access } = context;
  const serving = nodes.filter(isInUse);
  const observed = await Promise.all(serving.map((node) => observeNode(access, node, cluster, signal)));
  const primary = observed.find(({ node }) => node.memberState === 'source');
  if (primary === undefined) return 'no primary is recorded';
  const at = colonAddress(primary.node);
  if (primary.answer === null) return `${at} does not answer`;
  if (primary.answer.superReadOnly) return `${at} is read-only`;
  const replicas = observed.filter(({ node }) => node.id !== primary.node.id);
  const astray = cluster.haMode === 'rbr' ? replicas.find((node) => !follows(node, primary)) : undefined;
  if (astray !== undefined) return `${colonAddress(astray.node)} does not follow ${at} yet`;
  const routes = await observeRoutes({ shard, comps, access }, signal);
  const stale = routes.find(({ route }) => route === null || !sameAddress(route, primary.node));
  return stale === undefined ? null : `${stale.comp.name} still uses another primary`;
}

function follows({ answer }: NodeCheck, primary: NodeCheck): boolean {
  if (answer === null) return true;
  const { channel } = answer;
  return channel !== null && sameAddress(channel.source, primary.node) && channel.receiverRunning;
}
