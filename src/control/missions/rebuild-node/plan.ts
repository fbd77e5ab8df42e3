import { instanceId, shardId, storageNodeId } from '../../../base/core/ids.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { parallel, serial, type Group, type Step, type StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { chooseDonor } from '../nodes/clone-source.ts';
import { secureDeadlineMs, securedTransactions, secureErrant } from '../nodes/errant-transactions.ts';
import { awaitHolders } from '../nodes/safe-removal.ts';
import { restartRetry } from '../nodes/instances.ts';
import { fillStep, recreateInstance, serveStep, type JoiningNode } from '../nodes/life-cycle.ts';
import { shardVersion, versionForCopy } from '../nodes/node-versions.ts';
import { readShard, replicaOf, type NodePlace, type ShardNow } from '../nodes/shard-now.ts';
import type { OldDataOrder } from './old-data-place.ts';
import { defaultReplicaDelay, type RebuildNodeParas } from './parameters.ts';
import type { RebuildingNode, RebuildNodePrepared, RebuildStep } from './prepared.ts';
import { requireRebuild } from '../nodes/rebuild-check.ts';
import { besideOthers, sharedStep } from '../shared-locks.ts';
import { noSharing, onlySwitchovers, type Sharing } from '../../jobs/lock-queue.ts';
import { followPrimary } from '../nodes/join-shard.ts';

type Context = StepContext<Services>;

/** The steps that features add. */
export interface RebuildNodeSteps {
  readonly backupOldData: (order: OldDataOrder) => Step<Services>;
}

interface Order extends RebuildNodeSteps {
  readonly paras: RebuildNodeParas;
  readonly prepared: RebuildNodePrepared;
  /** Nodes of this wave and of later ones. Nodes of earlier waves are active again and can be used. */
  readonly except: readonly RebuildingNode[];
  /** Of the steps that take long. */
  readonly sharing: Sharing;
}

/**
 * Rebuilds the nodes in waves; the nodes of a wave in parallel. For each node:
 *
 * 1. Take it out of replication and save the transactions that only this node has.
 * 2. Store its old data, if the request says so.
 * 3. Create it again, empty, and copy the data of another node.
 * 4. Follow the primary until the node is up to date, then make it active.
 *
 * The health loop ignores nodes with the status `creating`.
 */
export function rebuildNodePlan(
  paras: RebuildNodeParas,
  prepared: RebuildNodePrepared,
  steps: RebuildNodeSteps,
): Group<Services> {
  return serial(
    'rebuild_node',
    `rebuild nodes of ${prepared.shardName}`,
    prepared.waves.map((wave, index) =>
      parallel(
        `wave_${String(index + 1)}`,
        `rebuild ${wave.map(colonAddress).join(', ')}`,
        wave.map((node) =>
          rebuildOne(
            {
              ...steps,
              paras,
              prepared,
              except: prepared.waves.slice(index).flat(),
              // A node of a later wave is still in service, and must not become the primary.
              sharing: index === prepared.waves.length - 1 ? onlySwitchovers : noSharing,
            },
            node,
          ),
        ),
      ),
    ),
  );
}

function rebuildOne(order: Order, node: RebuildingNode): Group<Services> {
  const { backup } = node;
  const { clusterId } = order.prepared;
  const isDeleted = (context: Context) => isRemade(context, node);
  return serial(`node_${String(node.nodeId)}`, `rebuild ${colonAddress(node)}`, [
    check(order, node),
    save(order, node),
    ...(backup === undefined
      ? []
      : [sharedStep(order.sharing, order.backupOldData({ node, backup, clusterId, isDeleted }))]),
    clear(order, node),
    sharedStep(order.sharing, clone(order, node)),
    synchronise(order, node),
  ]);
}

const placeOf = (node: RebuildingNode): NodePlace => ({
  instanceId: instanceId(node.instanceId),
  hostaddr: node.hostaddr,
  port: node.port,
  agentPort: node.agentPort,
});

const rowOf = ({ nodeId }: RebuildingNode) => ({ id: storageNodeId(nodeId) });

const keyOf = (context: Context, node: RebuildingNode): string =>
  `job${String(context.jobId)}-node${String(node.nodeId)}`;

/** Whether this job has begun to replace the data of the node. */
async function isRemade(context: Context, node: RebuildingNode): Promise<boolean> {
  const agent = context.services.agents.of(node);
  const { remadeBy } = await agent.instance(instanceId(node.instanceId), { signal: context.signal });
  return remadeBy === keyOf(context, node);
}

/** The current state of the shard; the node must still be one of its replicas. */
async function currentShard(
  { services, signal }: Context,
  { prepared }: Order,
  node: RebuildingNode,
): Promise<ShardNow> {
  const now = await readShard(services, shardId(prepared.shardId), signal);
  replicaOf(now, storageNodeId(node.nodeId));
  return now;
}

function sourceOf({ signal }: Context, { paras, except }: Order, now: ShardNow): Promise<StorageNode> {
  const wish = {
    except,
    allowPrimary: paras.allow_pull_from_master ?? false,
    maximumDelay: paras.allow_replica_delay ?? defaultReplicaDelay,
  };
  return chooseDonor(now, wish, signal);
}

/**
 * The node gets the version of its shard, whatever it had before.
 * @throws KlusterError version_mismatch
 */
