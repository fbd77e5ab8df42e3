import Type from 'typebox';
import { snapshotDeadlineMs } from '../../base/core/definition-snapshot.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { clusterId, computeNodeId } from '../../base/core/ids.ts';
import { colonAddress, type ComputeNode } from '../../base/core/model.ts';
import { identifier } from '../../base/core/parameters/fields.ts';
import { parasViolation } from '../../base/core/parameters/violation.ts';
import { alteredSettings } from '../../base/engines/postgres/settings.ts';
import { checkComputeNode } from '../ha/act/check-compute-node.ts';
import { nodesLock } from '../jobs/job-shard.ts';
import { defineMission } from '../jobs/mission.ts';
import { pointOfNoReturn, serial, type Group } from '../jobs/plan.ts';
import type { Services } from '../jobs/services.ts';
import { admitChange, requireWholeCluster, type ShapeRules } from './clusters/admit-change.ts';
import { KeptSettings, keptSettings, openSettings } from './clusters/kept-settings.ts';
import { whyIrreplaceable, whyIrreplaceableIfAlive } from './clusters/local-data.ts';
import type { Context } from './clusters/orders.ts';
import { refreshSnapshot } from './clusters/refresh-snapshot.ts';
import {
  awaitServing,
  definitionsDeadlineMs,
  remakeComputeNode,
  requireComputeNode,
  whileWithdrawn,
} from './clusters/remake-compute-node.ts';
import { namedComp } from './clusters/update-compute-nodes.ts';
import { answerOf } from './nodes/held-by-others.ts';
import { restartRetry } from './nodes/instances.ts';
import { drainAndRestart } from './restarts/drain-compute-node.ts';
import { besideSwitchovers } from './shared-locks.ts';

const RebuildParas = Type.Object({
  cluster_id: identifier({ description: 'Id of the cluster.', codes: { invalid: 70_132 } }),
  comp_id: identifier({
    description: 'Id of the compute node. Another one must be active.',
    codes: { invalid: 70_133 },
    example: '2',
  }),
});
type RebuildParas = Type.Static<typeof RebuildParas>;

const RebuildPrepared = Type.Object({ clusterId: Type.Integer(), comp: namedComp, settings: KeptSettings });
type RebuildPrepared = Type.Static<typeof RebuildPrepared>;

export const rebuildComp = defineMission<Services>()({
  jobType: 'rebuild_comp',
  aliases: [],
  touches: 'named clusters',
  priority: 'repair',
  summary: 'Make a compute node anew, with the definitions of the others',
  paras: RebuildParas,
  prepared: RebuildPrepared,
  example: { cluster_id: '1', comp_id: '2' },
  doneText: 'OK',
  async admit(services, paras) {
    const admission = await admitChange(services, rulesOf(paras));
    if (!admission.admitted) return admission;
    return { admitted: true, locks: [...admission.locks, nodesLock(paras.cluster_id, 0)] };
  },
  prepare,
  plan: (_, prepared) => planOf(prepared),
  attachment: () => ({}),
});

function rulesOf({ cluster_id: cluster, comp_id: id }: RebuildParas): ShapeRules {
  return {
    clusterId: cluster,
    codes: { unknown: 70_132, withoutMemo: 70_113 },
    check({ comps }) {
      const status = comps.find((comp) => comp.id === id)?.status;
      if (status !== 'active' && status !== 'inactive')
        return [
          parasViolation(
            'comp_id',
            id,
            `must be a compute node of cluster ${String(cluster)} that is not stopped`,
            70_133,
          ),
        ];
      if (comps.some((comp) => comp.id !== id && comp.status === 'active')) return [];
      return [
        parasViolation('comp_id', id, 'needs another compute node that is active: add one first', 70_157),
      ];
    },
  };
}

async function prepare(context: Context, paras: RebuildParas): Promise<RebuildPrepared> {
  const { services, signal } = context;
  const { cluster } = await requireWholeCluster(services, rulesOf(paras), signal);
  const node = await requireComputeNode(context, computeNodeId(paras.comp_id));
  await requireNoLocalData(context, node);
  const access = await services.catalog.nodeAccess(cluster.id, signal);
  return {
    clusterId: cluster.id,
    comp: { id: node.id, name: node.name },
    settings: keptSettings(services, await access.postgres(node, signal, alteredSettings)),
  };
}

/** @throws KlusterError definitions_not_applied */
async function requireNoLocalData(
  context: Context,
  node: ComputeNode,
  ask = whyIrreplaceable,
): Promise<void> {
  const why = await ask(context, node);
  if (why !== null)
    throw new KlusterError('definitions_not_applied', `${node.name} is not made anew, because ${why}`);
}

/** The emptied node must read all shards before it serves. */
async function requirePrimaries(
  { services: { catalog }, signal }: Context,
  node: ComputeNode,
): Promise<void> {
  const access = await catalog.nodeAccess(node.clusterId, signal);
  const nodes = await catalog.readStorageNodes({ clusterId: node.clusterId }, signal);
  for (const primary of nodes.filter(({ memberState }) => memberState === 'source')) {
    const ping = () => access.mysql(primary, signal, (session) => session.query('SELECT 1'));
    if ((await answerOf(signal, ping)) === null)
      throw new KlusterError(
        'definitions_not_applied',
        `${node.name} is not made anew, because the primary ${colonAddress(primary)} does not answer: repair its shard first`,
      );
  }
}

function planOf({ clusterId: cluster, comp, settings: kept }: RebuildPrepared): Group<Services> {
  return serial('rebuild_comp', `make ${comp.name} anew`, [
    besideSwitchovers({
      kind: 'step',
      key: 'snapshot',
      title: 'take a snapshot of the definitions',
      deadlineMs: 3 * snapshotDeadlineMs,
      retry: restartRetry,
      async run(context) {
        const node = await requireComputeNode(context, computeNodeId(comp.id));
        // A node that is out of service has nothing to lose by trying the log.
        const isRequired = node.status === 'active';
        await refreshSnapshot(context, clusterId(cluster), { isUrgent: true, without: comp.id, isRequired });
        await requireNoLocalData(context, node);
        await requirePrimaries(context, node);
        return null;
      },
    }),
    pointOfNoReturn,
    besideSwitchovers({
      kind: 'step',
      key: 'remake',
      title: `empty ${comp.name}, and let it apply the definitions`,
      weight: 3,
      deadlineMs: definitionsDeadlineMs,
      async run(context) {
        const node = await requireComputeNode(context, computeNodeId(comp.id));
        const settings = openSettings(context.services, kept);
        await whileWithdrawn(context, node, async () => {
          await drainAndRestart(context, { ...node, nodeId: node.id }, async () => {
            // Transactions have committed during the drain. An earlier attempt may have left the node stopped.
            await requireNoLocalData(context, node, whyIrreplaceableIfAlive);
            await remakeComputeNode(context, node, { settings, key: `rebuild-${String(context.jobId)}` });
          });
          await awaitServing(context, node.id, { settings, isWithdrawn: true });
        });
        await checkComputeNode(context.services.catalog, node.id, context.signal);
        return null;
      },
    }),
  ]);
}
