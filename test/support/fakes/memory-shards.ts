import type { OpenShardKind } from '../../../src/control/catalog/shard-kinds/sources.ts';
import type { ShardRecord } from '../../../src/control/catalog/shard-records.ts';
import type { ShardLedger } from '../../../src/control/catalog/shard-ledger.ts';
import { clusterId, shardId, type StorageNodeId } from '../../../src/base/core/ids.ts';
import type { Shard, StorageNode } from '../../../src/base/core/model.ts';

/** The label of its instances. */
export const ownRole = 'memory';

/** The id of the cluster and of its only shard. */
const id = -2;
export const ids = { clusterId: clusterId(id), shardId: shardId(id) };

const kept: { record?: ShardRecord; readonly steps: string[] } = { steps: [] };

/** From now on the health checks keep this shard. */
export function keep(record: ShardRecord): void {
  kept.record = record;
}

export const primaryOf = (): StorageNode | undefined =>
  kept.record?.nodes.find(({ memberState }) => memberState === 'source');

/** The steps of its failovers. */
export const steps: readonly string[] = kept.steps;

function change(shard: Partial<Shard>, node: (node: StorageNode) => StorageNode = (same) => same): void {
  const { record } = kept;
  if (record !== undefined)
    kept.record = { ...record, shard: { ...record.shard, ...shard }, nodes: record.nodes.map(node) };
}

function setNode(only: StorageNodeId, changes: Partial<StorageNode>): void {
  change({}, (node) => (node.id === only ? { ...node, ...changes } : node));
}

const ledger: ShardLedger = {
  requireLeadership: async () => {},
  isPrimary: async (node) => primaryOf()?.id === node.id,
  async setPrimary(node, { step }) {
    change({}, (one) => ({ ...one, memberState: one.id === node.id ? 'source' : 'replica' }));
    if (step !== undefined) kept.steps.push(step.step);
  },
  async setAcknowledgements(acknowledgements, { step }) {
    change({ acknowledgements });
    kept.steps.push(step);
  },
  addStep: async ({ step }) => void kept.steps.push(step),
  setStatus: async (node, status) => setNode(node.id, { status, isAbsentHolder: false }),
  beginRebuild: async (node, isAbsentHolder) => setNode(node.id, { status: 'creating', isAbsentHolder }),
};

/** A kind of shard with its record in the memory of this process. */
export const memoryShards: OpenShardKind = () => ({
  name: 'shards in memory',
  ownRole,
  canRebuild: false,
  has: (shard) => shard === ids.shardId,
  list: async () =>
    kept.record === undefined
      ? []
      : [{ shard: kept.record.shard, revision: JSON.stringify(kept.record.nodes) }],
  nodes: async () => kept.record?.nodes ?? [],
  find: async () => kept.record,
  ledger: () => ledger,
});
