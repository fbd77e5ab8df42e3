import { clusterId } from '../../../../base/core/ids.ts';
import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { parallel, pointOfNoReturn, serial, type Group, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { shardOrders } from '../../../../control/missions/add-shards/plan.ts';
import { joinCluster } from '../../../../control/missions/add-shards/steps/join-cluster.ts';
import { recordShards } from '../../../../control/missions/add-shards/steps/record-shards.ts';
import { awaitStandbyCopies } from '../../../../control/missions/clusters/await-standby.ts';
import {
  beginMirrors,
  copyMirrors,
  type MirrorOrder,
} from '../../../../control/missions/clusters/mirror-steps.ts';
import { reachShards } from '../../../../control/missions/clusters/reach-shard.ts';
import { replicateShard, testShard } from '../../../../control/missions/clusters/replicate-shard.ts';
import { startStorageNode } from '../../../../control/missions/clusters/start-storage-node.ts';
import { updateComputeNodes } from '../../../../control/missions/clusters/update-compute-nodes.ts';
import { compareRows } from '../expand-cluster/compare-rows.ts';
import { followChanges } from '../expand-cluster/follow-changes.ts';
import { sharingBeforeImage, plannedMove } from '../expand-cluster/move.ts';
import { stepPaths } from '../expand-cluster/prepared.ts';
import { awaitRoutes, cleanUp } from '../expand-cluster/settle.ts';
import { storeImage } from '../expand-cluster/store-image.ts';
import { switchShards } from '../expand-cluster/switch.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { claimStep } from './claim-step.ts';
import { cloneSteps, spreadStep } from './clone-steps.ts';
import { detachStep, divideStep, dropOthers } from './divide.ts';
import { isInCharge, late, undoneUnlessInCharge } from './late-steps.ts';
import { newShardOf, splitPaths, type SplitPrepared } from './prepared.ts';
import { repairsAndBackups, sharedStep } from '../../../../control/missions/shared-locks.ts';

/**
 * 1. Clone the old shard to a new node, which follows it.
 * 2. End this replication, drop the tables that stay on the old shard, and copy the rest to the other new
 *    nodes.
 * 3. Add them to the cluster as a shard, as add_shards does.
 * 4. Copy the changes made meanwhile, compare all rows and switch applications, as expand_cluster does.
 */
export function splitPlan(prepared: SplitPrepared): Group<Services> {
  const orders = shardOrders(prepared, splitPaths.install);
  const [order] = orders;
  if (order === undefined) throw new RangeError('the decisions contain no shard');
  const mirrors = mirrorOrder(prepared);
  const join = joinCluster(mirrors);
  const sharing = sharingBeforeImage(prepared.move);
  const makeShard = [
    serial('install', `install ${order.name}`, [
      serial(order.name, `install ${order.name}`, [
        parallel(
          'nodes',
          `start the nodes of ${order.name}`,
          order.nodes.map((place, index) => startStorageNode(order, place, index + 1)),
        ),
      ]),
    ]),
    ...cloneSteps(prepared, order),
    detachStep(prepared, order),
    sharedStep(sharing, divideStep(prepared, order)),
    spreadStep(prepared, order),
    replicateShard(order),
    testShard(order),
    parallel(
      'reach',
      'check that compute nodes reach the shard',
      prepared.comps.map((comp) => reachShards(orders, comp)),
    ),
    recordShards(prepared, orders),
    serial('mirror', 'copy the mirrored tables to the shard', [
      updateComputeNodes(prepared.comps),
      beginMirrors(mirrors),
      sharedStep(sharing, copyMirrors(mirrors)),
    ]),
  ];
  return serial(stepPaths.root, `split ${prepared.sourceName} of ${prepared.clusterName}`, [
    ...makeShard.map((node) => undoneUnlessInCharge(prepared, node)),
    ...late(prepared, (move) => [
      // From here on every new backup includes the new shard. The step `image` adds it to earlier ones.
      claimStep(move),
      followChanges(move),
      ...storeImage(move),
      compareRows(move),
    ]),
    ...(prepared.hasStandby === true
      ? [sharedStep(repairsAndBackups, awaitStandbyCopies(prepared.clusterId, mirrors.shards))]
      : []),
    ...late(prepared, (move) => [switchOver(move, join)]),
    pointOfNoReturn,
    join,
    updateComputeNodes(prepared.comps),
    ...late(prepared, (move) => [awaitRoutes(move), cleanUp(move)]),
  ]);
}

function mirrorOrder(prepared: SplitPrepared): MirrorOrder {
  return {
    cluster: clusterId(prepared.clusterId),
    shards: (context) => [newShardOf(context)],
    async clear(context, session) {
      const move = plannedMove(context, prepared.move);
      const source = await readShard(context.services, move.source, context.signal);
      await dropOthers(context, { source, move }, session);
    },
  };
}

/** If the job ends at the moment of the switch, the new shard stays, and is opened for all tables. */
function switchOver(move: ExpandPrepared, join: Step<Services>): Step<Services> {
  const step = switchShards(move);
  return {
    ...step,
    async undo(context, output) {
      await step.undo?.(context, output);
      if (await isInCharge(context, move)) await join.run(context);
    },
  };
}
