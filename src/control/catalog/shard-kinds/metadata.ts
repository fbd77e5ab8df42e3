import type { MetadataCluster } from '../nodes/metadata-cluster.ts';
import type { RecordedStep } from '../nodes/metadata-record.ts';
import type { ShardLedger, ShardStep } from '../shard-ledger.ts';
import { metadataShardId } from '../../../base/core/ids.ts';
import type { HostPort } from '../../../base/core/model.ts';
import type { OpenShardKind } from './sources.ts';

const addressOf = ({ hostaddr, port }: HostPort): HostPort => ({ hostaddr, port });

const recorded = ({ old, successor, onset: _onset, ...step }: ShardStep): RecordedStep => ({
  ...step,
  old: addressOf(old),
  ...(successor && { successor: addressOf(successor) }),
});

/**
 * The ledger of the metadata cluster. It is stored outside of this cluster, which may have no primary at the
 * time.
 */
function metadataLedger(cluster: MetadataCluster): ShardLedger {
  return {
    requireLeadership: (signal) => cluster.requireLeadership(signal),
    async isPrimary({ id }, signal) {
      const record = await cluster.read(signal);
      return record?.nodes.find((node) => node.id === id)?.memberState === 'source';
    },
    setPrimary: ({ id }, { step }, signal) =>
      cluster.setPrimary(id, step === undefined ? undefined : recorded(step), signal),
    setAcknowledgements: (acknowledgements, step, signal) =>
      cluster.setAcknowledgements(acknowledgements, recorded(step), signal),
    addStep: (step, signal) => cluster.addStep(recorded(step), signal),
    setStatus: ({ id }, status, signal) => cluster.setStatus(id, { status, isAbsentHolder: false }, signal),
    beginRebuild: ({ id }, isAbsentHolder, signal) =>
      cluster.setStatus(id, { status: 'creating', isAbsentHolder }, signal),
  };
}

/** The shard of the metadata cluster; none while a manager runs the only metadata server. */
export const metadataShard: OpenShardKind = ({ metadataCluster }) => ({
  name: 'metadata cluster',
  ownRole: 'metadata',
  canRebuild: true,
  has: (id) => id === metadataShardId,
  async list(signal) {
    const record = await metadataCluster.shardRecord(signal);
    if (record === undefined) return [];
    const { shard, nodes } = record;
    return [{ shard, revision: JSON.stringify([shard, nodes]) }];
  },
  nodes: async (_, signal) => (await metadataCluster.shardRecord(signal))?.nodes ?? [],
  find: (_, signal) => metadataCluster.shardRecord(signal),
  ledger: () => metadataLedger(metadataCluster),
});
