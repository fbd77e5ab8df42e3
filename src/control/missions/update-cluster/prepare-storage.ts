import { metadataClusterId } from '../../../base/core/ids.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import { isSameSeries } from '../../../base/core/versions/mysql-versions.ts';
import { definitionObstacles, variableObstacles } from '../../../base/engines/mysql/upgrade-obstacles.ts';
import type { Context } from '../clusters/orders.ts';
import { restartedNodeOf } from '../restarts/restart.ts';
import { faultAmong, hasNoSpare } from '../restarts/storage-node.ts';
import { branchObstacles, diskObstacles } from './checks.ts';
import type { ShardUpdate, StorageUpdate } from './prepared.ts';
import type { SurveyedShard } from './survey.ts';

const looks = { count: 5, everyMs: 500 };

/** Null if all nodes have the version. */
export function shardUpdateOf({ now, nodes }: SurveyedShard, to: string): ShardUpdate | null {
  const outdated = nodes
    .filter(({ version }) => version !== to)
    .map(({ node, version }): StorageUpdate => ({ ...restartedNodeOf(node), from: version, to }));
  if (outdated.length === 0) return null;
  return {
    shardId: now.shard.id,
    name: now.shard.name,
    to,
    replicas: outdated.filter(({ nodeId }) => nodeId !== now.primary.id),
    primary: outdated.find(({ nodeId }) => nodeId === now.primary.id) ?? null,
    hasReplicas: nodes.length > 1,
  };
}

/**
 * Why the shard is not ready for the next step; null if it is. A node that is older than its primary need not work: it
 * may be unable to follow until it is updated.
 */
export function faultBeforeUpdate(
  { now, nodes }: SurveyedShard,
  to: string,
  signal: AbortSignal,
): Promise<string | null> {
  const isSwitched = nodes.some(({ node, version }) => node.id === now.primary.id && version === to);
  const needed = nodes.filter(
    ({ version, view }) => !isSwitched || version === to || view.state !== 'running',
  );
  return faultAmong(
    now,
    needed.map(({ node }) => node),
    signal,
  );
}

/** A check has less than a second, which a node on a busy machine sometimes misses. */
async function lastingFault(shard: SurveyedShard, to: string, signal: AbortSignal): Promise<string | null> {
  for (let look = 1; ; look += 1) {
    const fault = await faultBeforeUpdate(shard, to, signal);
    if (fault === null || look === looks.count) return fault;
    await sleep(looks.everyMs, signal);
  }
}

/** Everything that would make the update of this shard fail. */
export async function shardObstacles(
  { signal }: Context,
  shard: SurveyedShard,
  to: string,
): Promise<readonly string[]> {
  const { now, nodes } = shard;
  const fault = await lastingFault(shard, to, signal);
  if (fault !== null) return [`${fault}: start it, or copy it again with rebuild_node`];
  const outdated = nodes.filter(({ version }) => version !== to);
  const ofNodes = await Promise.all(
    outdated.map(async ({ node, view, version: from }, index) => {
      const { variables, definitions } = await now.access.mysql(node, signal, async (session) => ({
        variables: await variableObstacles(session, { from, to }),
        // All nodes have the same definitions.
        definitions: index === 0 ? await definitionObstacles(session, { from, to }) : [],
      }));
      return [
        ...diskObstacles(view),
        ...variables.map((text) => `${colonAddress(node)}: ${text}`),
        ...definitions.map((text) => `${now.shard.name}: ${text}`),
      ];
    }),
  );
  const branches = await now.access.mysql(now.primary, signal, (session) => branchObstacles(session, signal));
  return [...ofNodes.flat(), ...branches.map((text) => `${now.shard.name}: ${text}`)];
}

/** What applications notice besides the switchover; null if nothing. */
export function pauseOf({ now, nodes }: SurveyedShard, to: string): string | null {
  if (!hasNoSpare(now)) return null;
  const { cluster, shard } = now;
  const name = cluster.id === metadataClusterId ? 'the metadata cluster' : shard.name;
  if (nodes.length === 1) return `${name} has one node, and cannot be read or written while it restarts`;
  const isCopied = nodes.some(({ version }) => !isSameSeries(version, to));
  return (
    `commits on ${name} need all its replicas, so they wait while a node restarts` +
    `${isCopied ? ', and while an undo copies a replica again' : ''} (add_nodes avoids this)`
  );
}
