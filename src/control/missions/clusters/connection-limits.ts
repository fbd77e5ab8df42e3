import { clientsElsewhere } from '../../catalog/nodes/node-sizes.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { metadataShardId, type ClusterId } from '../../../base/core/ids.ts';
import { leastMetadataConnections, metadataConnections } from '../../../base/core/limits.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { mysqlSizes } from '../../../base/engines/mysql/profile.ts';
import { raiseConnections } from '../../../base/engines/mysql/variables/sizes.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { isAway } from '../../jobs/services.ts';
import { defaultClients, nodeSizing, type NodeSizing } from '../placing/sizing.ts';
import type { Context } from './orders.ts';
import { findWholeCluster } from './whole-cluster.ts';

/**
 * More sessions on compute nodes need more connections on shards and metadata servers. These functions only raise limits.
 * They have no undo, because a higher limit does no harm. A server that fails here is named in a note.
 */
type Raising = Pick<Context, 'services' | 'signal' | 'note'>;

const timeouts = { connectTimeoutMs: 3000 };

/**
 * Follows the compute nodes that the catalog has now.
 * @param isLocked whether the caller has the lock of the cluster. Only then agents get the limit, for data that they make
 * again: another job may be using the node
 */
export async function raiseConnectionLimits(
  context: Raising,
  cluster: ClusterId,
  isLocked: boolean,
): Promise<void> {
  const { services, signal } = context;
  const { catalog } = services;
  const whole = await catalog.database.read(
    (sql) => findWholeCluster(catalog, sql, cluster, { unknown: 0, withoutMemo: 0 }),
    signal,
  );
  if ('rule' in whole) return;
  const sizing = nodeSizing({ ...whole.settings, comps: whole.comps.length });
  const wanted = sizing.storage.maxConnections;
  if (wanted !== undefined) {
    const access = await catalog.nodeAccess(cluster, signal);
    const nodes = await catalog.readStorageNodes({ clusterId: cluster }, signal);
    await Promise.all(
      nodes.map(async (node) => {
        const at = colonAddress(node);
        if (isLocked && node.status !== 'creating')
          await noting(context, { at, wanted }, () => raiseAtAgent(context, node, sizing));
        await noting(context, { at, wanted }, () => access.mysql(node, signal, raiseTo(wanted), timeouts));
      }),
    );
  }
  await raiseMetadataConnections(context, cluster, sizing.clients);
}

async function raiseAtAgent(
  { services, signal }: Raising,
  node: StorageNode,
  { profile, storage: { maxConnections } }: NodeSizing,
): Promise<void> {
  if (maxConnections === undefined || isAway(services.liveness, node)) return;
  const agent = services.agents.of(node);
  const { size } = await agent.instance(node.instanceId, { signal });
  if (size === undefined || mysqlSizes({ profile, ...size }).max_connections >= maxConnections) return;
  await agent.setSize(node.instanceId, { ...size, maxConnections }, { signal });
}

/** max_connections that the metadata servers need if the compute nodes of this cluster accept `clients` together. */
export async function neededByMetadata(
  { services, signal }: Raising,
  cluster: ClusterId,
  clients: number,
): Promise<number> {
  const others = await services.catalog.database.read(
    (sql) => clientsElsewhere(sql, cluster, defaultClients('normal')),
    signal,
  );
  return metadataConnections(others + clients);
}

export async function raiseMetadataConnections(
  context: Raising,
  cluster: ClusterId,
  clients: number,
): Promise<void> {
  const { services, signal } = context;
  const { database, shardRecords } = services.catalog;
  const wanted = await neededByMetadata(context, cluster, clients);
  if (wanted <= leastMetadataConnections) return;
  // All clusters are rarely full at the same time, so only a limit that this one alone exceeds is worth a note.
  const raise = raiseTo(wanted, metadataConnections(clients));
  const record = await shardRecords.find(metadataShardId, signal);
  if (record === undefined) {
    await noting(context, { at: 'the metadata server', wanted }, () => database.administer(raise, signal));
    return;
  }
  await Promise.all(
    record.nodes.map((node) =>
      noting(context, { at: `the metadata server ${colonAddress(node)}`, wanted }, () =>
        record.access.mysql(node, signal, raise, timeouts),
      ),
    ),
  );
}

const raiseTo =
  (wanted: number, least = wanted) =>
  async (session: SqlSession): Promise<void> => {
    const reached = await raiseConnections(session, wanted);
    if (reached < least)
      throw new KlusterError('variable_write', `its limit of open files allows only ${String(reached)}`);
  };

async function noting(
  { signal, note }: Raising,
  { at, wanted }: { readonly at: string; readonly wanted: number },
  raise: () => Promise<void>,
): Promise<void> {
  try {
    await raise();
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError)) throw error;
    await note(`max_connections of ${at} is not raised to ${String(wanted)}: ${errorText(error)}`);
  }
}
