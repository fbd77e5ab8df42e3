import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { StorageNode } from '../../../base/core/model.ts';
import { until } from '../../../base/core/timing.ts';
import type { Context } from '../clusters/orders.ts';
import { drainedHosts } from '../machine/catalog.ts';
import { readShard, type ShardNow } from '../nodes/shard-now.ts';
import { faultAmong } from './storage-node.ts';

/** In ms; time for the health loop to finish a repair, as after a switchover. */
const repairMs = 10_000;

/** Why the shard would stop, or its commits would be less safe, if only these nodes went on; null if it would not. */
export async function lackOfQuorum(
  now: ShardNow,
  staying: readonly StorageNode[],
  signal: AbortSignal,
): Promise<string | null> {
  const { cluster, shard, nodes } = now;
  if (shard.acknowledgements < shard.fullsyncLevel) return `${shard.name} is degraded`;
  const members = nodes.filter(({ status }) => status !== 'creating' && status !== 'deleted').length;
  const needed = { no_rep: 1, rbr: shard.fullsyncLevel + 1, mgr: Math.floor(members / 2) + 1 }[
    cluster.haMode
  ];
  const faults = (await Promise.all(staying.map((node) => faultAmong(now, [node], signal)))).filter(
    (fault) => fault !== null,
  );
  const working = staying.length - faults.length;
  if (working >= needed) return null;
  const why = faults.length === 0 ? '' : ` (${faults.join(', ')})`;
  return `${shard.name} needs ${String(needed)} working nodes, and would have ${String(working)}${why}`;
}

/** @throws KlusterError restart_refused */
export async function requireQuorumWithout(
  { services, signal }: Context,
  { id, shardId }: StorageNode,
): Promise<void> {
  try {
    await until(signal, repairMs, 'the shard to work without the node', async () => {
      const now = await readShard(services, shardId, signal);
      const drained = await drainedHosts(services, signal);
      const others = now.nodes.filter((node) => node.id !== id && !drained.has(node.hostaddr));
      return (await lackOfQuorum(now, others, signal)) ?? true;
    });
  } catch (error) {
    if (!(error instanceof KlusterError) || error.kind !== 'step_deadline' || signal.aborted) throw error;
    throw new KlusterError('restart_refused', error.message);
  }
}
