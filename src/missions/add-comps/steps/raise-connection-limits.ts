import type { NodeAccess } from '../../../catalog/node-access.ts';
import { clusterId } from '../../../core/ids.ts';
import { colonAddress, type StorageNode } from '../../../core/model.ts';
import { errorText } from '../../../core/errors/kluster-error.ts';
import { raiseVariable } from '../../../engines/mysql/variables/variables.ts';
import { EngineSqlError } from '../../../engines/sql-error.ts';
import type { Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import type { Context } from '../../clusters/orders.ts';
import { storageConnections } from '../../placing/sizing.ts';
import type { AddCompsPrepared } from '../prepared.ts';

/**
 * Raises the connection limit of the storage nodes, because each session of a compute node opens a connection
 * to each shard. There is no undo, because a higher limit does no harm. Nodes that do not answer are named in
 * a note.
 */
export function raiseConnectionLimits(prepared: AddCompsPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'connections',
    title: 'allow more connections on the storage nodes',
    deadlineMs: 120_000,
    async run(context) {
      const clients = prepared.settings.max_connections;
      if (clients === undefined) return null;
      const { catalog } = context.services;
      const cluster = clusterId(prepared.clusterId);
      const access = await catalog.nodeAccess(cluster, context.signal);
      const { nodes, comps } = await catalog.database.read(
        async (sql) => ({
          nodes: await catalog.storageNodes.list(sql, { clusterId: cluster }),
          comps: await catalog.computeNodes.list(sql, { clusterId: cluster }),
        }),
        context.signal,
      );
      const connections = storageConnections(clients, comps.length);
      await Promise.all(nodes.map((node) => widen(context, { node, connections, access })));
      return { connections };
    },
  };
}

async function widen(
  context: Context,
  order: {
    readonly node: StorageNode;
    readonly connections: number;
    readonly access: NodeAccess;
  },
): Promise<void> {
  try {
    await order.access.mysql(order.node, context.signal, (session) =>
      raiseVariable(session, 'max_connections', order.connections),
    );
  } catch (error) {
    context.signal.throwIfAborted();
    if (!(error instanceof EngineSqlError)) throw error;
    await context.note(
      `max_connections of ${colonAddress(order.node)} is not raised to ${String(order.connections)}: ${errorText(error)}`,
    );
  }
}
