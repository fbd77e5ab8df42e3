import { instanceId, storageNodeId, type ShardId } from '../../../base/core/ids.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { changeRefusal, cloneRefusal } from '../../../base/core/versions/mysql-versions.ts';
import type { Context } from '../clusters/orders.ts';
import { chooseDonor } from '../nodes/clone-source.ts';
import { secureErrant } from '../nodes/errant-transactions.ts';
import { fill, serve } from '../nodes/life-cycle.ts';
import { versionForCopy } from '../nodes/node-versions.ts';
import { awaitHolders } from '../nodes/safe-removal.ts';
import { readShard, replicaOf, type ShardNow } from '../nodes/shard-now.ts';
import { defaultReplicaDelay } from '../rebuild-node/parameters.ts';
import { faultBeforeUpdate } from './prepare-storage.ts';
import type { StorageUpdate } from './prepared.ts';
import {
  afterStart,
  hasKind,
  isSwitched,
  resumeRestart,
  runVersion,
  updateReplicas,
} from './storage-node.ts';
import { surveyShard } from './survey.ts';
import { requireRebuild } from '../nodes/rebuild-check.ts';

/** Undoes the update of a replica. Can be repeated. */
export async function goBack(context: Context, shard: ShardId, update: StorageUpdate): Promise<void> {
  const { services, signal } = context;
  const { nodes } = await readShard(services, shard, signal);
  const node = nodes.find(({ id }) => id === update.nodeId);
  if (node === undefined) return;
  if (await isSwitched(context, shard, update.to)) return goOn(context, shard, update);
  const from = await formerVersion(context, update);
  if (node.status === 'creating' || !(await goesBackInPlace(context, shard, { ...update, from })))
    await copyAgain(context, shard, node, from);
}

/**
 * The old version may have been removed, or replaced by a package of the system. This must be known while the node
 * still works.
 * @throws KlusterError version_mismatch if the machine has no version of its series
 */
async function formerVersion(context: Context, node: StorageUpdate): Promise<string> {
  if ((await afterStart(context, node)).engineVersion === node.from) return node.from;
  const version = await versionForCopy(context, node, node.from);
  if (version !== node.from)
    await context.note(
      `${colonAddress(node)} gets MySQL ${version}, because ${node.from} is not installed any more`,
    );
  return version;
}

/** After a failover to a node of the new version, older replicas are the greater risk. */
async function goOn(context: Context, id: ShardId, { to, ...node }: StorageUpdate): Promise<void> {
  await resumeRestart(context, id, to);
  const shard = await surveyShard(context, id);
  const { name } = shard.now.shard;
  await context.note(
    `${colonAddress(node)} does not go back, because the primary of ${name} has MySQL ${to}`,
  );
  if ((await faultBeforeUpdate(shard, to, context.signal)) === null) await updateReplicas(context, id, to);
}

async function goesBackInPlace(context: Context, shard: ShardId, node: StorageUpdate): Promise<boolean> {
  const { engineVersion } = await afterStart(context, node);
  if (changeRefusal(engineVersion, node.from) !== null) return false;
  try {
    await runVersion(context, shard, node, node.from);
    return true;
  } catch (error) {
    if (
      context.signal.aborted ||
      !hasKind(error, 'instance_start_failed', 'version_mismatch', 'step_deadline')
    )
      throw error;
    return false;
  }
}

/** As rebuild_node does, and with the same proof that other nodes have what this one has acknowledged. */
async function copyAgain(
  context: Context,
  shard: ShardId,
  node: StorageNode,
  version: string,
): Promise<void> {
  const { services, signal, jobId } = context;
  const key = `job${String(jobId)}-back${String(node.id)}`;
  const read = () => readShard(services, shard, signal);
  const sourceOf = (now: ShardNow, except: readonly StorageNode[]) =>
    chooseDonor(now, { except, allowPrimary: true, maximumDelay: defaultReplicaDelay }, signal);
  let variables: Readonly<Record<string, string>> | null = null;
  if (node.status !== 'creating') {
    const before = await read();
    await requireRebuild(context, before, { source: await sourceOf(before, [node]), target: node });
    await awaitHolders(await read(), node, signal);
    variables = await services.shards.alone(shard, async () => {
      const now = await read();
      replicaOf(now, storageNodeId(node.id));
      const securing = { node, key, except: [node], discardUnsaved: false };
      const { transactions, isAbsentHolder } = await secureErrant(context, now, securing);
      await services.catalog.shardRecords.ledgerOf(now.shard).beginRebuild(node, isAbsentHolder, signal);
      return transactions.variables;
    });
  }
  context.faultPoint('undo-taken-out');
  await services.agents.of(node).remake(instanceId(node.instanceId), key, { signal, version });
  const { now, nodes } = await surveyShard(context, shard);
  const except = nodes.flatMap((other) =>
    other.node.id === node.id || cloneRefusal(other.version, version) !== null ? [other.node] : [],
  );
  const source = await sourceOf(now, except);
  await fill(context, now, node, { source, variables });
  await serve(context, await read(), node);
}
