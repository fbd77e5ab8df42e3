import type { Sql } from '../../catalog/database/sql.ts';
import { machineId } from '../../../base/core/ids.ts';
import type { ComputeNode } from '../../../base/core/model.ts';
import type { ClusterAccounts } from '../nodes/accounts.ts';
import type { ComputeOrder, Context } from './orders.ts';
import { startedInstance } from '../placing/places.ts';

/** Data of a compute node for the catalog. */
export interface ComputeRecord {
  readonly order: ComputeOrder;
  /** Path of the step that started it. */
  readonly path: string;
  readonly accounts: ClusterAccounts;
  readonly maximumConnections: number | undefined;
  readonly cpuCores: number | undefined;
}

/** Adds the compute node to the catalog as being created. Can be repeated. */
export async function recordComputeNode(
  context: Context,
  sql: Sql,
  record: ComputeRecord,
): Promise<Pick<ComputeNode, 'id' | 'name'>> {
  const { order } = record;
  const clusterId = order.clusterOf(context);
  const { port } = context.outputOf(record.path, startedInstance);
  return context.services.catalog.computeNodes.insert(sql, {
    clusterId,
    machineId: machineId(order.place.machineId),
    instanceId: order.instanceOf(clusterId),
    hostaddr: order.place.hostaddr,
    port,
    status: 'creating',
    memoryMb: order.sizing.compute.memoryMb,
    maximumConnections: record.maximumConnections ?? 0,
    cpuCores: record.cpuCores ?? 0,
    application: record.accounts.application,
  });
}
