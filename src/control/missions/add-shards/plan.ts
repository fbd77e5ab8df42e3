import { clusterId, instanceId, shardId } from '../../../base/core/ids.ts';
import { parallel, pointOfNoReturn, serial, type Group, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { awaitStandbyCopies } from '../clusters/await-standby.ts';
import { installShardWith } from '../clusters/replicate-shard.ts';
import { beginMirrors, copyMirrors, type MirrorOrder } from '../clusters/mirror-steps.ts';
import type { ShardOrder } from '../clusters/orders.ts';
import { reachShards } from '../clusters/reach-shard.ts';
import { nodeSizing } from '../placing/sizing.ts';
import { updateComputeNodes } from '../clusters/update-compute-nodes.ts';
import { recordedShards, stepPaths, type AddShardsPrepared } from './prepared.ts';
import { inheritVariables } from './steps/inherit-variables.ts';
import { joinCluster } from './steps/join-cluster.ts';
import { recordShards } from './steps/record-shards.ts';
import { besideOthers, besideSwitchovers, repairsAndBackups } from '../shared-locks.ts';

/** The steps that features add. */
export interface AddShardsSteps {
  readonly storeImages: (prepared: AddShardsPrepared) => Step<Services>;
}

/**
 * 1. Install each new shard and check its replication.
 * 2. Check that the compute nodes reach the new shards.
 * 3. Record the shards and send the topology to the compute nodes, which use them only for mirrored tables
 *    for now.
 * 4. Copy the mirrored tables to the new shards while applications write to these tables. Then add the
 *    shards to the backup and to the standby cluster.
 * 5. Point of no return, because users may then create tables on the new shards: open them for all tables and
 *    send the topology to the compute nodes.
 */
export function addShardsPlan(prepared: AddShardsPrepared, { storeImages }: AddShardsSteps): Group<Services> {
  const orders = shardOrders(prepared, stepPaths.install);
  const mirrors: MirrorOrder = {
    cluster: clusterId(prepared.clusterId),
    shards: (context) => context.outputOf(stepPaths.record, recordedShards).shardIds.map((id) => shardId(id)),
  };
  // An undo removes only the nodes that this job has made, so nobody else may change the new shards.
  const besideRepairs = (step: Step<Services>): Step<Services> => ({
    ...step,
    run: (context) =>
      besideOthers(context, { ...repairsAndBackups, exceptShards: mirrors.shards(context) }, () =>
        step.run(context),
      ),
  });
  const install = (order: ShardOrder): Group<Services> =>
    installShardWith(order, prepared.copiesVariables === true ? [inheritVariables(order)] : []);
  return serial('add_shards', `add shards to ${prepared.clusterName}`, [
    besideSwitchovers(parallel('install', 'install the shards', orders.map(install))),
    parallel(
      'reach',
      'check that compute nodes reach the shards',
      prepared.comps.map((comp) => reachShards(orders, comp)),
    ),
    recordShards(prepared, orders),
    serial('mirror', 'copy the mirrored tables to the shards', [
      updateComputeNodes(prepared.comps),
      beginMirrors(mirrors),
      besideRepairs(copyMirrors(mirrors)),
    ]),
    ...(prepared.hasBackup === true ? [besideRepairs(storeImages(prepared))] : []),
    ...(prepared.hasStandby === true
      ? [besideRepairs(awaitStandbyCopies(prepared.clusterId, mirrors.shards))]
      : []),
    pointOfNoReturn,
    joinCluster(mirrors),
    updateComputeNodes(prepared.comps),
  ]);
}

/** @param parent path of the group with the steps that start the nodes */
export function shardOrders(
  { settings, ...prepared }: AddShardsPrepared,
  parent: string,
): readonly ShardOrder[] {
  const sizing = nodeSizing({ ...settings, comps: prepared.comps.length });
  return prepared.shards.map((shard) => ({
    clusterName: prepared.clusterName,
    haMode: prepared.haMode,
    fullsyncLevel: settings.fullsync_level ?? 0,
    sizing,
    name: shard.name,
    groupName: shard.groupName,
    nodes: shard.nodes,
    parent,
    clusterOf: () => clusterId(prepared.clusterId),
    instanceOf: (_, node) => instanceId(`${shard.instancePrefix}-node${String(node)}`),
  }));
}
