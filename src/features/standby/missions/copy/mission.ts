import { Check } from 'typebox/value';
import { clusterId, shardId } from '../../../../base/core/ids.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import {
  parallel,
  pointOfNoReturn,
  serial,
  type PlanNode,
  type Step,
} from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { shardOrders } from '../../../../control/missions/add-shards/plan.ts';
import { recordShards } from '../../../../control/missions/add-shards/steps/record-shards.ts';
import { admitChange } from '../../../../control/missions/clusters/admit-change.ts';
import { setMirrorsOnly } from '../../../../control/missions/clusters/mirror-steps.ts';
import { forgetMirroring } from '../../../../control/missions/clusters/mirrored-tables.ts';
import { reachShards } from '../../../../control/missions/clusters/reach-shard.ts';
import { installShard } from '../../../../control/missions/clusters/replicate-shard.ts';
import { updateComputeNodes } from '../../../../control/missions/clusters/update-compute-nodes.ts';
import { requireEmpty } from '../../../../control/missions/delete-shard/empty-shard.ts';
import { forget, removeNodes } from '../../../../control/missions/delete-shard/plan.ts';
import type { DeleteShardPrepared } from '../../../../control/missions/delete-shard/prepared.ts';
import { machineViolations } from '../../../../control/missions/placing/machine-violations.ts';
import { storeLogs } from '../../../backups/missions/other-jobs/store-logs.ts';
import { findSide } from '../pair/sides.ts';
import { copyShardsJob } from './findings.ts';
import {
  copyingSide,
  copyShardsParas,
  copyShardsPrepared,
  copyShardsRules,
  prepareCopyShards,
  type CopyShardsPrepared,
} from './prepare.ts';
import { changePairs, claimStep, fetchCopies, installCopies, recordCopies, replaceData } from './steps.ts';

const admitMs = 20_000;
const deadlineMs = 120_000;

/** The watch of a pair starts it. */
export const copyStandbyShards = defineMission<Services>()({
  jobType: copyShardsJob,
  aliases: [],
  touches: 'named clusters',
  priority: 'urgent',
  summary: 'Give a standby cluster the shards of its primary cluster: add, copy again and delete shards',
  paras: copyShardsParas,
  prepared: copyShardsPrepared,
  example: { cluster_id: '2', shard_id: '3' },
  doneText: 'copy standby shards successfully',
  async admit(services, paras) {
    const others = await machineViolations(services, [
      { machineType: 'storage', field: 'storage_iplists', addresses: paras.storage_iplists, code: 70_184 },
    ]);
    const admission = await admitChange(services, { ...copyShardsRules(paras), others });
    if (admission.admitted) await copyingSide({ services, signal: AbortSignal.timeout(admitMs) }, paras);
    return admission;
  },
  // Two jobs that prepare in parallel could both reserve the same memory.
  preparesUnder: 'placement',
  prepare: prepareCopyShards,
  plan: (_, prepared) => serial(copyShardsJob, `copy shards to ${prepared.clusterName}`, copySteps(prepared)),
  attachment({ prepared }) {
    if (!Check(copyShardsPrepared, prepared)) return null;
    return {
      cluster_id: String(prepared.clusterId),
      added: prepared.added?.shards.map(({ name }) => name) ?? [],
      copied: prepared.copied.map(({ name }) => name),
      deleted: prepared.removed.map(({ shardName }) => shardName),
    };
  },
});

/** Until the point of no return, the shards that the standby uses stay as they are, and a promotion can cancel the job. */
function copySteps(prepared: CopyShardsPrepared): readonly PlanNode<Services>[] {
  const order = { cluster: clusterId(prepared.clusterId), shards: prepared.copied };
  const replaces = order.shards.length > 0;
  return [
    ...addSteps(prepared),
    ...(replaces ? [fetchCopies(order), claimStep(order, prepared.whole)] : []),
    pointOfNoReturn,
    // The follower may take them into use at once, so no undo must delete them.
    ...(prepared.added === undefined ? [] : [recordCopies({ ...order, shards: prepared.added.shards })]),
    ...(replaces ? [installCopies(order)] : []),
    ...prepared.removed.map(removeShard),
  ];
}

/** Compute nodes read the new shards only when the follower has passed the moment at which they came into use. */
function addSteps({ added, clusterId: id }: CopyShardsPrepared): readonly PlanNode<Services>[] {
  if (added === undefined) return [];
  const { decisions, shards } = added;
  const orders = shardOrders(decisions, `${copyShardsJob}/add/install`);
  const order = { cluster: clusterId(id), shards, areNew: true };
  return [
    serial('add', 'add shards', [
      parallel('install', 'install the shards', orders.map(installShard)),
      parallel(
        'reach',
        'check that compute nodes reach the shards',
        decisions.comps.map((comp) => reachShards(orders, comp)),
      ),
      recordShards(decisions, orders),
      fetchCopies(order),
      replaceData(order),
      updateComputeNodes(decisions.comps),
    ]),
  ];
}

/** A standby does not look at the tables: its shard has missed the changes since it went out of use. */
function removeShard(removal: DeleteShardPrepared): PlanNode<Services> {
  const unpair: Step<Services> = {
    kind: 'step',
    key: 'unpair',
    title: `stop following ${removal.shardName}`,
    deadlineMs,
    async run(context) {
      const cluster = clusterId(removal.clusterId);
      await changePairs(context, { cluster }, (pairs) => pairs.filter(({ own }) => own !== removal.shardId));
      await setMirrorsOnly(context, cluster, [shardId(removal.shardId)], true);
      // It is listed if this cluster has added it as the primary.
      await forgetMirroring(context, cluster, shardId(removal.shardId));
      if ((await findSide(context, cluster))?.role !== 'standby')
        await requireEmpty(context, { ...removal, dropsOld: true });
      return null;
    },
  };
  return serial(`delete_${removal.shardName}`, `delete ${removal.shardName}`, [
    unpair,
    ...(removal.hasBackup === true ? [storeLogs(removal)] : []),
    forget(removal),
    updateComputeNodes(removal.comps),
    removeNodes(removal),
  ]);
}
