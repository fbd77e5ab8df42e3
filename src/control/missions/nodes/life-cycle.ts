import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type HostPort, type StorageNode } from '../../../base/core/model.ts';
import { cloneRefusal } from '../../../base/core/versions/mysql-versions.ts';
import type { RetryPolicy, Step, StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { cloneDeadlineMs, cloneNode, startForClone } from './clone-node.ts';
import { copyVariables, variablesOf } from './copy-variables.ts';
import { failoverRetry, restartRetry } from './instances.ts';
import { acknowledge, followPrimary, joinShardGroup } from './join-shard.ts';
import { runningVersion, versionForCopy } from './node-versions.ts';
import type { NodePlace, ShardNow } from './shard-now.ts';
import { stalledMs } from '../../../base/core/progress.ts';

/**
 * How every job adds a storage node to a shard with data:
 *
 *   make    creates an empty server: `startStorageNode`, or `recreateInstance` for an existing node
 *   fill    copies the data of another node
 *   follow  replicates the later changes; the node does not acknowledge yet
 *   serve   records the node as active; then it acknowledges commits or joins the group
 *
 * Each stage can be repeated and finds the results of earlier attempts.
 */
type Context = StepContext<Services>;

/** A failed copy is repeated, because the source or the node may have been restarted. */
const fillRetry: RetryPolicy = {
  attempts: 4,
  firstDelayMs: 1000,
  maximumDelayMs: 10_000,
  isPassing: (error) =>
    !(error instanceof KlusterError) || !['no_clone_source', 'version_mismatch'].includes(error.kind),
};

/** Deletes all data of a server and starts it again, once per key. `version`: of MySQL; default: as before. */
export async function recreateInstance(
  { services, signal }: Context,
  node: NodePlace,
  key: string,
  version?: string,
): Promise<void> {
  await services.agents
    .of(node)
    .remake(node.instanceId, key, { signal, ...(version !== undefined && { version }) });
}

/**
 * The shard may have got a primary with another version since the empty server was made.
 * @throws KlusterError version_mismatch
 */
async function takeSeriesOf(
  context: Context,
  now: ShardNow,
  target: NodePlace,
  source: HostPort,
): Promise<void> {
  const { signal, jobId } = context;
  const donor = await runningVersion(now, signal, source);
  if (cloneRefusal(donor, await runningVersion(now, signal, target)) === null) return;
  const version = await versionForCopy(context, target, donor);
  await recreateInstance(context, target, `job${String(jobId)}-${version}-${String(Date.now())}`, version);
}

export interface Filling {
  readonly source: HostPort;
  /** In MiB/s; absent or 0: no limit. */
  readonly limitMbPerSecond?: number;
  /** Variables to set on the node; absent: the same as on the primary. */
  readonly variables?: Readonly<Record<string, string>> | null;
}

export async function fill(
  context: Context,
  now: ShardNow,
  target: NodePlace,
  { source, limitMbPerSecond = 0, variables }: Filling,
): Promise<void> {
  await startForClone(context, target);
  await takeSeriesOf(context, now, target, source);
  await cloneNode(context, now, { target, source, limitMbPerSecond });
  const wanted = variables ?? (await now.access.mysql(now.primary, context.signal, variablesOf));
  await copyVariables(context, now, target, wanted);
}

export async function serve(context: Context, now: ShardNow, target: NodePlace): Promise<void> {
  const { signal } = context;
  if (now.cluster.haMode === 'mgr') {
    await joinShardGroup(now, target, signal);
    await setNodeStatus(context, now, target, 'active');
    return;
  }
  // In a repeated step, the node may have acknowledged commits already. Then its relay logs must not be deleted.
  const isActive = now.nodes.some(
    (node) => node.instanceId === target.instanceId && node.status === 'active',
  );
  if (!isActive) await followPrimary(context, now, target);
  // The node must be recorded as active before it acknowledges, so that a failover asks it.
  await setNodeStatus(context, now, target, 'active');
  await acknowledge(now, target, signal);
}

/** @throws KlusterError metadata when the node is not in the catalog */
export async function setNodeStatus(
  { services, signal }: Context,
  now: ShardNow,
  { instanceId }: NodePlace,
  status: StorageNode['status'],
): Promise<void> {
  const node = now.nodes.find((candidate) => candidate.instanceId === instanceId);
  if (node === undefined) throw new KlusterError('metadata', `${instanceId} is not in the catalog`);
  await services.catalog.shardRecords.ledgerOf(now.shard).setStatus(node, status, signal);
}

/** A node that is being added to its shard. */
export interface JoiningNode {
  /** The current state of the shard and the node. Throws if the node can no longer be added. */
  find(context: Context): Promise<{ readonly now: ShardNow; readonly target: NodePlace }>;
  chooseFilling(context: Context, now: ShardNow): Promise<Filling>;
}

type Named = Pick<Step<Services>, 'key' | 'title' | 'weight'>;

export function fillStep(named: Named, node: JoiningNode): Step<Services> {
  return {
    kind: 'step',
    weight: 10,
    ...named,
    deadlineMs: cloneDeadlineMs,
    retry: fillRetry,
    async run(context) {
      const { now, target } = await node.find(context);
      const filling = await node.chooseFilling(context, now);
      await fill(context, now, target, filling);
      return { source: colonAddress(filling.source) };
    },
  };
}

/** For rbr: `serve` would do this too, but the long wait should be over before anything is recorded. */
export function followStep(named: Named, node: JoiningNode): Step<Services> {
  return {
    kind: 'step',
    ...named,
    deadlineMs: stalledMs,
    retry: restartRetry,
    async run(context) {
      const { now, target } = await node.find(context);
      await followPrimary(context, now, target);
      return null;
    },
  };
}

export function serveStep(named: Named, node: JoiningNode): Step<Services> {
  return {
    kind: 'step',
    ...named,
    deadlineMs: stalledMs,
    retry: failoverRetry,
    async run(context) {
      const { now, target } = await node.find(context);
      await serve(context, now, target);
      return null;
    },
  };
}
