import { setBufferPool, setClients, setMemory } from '../../catalog/nodes/node-sizes.ts';
import { clusterId, computeNodeId, instanceId, storageNodeId } from '../../../base/core/ids.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { parallel, pointOfNoReturn, serial, type PlanNode, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import { catalogStep } from '../catalog-step.ts';
import { raiseMetadataConnections } from '../clusters/connection-limits.ts';
import type { Context } from '../clusters/orders.ts';
import { restartRetry } from '../nodes/instances.ts';
import { nodeStep } from './node-step.ts';
import type { ComputeChange, PoolerChange, ResizePrepared } from './prepared.ts';

/**
 * No server ever gets more connections than it accepts: limits rise first on the metadata servers, then on the shards, the
 * compute nodes and their poolers. They fall in the opposite order. Shards change in parallel, and their nodes in sequence.
 */
export function resizeSteps(prepared: ResizePrepared): readonly PlanNode<Services>[] {
  const { shards, comps, metadata, clusterId: cluster } = prepared;
  const storage = parallel(
    'shards',
    'resize the storage nodes',
    shards.map(({ shardId, name, nodes }) =>
      serial(
        name,
        `resize ${name}`,
        nodes.map((node) => nodeStep({ ...node, clusterId: cluster, shardId })),
      ),
    ),
  );
  const compute = serial(
    'computers',
    'resize the compute nodes',
    comps.flatMap((comp) => computeSteps(cluster, comp)),
  );
  const falls = comps.some(({ settings }) =>
    settings.some(({ name, from, to }) => name === 'max_connections' && to < from),
  );
  return [
    ...reserveStep(prepared),
    ...(metadata === null ? [] : [metadataStep(cluster, metadata)]),
    ...(falls ? [compute, storage] : [storage, compute]).filter(({ steps }) => steps.length > 0),
    pointOfNoReturn,
    recordStep(prepared),
  ];
}

function computeSteps(cluster: number, comp: ComputeChange): readonly Step<Services>[] {
  return [
    ...comp.poolers.filter(({ before, after }) => after < before).map(poolerStep),
    nodeStep({ ...comp, clusterId: cluster, shardId: null }),
    ...comp.poolers.filter(({ before, after }) => after > before).map(poolerStep),
  ];
}

function poolerStep(pooler: PoolerChange): Step<Services> {
  const { before, after } = pooler;
  const set = ({ services, signal }: Context, poolSize: number): Promise<void> =>
    services.agents.of(pooler).setSize(instanceId(pooler.instanceId), { poolSize }, { signal });
  return {
    kind: 'step',
    key: pooler.instanceId,
    title: `change the pooler ${colonAddress(pooler)} while it runs: connections from ${String(before)} to ${String(after)}`,
    deadlineMs: 200_000,
    retry: restartRetry,
    run: (context) => set(context, after).then(() => null),
    undo: (context) => set(context, before),
  };
}

function metadataStep(
  cluster: number,
  { from, to, clients }: NonNullable<ResizePrepared['metadata']>,
): Step<Services> {
  return {
    kind: 'step',
    key: 'metadata',
    title: `change the metadata servers while they run: max_connections from ${String(from)} to ${String(to)}`,
    deadlineMs: 120_000,
    run: (context) => raiseMetadataConnections(context, clusterId(cluster), clients).then(() => null),
  };
}

/** Other jobs must not place nodes on the memory that these nodes are about to use. */
function reserveStep({ records }: ResizePrepared): readonly Step<Services>[] {
  const growing = [...records.storage, ...records.compute].flatMap(({ instanceId: id, memoryMb }) =>
    memoryMb !== undefined && memoryMb.after > memoryMb.before ? [{ id: instanceId(id), ...memoryMb }] : [],
  );
  const set = async (sql: Sql, side: 'before' | 'after'): Promise<void> => {
    for (const node of growing) await setMemory(sql, node.id, node[side]);
  };
  if (growing.length === 0) return [];
  return [
    catalogStep({
      key: 'reserve',
      title: 'reserve the memory on the machines',
      deadlineMs: 60_000,
      write: (_, sql) => set(sql, 'after'),
      undo: (_, sql) => set(sql, 'before'),
    }),
  ];
}

function recordStep({ clusterId: cluster, records, memo }: ResizePrepared): Step<Services> {
  return catalogStep({
    key: 'record',
    title: 'record the size, also for nodes that are added later',
    deadlineMs: 60_000,
    async write({ clusters, storageNodes, computeNodes }, sql) {
      for (const { instanceId: id, memoryMb } of [...records.storage, ...records.compute])
        if (memoryMb !== undefined) await setMemory(sql, instanceId(id), memoryMb.after);
      for (const { nodeId, bufferPoolMb, cpuCores } of records.storage) {
        if (bufferPoolMb !== undefined) await setBufferPool(sql, storageNodeId(nodeId), bufferPoolMb);
        if (cpuCores !== undefined) await storageNodes.setCpuCores(sql, storageNodeId(nodeId), cpuCores);
      }
      for (const { nodeId, clients, cpuCores } of records.compute) {
        if (clients !== undefined) await setClients(sql, computeNodeId(nodeId), clients);
        if (cpuCores !== undefined) await computeNodes.setCpuCores(sql, computeNodeId(nodeId), cpuCores);
      }
      await clusters.changeMemo(sql, clusterId(cluster), memo);
    },
  });
}