const versionFor = async (context: Context, { prepared }: Order, node: RebuildingNode): Promise<string> =>
  versionForCopy(context, node, await shardVersion(context, shardId(prepared.shardId)));

/** Path of another step for the same node. */
const pathOf = ({ path }: Context, step: RebuildStep): string =>
  `${path.slice(0, path.lastIndexOf('/'))}/${step}`;

/** @throws KlusterError no_clone_source, version_mismatch, clone_refused */
async function checkedSource(
  context: Context,
  order: Order,
  node: RebuildingNode,
  beside: readonly NodePlace[] = [],
): Promise<StorageNode> {
  const now = await currentShard(context, order, node);
  const source = await sourceOf(context, order, now);
  await versionFor(context, order, node);
  await requireRebuild(context, now, { source, target: placeOf(node), beside });
  return source;
}

function check(order: Order, node: RebuildingNode): Step<Services> {
  return {
    kind: 'step',
    key: 'check_param',
    title: `check that ${colonAddress(node)} can be rebuilt`,
    deadlineMs: 60_000,
    retry: restartRetry,
    async run(context) {
      // Only in this first check: later the others may be deleting data, which then are neither found nor free.
      const wave = order.prepared.waves.find((nodes) => nodes.includes(node)) ?? [];
      const beside = wave.filter((other) => other !== node).map(placeOf);
      return { source: colonAddress(await checkedSource(context, order, node, beside)) };
    },
  };
}

function save(order: Order, node: RebuildingNode): Step<Services> {
  return {
    kind: 'step',
    key: 'save_errant',
    title: `take ${colonAddress(node)} out of the shard, and save transactions that only it has`,
    deadlineMs: secureDeadlineMs,
    retry: restartRetry,
    async run(context) {
      const now = await currentShard(context, order, node);
      const { catalog, shards } = context.services;
      const { signal } = context;
      await awaitHolders(now, node, signal);
      return shards.alone(now.shard.id, async () => {
        // Read again, because the primary may have changed.
        const current = await currentShard(context, order, node);
        const securing = {
          node: placeOf(node),
          key: keyOf(context, node),
          except: order.except,
          discardUnsaved: order.paras.discard_unsaved ?? false,
        };
        const { transactions, isAbsentHolder } = await secureErrant(context, current, securing);
        if (isAbsentHolder) await context.note(absence(current, node));
        await catalog.shardRecords.ledgerOf(current.shard).beginRebuild(rowOf(node), isAbsentHolder, signal);
        return transactions;
      });
    },
    async undo(context) {
      const { catalog, shards } = context.services;
      if (await isRemade(context, node)) {
        const { nodes } = await currentShard(context, order, node);
        // The rebuild was complete before the job failed.
        if (nodes.some(({ id, status }) => id === node.nodeId && status === 'active')) return;
        await context.note(`${colonAddress(node)} has no data any more: start rebuild_node again`);
        return;
      }
      const { shard } = await currentShard(context, order, node);
      // The health check that follows starts replication again.
      await shards.alone(shard.id, () =>
        catalog.shardRecords.ledgerOf(shard).setStatus(rowOf(node), node.formerStatus, context.signal),
      );
    },
  };
}

function absence({ shard, primary }: ShardNow, node: RebuildingNode): string {
  return (
    `too few other replicas of ${shard.name} certainly have all transactions of ${colonAddress(node)}: until it is rebuilt, ` +
    `${shard.name} does not fail over, and some writes may exist only on ${colonAddress(primary)}`
  );
}

function clear(order: Order, node: RebuildingNode): Step<Services> {
  return {
    kind: 'step',
    key: 'clear_old_data',
    title: `delete the data of ${colonAddress(node)}`,
    weight: 2,
    deadlineMs: 400_000,
    retry: restartRetry,
    async run(context) {
      // Again, because the steps since the first check may have taken hours.
      if (!(await isRemade(context, node))) await checkedSource(context, order, node);
      await recreateInstance(
        context,
        placeOf(node),
        keyOf(context, node),
        await versionFor(context, order, node),
      );
      return null;
    },
  };
}

const joining = (order: Order, node: RebuildingNode): JoiningNode => ({
  find: async (context) => ({ now: await currentShard(context, order, node), target: placeOf(node) }),
  async chooseFilling(context, now) {
    const saved = context.outputOf(pathOf(context, 'save_errant'), securedTransactions);
    // A node that an earlier job has left empty has lost its own.
    const variables = node.formerStatus === 'creating' ? null : saved.variables;
    return { source: await sourceOf(context, order, now), limitMbPerSecond: node.limit, variables };
  },
});

function clone(order: Order, node: RebuildingNode): Step<Services> {
  return fillStep(
    { key: 'clone_data', title: `copy the data to ${colonAddress(node)}` },
    joining(order, node),
  );
}

function synchronise(order: Order, node: RebuildingNode): Step<Services> {
  const serving = serveStep(
    { key: 'rebuild_sync', title: `let ${colonAddress(node)} catch up and join the shard`, weight: 2 },
    joining(order, node),
  );
  return {
    ...serving,
    async run(context) {
      // Catching up takes long. Only the rest of the step needs a primary that stays.
      await besideOthers(context, order.sharing, async () => {
        const now = await currentShard(context, order, node);
        if (now.cluster.haMode !== 'mgr' && replicaOf(now, rowOf(node).id).status !== 'active')
          await followPrimary(context, now, node);
      });
      return serving.run(context);
    },
  };
}
