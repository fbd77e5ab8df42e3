/**
 * Separate types for the ids of different objects, so that the compiler finds mix-ups. Numeric ids are positive
 * integers from AUTO_INCREMENT columns of the catalog, with the exception of `integerButZero`.
 */
declare const brand: unique symbol;
type Branded<T, Name extends string> = T & { readonly [brand]: Name };

/** `cluster_general_job_log.id`; a decimal string in the API. */
export type JobId = Branded<number, 'JobId'>;
/** `db_clusters.id`. */
export type ClusterId = Branded<number, 'ClusterId'>;
/** `shards.id`. */
export type ShardId = Branded<number, 'ShardId'>;
/** `shard_nodes.id`. */
export type StorageNodeId = Branded<number, 'StorageNodeId'>;
/** `comp_nodes.id`. */
export type ComputeNodeId = Branded<number, 'ComputeNodeId'>;
/** `server_nodes.id`; one row for each address and machine type. */
export type MachineId = Branded<number, 'MachineId'>;
/** Name of an instance, unique in the installation: `[a-z0-9][a-z0-9-]{0,62}`. */
export type InstanceId = Branded<string, 'InstanceId'>;
/** Number of a leader's term, for fencing. Increases with every term. */
export type Epoch = Branded<number, 'Epoch'>;

function positiveInteger(kind: string, value: number): number {
  if (!Number.isSafeInteger(value) || value < 1) {
    throw new RangeError(`${kind} must be a positive integer, got ${String(value)}`);
  }
  return value;
}

/** Clusters without a row in `db_clusters` have negative ids, and one shard with the same id. */
function integerButZero(kind: string, value: number): number {
  return value < 0 ? -positiveInteger(kind, -value) : positiveInteger(kind, value);
}

export const metadataClusterId = -1 as ClusterId;
export const metadataShardId = -1 as ShardId;

export const jobId = (value: number): JobId => positiveInteger('job id', value) as JobId;
export const clusterId = (value: number): ClusterId => integerButZero('cluster id', value) as ClusterId;
export const shardId = (value: number): ShardId => integerButZero('shard id', value) as ShardId;
export const storageNodeId = (value: number): StorageNodeId =>
  positiveInteger('storage node id', value) as StorageNodeId;
export const computeNodeId = (value: number): ComputeNodeId =>
  positiveInteger('compute node id', value) as ComputeNodeId;
export const machineId = (value: number): MachineId => positiveInteger('machine id', value) as MachineId;
export const epoch = (value: number): Epoch => positiveInteger('epoch', value) as Epoch;

const instancePattern = /^[a-z0-9][a-z0-9-]{0,62}$/;

export function instanceId(value: string): InstanceId {
  if (!instancePattern.test(value)) {
    throw new RangeError(`instance id must match ${instancePattern.source}, got ${JSON.stringify(value)}`);
  }
  return value as InstanceId;
}

/** Name of an instance on its machine, e.g. `cluster7-shard1-node2`. */
export function instanceName(cluster: ClusterId, part: string): InstanceId {
  return instanceId(`cluster${String(cluster)}-${part}`);
}
