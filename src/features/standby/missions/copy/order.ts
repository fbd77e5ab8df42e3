import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard, type ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { derivedPassword } from '../../../../base/core/trust/seal.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import type { Scope } from '../pair/sides.ts';
import { requireReplicaMachines } from '../../../../control/missions/nodes/rebuild-check.ts';

export interface CopiedShard {
  /** Of the standby's shard, which may have no id yet when the job is planned. */
  readonly name: string;
  /** The shard of the primary cluster. */
  readonly peer: number;
}

/** Shards of a standby that get the data of its primary cluster. */
export interface CopyOrder {
  readonly cluster: ClusterId;
  readonly shards: readonly CopiedShard[];
  /** True if the job has made these shards, and its undo deletes them. */
  readonly areNew?: boolean;
}

/**
 * Identifies the copies of one job among those of all installations. The follower derives GTIDs from it, and a copy brings
 * those of earlier followers with it.
 */
export const startOf = ({ jobId, services }: Context, { pair }: Pick<Side, 'pair'>): string =>
  `copy-${String(jobId)}-${derivedPassword(services.installationSecret, `copies of ${pair}`)}`;

/** @throws KlusterError shard_not_found */
export async function ownShard(
  { services, signal }: Context,
  { cluster }: CopyOrder,
  { name }: CopiedShard,
): Promise<ShardNow> {
  const { database, shards } = services.catalog;
  const found = (await database.read((sql) => shards.list(sql, cluster), signal)).find(
    (shard) => shard.name === name,
  );
  if (found !== undefined) return readShard(services, found.id, signal);
  throw new KlusterError('shard_not_found', `cluster ${String(cluster)} has no ${name}`);
}

/** The data of all nodes are replaced, so a silent or unsuitable machine would stop the copy halfway. */
export async function requireMachines(
  { services, signal }: Scope,
  { shard, nodes }: Pick<ShardNow, 'shard' | 'nodes'>,
): Promise<void> {
  try {
    await Promise.all(nodes.map((node) => services.agents.of(node).about({ signal })));
    await requireReplicaMachines({ services, signal }, { nodes });
  } catch (error) {
    if (!(error instanceof KlusterError && error.kind === 'agent_unreachable')) throw error;
    throw new KlusterError(
      error.kind,
      `all nodes of ${shard.name} get a copy, so start this machine, or delete its nodes: ${error.message}`,
    );
  }
}
