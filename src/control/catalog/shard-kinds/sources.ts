import type { Clusters } from '../nodes/clusters.ts';
import type { ComputeNodes } from '../nodes/compute-nodes.ts';
import type { Credentials } from '../trust/credentials.ts';
import type { MetadataDatabase } from '../database/database.ts';
import type { Failovers } from '../failovers.ts';
import type { MetadataCluster } from '../nodes/metadata-cluster.ts';
import type { NoSwitches } from '../noswitch.ts';
import type { ShardKind } from '../shard-records.ts';
import type { Shards } from '../nodes/shards.ts';
import type { StorageNodes } from '../nodes/storage-nodes.ts';
import type { Topologies } from '../topology.ts';

/** The parts of the catalog that the kinds of shards read and write. */
export interface ShardSources {
  readonly database: MetadataDatabase;
  readonly shards: Shards;
  readonly clusters: Clusters;
  readonly storageNodes: StorageNodes;
  readonly computeNodes: ComputeNodes;
  readonly credentials: Credentials;
  readonly failovers: Failovers;
  readonly noSwitches: NoSwitches;
  readonly topologies: Topologies;
  readonly metadataCluster: MetadataCluster;
}

export type OpenShardKind = (sources: ShardSources) => ShardKind;
