import type { Sql } from '../catalog/database/sql.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import {
  colonAddress,
  sameAddress,
  type ComputeNode,
  type HostPort,
  type StorageNode,
} from '../../base/core/model.ts';
import type { Services } from '../jobs/services.ts';

/** A storage node or compute node of a cluster. */
export type ClusterNode =
  | { readonly kind: 'storage'; readonly engine: 'mysql'; readonly node: StorageNode }
  | { readonly kind: 'compute'; readonly engine: 'postgres'; readonly node: ComputeNode };

/** The node at an address. @throws KlusterError instance_address_unknown */
export async function nodeAt(services: Services, at: HostPort, signal?: AbortSignal): Promise<ClusterNode> {
  return services.catalog.database.read((sql) => readNodeAt(services, sql, at), signal);
}

/**
 * Runs in the caller's transaction.
 * @throws KlusterError instance_address_unknown
 */
export async function readNodeAt({ catalog }: Services, sql: Sql, at: HostPort): Promise<ClusterNode> {
  const storage = await catalog.storageNodes.findByAddress(sql, at);
  if (storage !== undefined) return { kind: 'storage', engine: 'mysql', node: storage };
  const compute = await catalog.computeNodes.findByAddress(sql, at);
  if (compute !== undefined) return { kind: 'compute', engine: 'postgres', node: compute };
  const metadata = await catalog.metadataCluster.shardRecord(new AbortController().signal);
  const server = metadata?.nodes.find((node) => sameAddress(node, at));
  if (server !== undefined) return { kind: 'storage', engine: 'mysql', node: server };
  if ((await catalog.metadataNodes.list(sql)).some((node) => sameAddress(node, at))) {
    throw new KlusterError(
      'instance_address_unknown',
      `${colonAddress(at)} is the metadata server, which the manager keeps by itself until it has replicas (add_nodes with cluster_id -1)`,
    );
  }
  throw new KlusterError(
    'instance_address_unknown',
    `no node of a cluster has the address ${colonAddress(at)}`,
  );
}
