import Type from 'typebox';
import { snapshotDeadlineMs } from '../../base/core/definition-snapshot.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { clusterId, computeNodeId } from '../../base/core/ids.ts';
import type { ComputeNode } from '../../base/core/model.ts';
import { identifier } from '../../base/core/parameters/fields.ts';
import { parasViolation } from '../../base/core/parameters/violation.ts';
import { readLocalData } from '../../base/engines/postgres/local-data.ts';
import { alteredSettings } from '../../base/engines/postgres/settings.ts';
import { checkComputeNode } from '../ha/act/check-compute-node.ts';
import { defineMission } from '../jobs/mission.ts';
import { pointOfNoReturn, serial, type Group } from '../jobs/plan.ts';
import type { Services } from '../jobs/services.ts';
import { admitChange, requireWholeCluster, type ShapeRules } from './clusters/admit-change.ts';
import type { Context } from './clusters/orders.ts';
import { refreshSnapshot } from './clusters/refresh-snapshot.ts';
import {
  awaitServing,
  definitionsDeadlineMs,
  KeptSettings,
  remakeComputeNode,
  requireComputeNode,
  whileWithdrawn,
} from './clusters/remake-compute-node.ts';
import { namedComp } from './clusters/update-compute-nodes.ts';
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

const mostNamed = 10;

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
  admit: (services, paras) => admitChange(services, rulesOf(paras)),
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
    settings: [...(await access.postgres(node, signal, alteredSettings))],
  };
}

/** @throws KlusterError definitions_not_applied */
async function requireNoLocalData({ services, signal }: Context, node: ComputeNode): Promise<void> {
  const { name, hostaddr, port } = node;
  const access = await services.catalog.nodeAccess(node.clusterId, signal);
  const local = await readLocalData({ hostaddr, port, ...access.account('compute_superuser') }, signal, {
    withEmptyTables: false,
  });
  if (local.length > 0)
    throw new KlusterError(
      'definitions_not_applied',
      `${name} is not made anew, because only this node has ${local.slice(0, mostNamed).join(', ')}: save these data, and drop them with kluster.local_ddl = on`,
    );
}

function planOf({ clusterId: cluster, comp, settings }: RebuildPrepared): Group<Services> {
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
        const remaking = { settings, key: `rebuild-${String(context.jobId)}` };
        await whileWithdrawn(context, node, async () => {
          await drainAndRestart(context, { ...node, nodeId: node.id }, () =>
            remakeComputeNode(context, node, remaking),
          );
          await awaitServing(context, node.id, { isWithdrawn: true });
        });
        await checkComputeNode(context.services.catalog, node.id, context.signal);
        return null;
      },
    }),
  ]);
}
