import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { storageNodeId, type ShardId } from '../../../base/core/ids.ts';
import {
  colonAddress,
  isInUse,
  sameAddress,
  type NodeStatus,
  type StorageNode,
} from '../../../base/core/model.ts';
import { until } from '../../../base/core/timing.ts';
import { executedGtids, waitForGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { freeingApplier } from '../../ha/act/free-applier.ts';
import { observeNode, type NodeCheck } from '../../ha/observe/observe-node.ts';
import type { Context } from '../clusters/orders.ts';
import { untilServing } from '../nodes/await-replication.ts';
import { handOverSteps } from '../manual-switch/plan.ts';
import { chooseTarget } from '../manual-switch/request.ts';
import { readShard, type ShardNow } from '../nodes/shard-now.ts';
import { cleanUpMs, isRunning, stopAndStart, type Restart, type RestartedNode } from './restart.ts';
import { trackApplier } from '../../../base/engines/mysql/replication/applier-progress.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';

/** In ms; time for the health loop to repair the other nodes. */
const othersMs = 30_000;
/** In ms without progress; a member of a group executes what it has missed before it counts as a member. */
export const catchUpMs = 1_800_000;
const roundSeconds = 5;
/** In ms; reads of compute nodes that block the replica for longer go on at the primary. */
const readersMs = 5000;

/** Whether the shard cannot commit while one of its nodes restarts. */
export function hasNoSpare({ cluster, shard, nodes }: Omit<ShardNow, 'primary'>): boolean {
  const replicas = nodes.filter(({ status }) => status !== 'creating' && status !== 'deleted').length - 1;
  return replicas === 0 || (cluster.haMode === 'rbr' && replicas <= shard.fullsyncLevel);
}

/**
 * Restarts a node of a shard while the others work. Returns when it has caught up and counts for commits again.
 * @throws KlusterError restart_refused, switchover_refused, instance_start_failed, step_deadline
 */
export async function restartStorageNode(
  context: Context,
  shard: ShardId,
  node: RestartedNode,
  restart: Restart,
): Promise<void> {
  const runs = await isRunning(context, node);
  if (runs && (await restart.isDone?.(context)) === true) await setStatus(context, shard, node, 'active');
  else {
    // A node that is down helps nobody, so nothing needs to be checked.
    if (runs) await makeDispensable(context, shard, node, restart);
    await restartNow(context, shard, node, restart);
  }
  await untilServing(context, { id: storageNodeId(node.nodeId), shardId: shard }, catchUpMs);
  await untilCaughtUp(context, shard, node);
}

async function makeDispensable(
  context: Context,
  shard: ShardId,
  node: RestartedNode,
  { asPrimary = 'hand over' }: Restart,
): Promise<void> {
  const { services, signal } = context;
  await untilOthersWork(context, shard, node);
  const now = await readShard(services, shard, signal);
  if (!leadsOthers(now, node)) return;
  if (asPrimary === 'refuse') throw becamePrimary(now);
  const target = await chooseTarget(services, { ...now, master: now.primary, assigned: null }, signal);
  for (const step of handOverSteps(target)) await step.run(context);
  await untilOthersWork(context, shard, node);
}

const leadsOthers = ({ primary, nodes }: ShardNow, { nodeId }: RestartedNode): boolean =>
  primary.id === nodeId && nodes.some((other) => other.id !== nodeId && isInUse(other));

const becamePrimary = ({ primary, shard }: ShardNow): KlusterError =>
  new KlusterError(
    'restart_refused',
    `${colonAddress(primary)} has become the primary of ${shard.name} while the job ran`,
  );

async function untilOthersWork(context: Context, shard: ShardId, node: RestartedNode): Promise<void> {
  const { services, signal } = context;
  try {
    await until(signal, othersMs, `the shard to work without ${colonAddress(node)}`, async () => {
      const now = await readShard(services, shard, signal);
      const others = now.nodes.filter(({ id }) => id !== node.nodeId);
      return (await faultAmong(now, others, signal)) ?? true;
    });
  } catch (error) {
    if (!(error instanceof KlusterError) || error.kind !== 'step_deadline' || signal.aborted) throw error;
    throw new KlusterError('restart_refused', error.message);
  }
}

/** Why one of these nodes does not do its part in the shard; null if all do. */
export async function faultAmong(
  now: ShardNow,
  nodes: readonly StorageNode[],
  signal: AbortSignal,
): Promise<string | null> {
  const { shard, access, cluster } = now;
  const absent = nodes.find((node) => !isInUse(node));
  if (absent !== undefined) return `${colonAddress(absent)} of ${shard.name} is ${absent.status}`;
  for (const check of await Promise.all(
    nodes.map((node) => observeNode(access, node, { ...cluster, isPlanned: true }, signal)),
  )) {
    const fault = faultOf(now, check);
    if (fault !== null) return `${colonAddress(check.node)} of ${shard.name} ${fault}`;
  }
  // It is whole again only when all nodes are back.
  const isDegraded = nodes.length === now.nodes.length && shard.acknowledgements < shard.fullsyncLevel;
  return isDegraded ? `${shard.name} is degraded` : null;
}

function faultOf({ cluster, primary }: ShardNow, { node, answer, failure }: NodeCheck): string | null {
  if (answer === null) return `does not answer (${failure ?? 'no reason known'})`;
  if (cluster.haMode === 'mgr')
    return answer.groupState === 'ONLINE' ? null : `is ${answer.groupState} in its group`;
  if (node.id === primary.id) return answer.superReadOnly ? 'is read-only' : null;
  const { channel } = answer;
  if (channel === null || !sameAddress(channel.source, primary)) return 'does not follow the primary';
  if (!channel.receiverRunning || !channel.applierRunning)
    return `does not replicate (${channel.error ?? 'replication is stopped'})`;
  return answer.acknowledges ? null : 'does not acknowledge commits';
}

/**
 * The node is recorded as stopped meanwhile, so the health loop ignores it and still watches the others. A shard that
 * cannot commit without the node is left alone instead: the loop would degrade it, or replace its primary. The catalog
 * may be on this shard too.
 */
async function restartNow(
  context: Context,
  shard: ShardId,
  node: RestartedNode,
  restart: Restart,
): Promise<void> {
  const { services, signal } = context;
  const isRestarted = await services.shards.alone(shard, async () => {
    const now = await readShard(services, shard, signal);
    if (leadsOthers(now, node)) throw becamePrimary(now);
    if (hasNoSpare(now) || now.primary.id === node.nodeId) {
      await stopAndStart(context, node, restart);
      return true;
    }
    await setStatus(context, shard, node, 'manual_stop');
    return false;
  });
  try {
    if (!isRestarted) await stopAndStart(context, node, restart);
  } finally {
    await setStatus({ ...context, signal: AbortSignal.timeout(cleanUpMs) }, shard, node, 'active');
  }
}

async function setStatus(
  { services, signal }: Context,
  id: ShardId,
  { nodeId }: RestartedNode,
  status: NodeStatus,
): Promise<void> {
  const { shardRecords } = services.catalog;
  const { shard, nodes } = await shardRecords.get(id, signal);
  const node = nodes.find((candidate) => candidate.id === nodeId);
  if (node === undefined || node.status === status) return;
  await shardRecords.ledgerOf(shard).setStatus(node, status, signal);
  // The health loop checks the shard at once when it gets it back.
  if (status === 'active') await services.shards.alone(id, () => Promise.resolve());
}

/** Waits until the node has executed what was committed while it was away, and the shard is as safe as before. */
export async function untilCaughtUp(context: Context, shard: ShardId, node: RestartedNode): Promise<void> {
  const { services, signal, jobId } = context;
  const { access, primary } = await readShard(services, shard, signal);
  if (primary.id === node.nodeId) return;
  const wanted = await access.mysql(primary, signal, executedGtids);
  const told = (text: string): void => services.logger.warn({ job: jobId }, text);
  const track = trackApplier(signal, GtidSet.parse(wanted));
  const round = (): Promise<boolean> =>
    access.mysql(node, signal, async (session) => {
      await track(session);
      return waitForGtids(session, wanted, roundSeconds);
    });
  const catchUp = (): Promise<void> =>
    until(signal, catchUpMs, `${colonAddress(node)} to catch up`, async () => {
      if (await round()) return true;
      // A replica that has stopped with an error will never arrive.
      await untilServing(context, { id: storageNodeId(node.nodeId), shardId: shard });
      return 'it is behind its primary';
    });
  await freeingApplier({ access, node, told, patienceMs: readersMs, onlyReaders: true }, catchUp, signal);
}
