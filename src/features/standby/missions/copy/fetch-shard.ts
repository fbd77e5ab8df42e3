import Value from 'typebox/value';
import { runOnce, runOperation } from '../../../../base/client/agent-operation.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../../../base/core/json.ts';
import type { StorageNode } from '../../../../base/core/model.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { startForClone } from '../../../../control/missions/nodes/clone-node.ts';
import { recreateInstance } from '../../../../control/missions/nodes/life-cycle.ts';
import type { ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { Fetched } from '../../core/copies.ts';
import { pairLogin } from '../../../../base/core/pairs/pair-account.ts';
import { keysOf, peerOf, sideNow } from '../pair/sides.ts';
import { chooseDonor, confirmCopy } from './donor-calls.ts';
import { startOf, type CopiedShard } from './order.ts';

const keyOf = (context: Context, work: 'fetch' | 'adopt', node: StorageNode): string =>
  `${work}-job${String(context.jobId)}-node${String(node.id)}`;

const isOfKind = (error: unknown, kind: KlusterError['kind']): boolean =>
  error instanceof KlusterError && error.kind === kind;

/** Whether the operation runs, or has its result. */
async function hasBegun({ services, signal }: Context, node: StorageNode, key: string): Promise<boolean> {
  try {
    return (await services.agents.of(node).operation(key, { signal })).state !== 'failed';
  } catch (error) {
    if (isOfKind(error, 'operation_not_found')) return false;
    throw error;
  }
}

async function fetchRequest(context: Context, now: ShardNow, { peer }: CopiedShard): Promise<JsonObject> {
  const { primary, cluster } = now;
  // An interrupted copy may have left a server that does not start.
  if (primary.status === 'creating') await startForClone(context, primary);
  const side = await sideNow(context, cluster.id);
  const donor = await (await peerOf(context, side)).call(chooseDonor, { shard: peer }, context.signal);
  const { password } = pairLogin((await keysOf(context, cluster.id)).secret);
  const sealedPassword = context.services.agents.of(primary).seal('operation-passwords', password);
  return { instanceId: primary.instanceId, donor, sealedPassword, start: startOf(context, side) };
}

/**
 * Clones the shard of the primary cluster beside the data of the standby's primary, unless this job has done so already.
 * @returns false if the copy fits only in the place of the present data
 */
export async function fetchShard(context: Context, now: ShardNow, shard: CopiedShard): Promise<boolean> {
  const { services, signal } = context;
  const agent = services.agents.of(now.primary);
  const key = keyOf(context, 'fetch', now.primary);
  // A known operation needs no request, and so no answer of the peer.
  const request = (await hasBegun(context, now.primary, key)) ? {} : await fetchRequest(context, now, shard);
  const operation = { key, kind: 'fetch-shard', request, onProgress: context.work };
  const { gtids } = Value.Parse(Fetched, await runOperation(agent, operation, signal));
  context.faultPoint('fetched');
  const other = await peerOf(context, await sideNow(context, now.cluster.id));
  if (gtids !== null && (await other.call(confirmCopy, { shard: shard.peer, gtids }, signal))) return true;
  await agent.removeOperation(key, { signal });
  if (gtids === null) return false;
  throw new KlusterError(
    'standby_copy_failed',
    `the copy for ${shard.name} has transactions that the primary cluster has lost in a failover`,
  );
}

/** Replaces the data of the shard's primary by the copy. The shard must be out of service. */
export async function adoptShard(context: Context, now: ShardNow, shard: CopiedShard): Promise<void> {
  const { services, signal } = context;
  const { primary } = now;
  const agent = services.agents.of(primary);
  const [fetchKey, key] = [keyOf(context, 'fetch', primary), keyOf(context, 'adopt', primary)];
  if (!(await hasBegun(context, primary, key))) await requireCopy(context, now, shard);
  try {
    await runOperation(
      agent,
      { key, kind: 'adopt-shard', request: { instanceId: primary.instanceId } },
      signal,
    );
  } catch (error) {
    if (isOfKind(error, 'standby_copy_lost')) await agent.removeOperation(fetchKey, { signal });
    throw error;
  }
}

/** The copy may be missing: after a failover of the standby, a crash, or for lack of space. */
async function requireCopy(context: Context, now: ShardNow, shard: CopiedShard): Promise<void> {
  if (await fetchShard(context, now, shard)) return;
  await context.note(
    `${shard.name} has no space for its data and the copy together: its data are deleted first`,
  );
  await recreateInstance(context, now.primary, `job${String(context.jobId)}-room-${String(context.attempt)}`);
  if (await fetchShard(context, now, shard)) return;
  throw new KlusterError(
    'no_room_for_standby',
    `the copy for ${shard.name} does not fit on ${now.primary.hostaddr}`,
  );
}

/** Ends the operations of this job, and deletes what they have fetched. A promotion may be waiting, so no silent machine is waited for. */
export async function discardCopies(context: Context, { nodes }: ShardNow): Promise<void> {
  const { services, signal } = context;
  const discard = async (node: StorageNode): Promise<void> => {
    const agent = services.agents.of(node);
    await agent.about({ signal });
    for (const work of ['fetch', 'adopt'] as const)
      await agent.removeOperation(keyOf(context, work, node), { signal });
    const request = { instanceId: node.instanceId };
    await runOnce(agent, { name: 'discard', kind: 'discard-shard', request }, signal);
  };
  await Promise.all(
    nodes.map((node) =>
      discard(node).catch((error: unknown) => {
        if (!isOfKind(error, 'agent_unreachable')) throw error;
        return context.note(
          `a copy may be left in the directory "received" of ${node.instanceId}: ${errorText(error)}`,
        );
      }),
    ),
  );
}
