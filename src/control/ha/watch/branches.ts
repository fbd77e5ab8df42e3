import { disconnectComputeNode } from '../../../base/engines/mysql/session/clients.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import type { Decision } from '../../catalog/logs/commit-log.ts';
import type { NodeAccess } from '../../catalog/node-access.ts';
import type { ShardRecord } from '../../catalog/shard-records.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import {
  followerCompId,
  parseBranchName,
  type GlobalTransaction,
} from '../../../base/core/global-transaction.ts';
import type { ClusterId, ComputeNodeId } from '../../../base/core/ids.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { endBranchIfWritable } from '../../../base/engines/mysql/replication/branch-lock.ts';
import { preparedBranches } from '../../../base/engines/mysql/replication/xa.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';

/** The primary that holds prepared branches, and the compute nodes that may have created them. */
export interface BranchPlace {
  readonly clusterName: string;
  /** Ids of the compute nodes of the cluster, and that of a standby's follower. */
  readonly comps: ReadonlySet<number>;
  readonly primary: StorageNode;
  readonly access: NodeAccess;
}

/** Undefined while the shard has no active primary. */
export function branchPlace({ cluster, nodes, comps, access }: ShardRecord): BranchPlace | undefined {
  const primary = primaryInUse(nodes);
  if (primary === undefined) return undefined;
  return {
    clusterName: cluster.name,
    comps: new Set<number>([followerCompId, ...comps.map(({ id }) => id)]),
    primary,
    access,
  };
}

export function primaryInUse(nodes: readonly StorageNode[]): StorageNode | undefined {
  return nodes.find(({ memberState, status }) => memberState === 'source' && status === 'active');
}

/**
 * Ends a branch that its compute node has abandoned: as decided in the commit log, otherwise by recording an
 * abort.
 * @throws KlusterError engine_sql if the primary is read-only
 */
export async function endLeftBranch(
  catalog: Catalog,
  branch: {
    readonly session: SqlSession;
    readonly place: BranchPlace;
    readonly name: string;
    readonly transaction: GlobalTransaction;
  },
  signal: AbortSignal,
): Promise<Decision> {
  const { session, place, name, transaction } = branch;
  const decision = await catalog.database.write(
    (sql) => catalog.commitLog.abortUnlessDecided(sql, place.clusterName, transaction),
    signal,
  );
  if (await endBranchIfWritable(session, name, decision)) return decision;
  throw new KlusterError('engine_sql', `the primary ${colonAddress(place.primary)} is read-only`);
}

/**
 * The prepared branches of all shards of a cluster, by shard.
 * @throws KlusterError engine_sql when the primary of a shard does not answer
 */
export async function eachShardsBranches<T>(
  catalog: Catalog,
  cluster: ClusterId,
  work: (found: {
    readonly session: SqlSession;
    readonly place: BranchPlace;
    readonly names: readonly string[];
  }) => Promise<T>,
  signal: AbortSignal,
): Promise<readonly T[]> {
  const shards = await catalog.database.read((sql) => catalog.shards.list(sql, cluster), signal);
  const results: T[] = [];
  for (const shard of shards) {
    const record = await catalog.shardRecords.find(shard.id, signal);
    const place = record === undefined ? undefined : branchPlace(record);
    if (place === undefined) {
      throw new KlusterError('engine_sql', `${shard.name} has no primary that is in use`);
    }
    results.push(
      await place.access.mysql(place.primary, signal, async (session) =>
        work({ session, place, names: await preparedBranches(session) }),
      ),
    );
  }
  return results;
}

/**
 * Ends all sessions and prepared branches of a deleted compute node.
 * @returns the number of branches
 * @throws KlusterError engine_sql when a primary does not answer, or has such a branch and is read-only
 */
export async function endBranchesOf(
  catalog: Catalog,
  comp: { readonly clusterId: ClusterId; readonly id: ComputeNodeId },
  signal: AbortSignal,
): Promise<number> {
  const ended = await eachShardsBranches(
    catalog,
    comp.clusterId,
    async ({ session, place }) => {
      await disconnectComputeNode(session, comp.id);
      let count = 0;
      for (const name of await preparedBranches(session)) {
        const transaction = parseBranchName(name);
        if (transaction?.compId !== comp.id) continue;
        await endLeftBranch(catalog, { session, place, name, transaction }, signal);
        count += 1;
      }
      return count;
    },
    signal,
  );
  return ended.reduce((sum, count) => sum + count, 0);
}
