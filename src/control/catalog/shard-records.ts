import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { ShardId } from '../../base/core/ids.ts';
import type { Cluster, ComputeNode, Shard, StorageNode } from '../../base/core/model.ts';
import type { NodeAccess } from './node-access.ts';
import type { ShardLedger } from './shard-ledger.ts';

/** A consistent snapshot of one shard, with the accounts for its nodes. */
export interface ShardRecord {
  readonly shard: Shard;
  readonly cluster: Cluster;
  /** All nodes of the shard, regardless of their status. */
  readonly nodes: readonly StorageNode[];
  /** All compute nodes of the cluster, regardless of their status. */
  readonly comps: readonly ComputeNode[];
  readonly access: NodeAccess;
  /** Automatic failovers of the shard within the last hour. */
  readonly recentFailovers: number;
  /** End of the suspension of automatic failover; null if it is not suspended. */
  readonly noSwitchUntil: Date | null;
}

export interface ListedShard {
  readonly shard: Shard;
  /** Changes with every change to the records of the shard, its nodes or its compute nodes. */
  readonly revision: string;
}

/**
 * Shards with records in the same place. The health checks and the failover are the same for all kinds. A kind needs a
 * folder or file in `shard-kinds/`, and a line in its `registry.ts`.
 */
export interface ShardKind {
  /** Name for messages and metrics. */
  readonly name: string;
  /** For records outside of the metadata database: the label `role` of the instances, which only these shards have. */
  readonly ownRole?: string;
  /** Whether the job `rebuild_node` accepts its nodes. Otherwise the faults that need this job are only reported. */
  readonly canRebuild: boolean;
  /** Depends only on the id: see `core/ids.ts`. */
  has(id: ShardId): boolean;
  list(signal: AbortSignal): Promise<readonly ListedShard[]>;
  nodes(ids: readonly ShardId[], signal: AbortSignal): Promise<readonly StorageNode[]>;
  /** Undefined if there is no such shard. */
  find(id: ShardId, signal: AbortSignal): Promise<ShardRecord | undefined>;
  ledger(shard: Shard): ShardLedger;
}

/** Reads and changes the records of all shards. Nobody else needs to know the kind of a shard. */
export class ShardRecords {
  readonly kinds: readonly ShardKind[];

  constructor(kinds: readonly ShardKind[]) {
    this.kinds = kinds;
  }

  /** Undefined if there is no such shard. */
  async find(id: ShardId, signal: AbortSignal): Promise<ShardRecord | undefined> {
    return this.#kindOf(id)?.find(id, signal);
  }

  /** @throws KlusterError shard_not_found */
  async get(id: ShardId, signal: AbortSignal): Promise<ShardRecord> {
    return (await this.find(id, signal)) ?? missing(id);
  }

  /** The nodes of all shards. */
  nodes(signal: AbortSignal): Promise<readonly StorageNode[]> {
    return nodesOf(this.kinds, signal);
  }

  /** The nodes that can be found without the metadata database. */
  nodesOutside(signal: AbortSignal): Promise<readonly StorageNode[]> {
    const kinds = this.kinds.filter(({ ownRole }) => ownRole !== undefined);
    return nodesOf(kinds, signal);
  }

  /** @throws KlusterError shard_not_found */
  ledgerOf(shard: Shard): ShardLedger {
    return this.#kindOf(shard.id)?.ledger(shard) ?? missing(shard.id);
  }

  #kindOf(id: ShardId): ShardKind | undefined {
    return this.kinds.find((kind) => kind.has(id));
  }
}

function missing(id: ShardId): never {
  throw new KlusterError('shard_not_found', `there is no shard ${String(id)}`);
}

async function nodesOf(kinds: readonly ShardKind[], signal: AbortSignal): Promise<readonly StorageNode[]> {
  const nodes = kinds.map(async (kind) => {
    const ids = (await kind.list(signal)).map(({ shard }) => shard.id);
    return kind.nodes(ids, signal);
  });
  return (await Promise.all(nodes)).flat();
}
