import Type from 'typebox';
import { Check } from 'typebox/value';
import { topologyChanged } from '../catalog/topology-changed.ts';
import { KlusterError, type Violation } from '../../base/core/errors/kluster-error.ts';
import { clusterId, computeNodeId, instanceId } from '../../base/core/ids.ts';
import type { JsonObject } from '../../base/core/json.ts';
import { isInUse } from '../../base/core/model.ts';
import { identifier } from '../../base/core/parameters/fields.ts';
import { endBranchesOf } from '../ha/watch/branches.ts';
import { defineMission, type JobView } from '../jobs/mission.ts';
import { pointOfNoReturn, serial, type Group, type Step } from '../jobs/plan.ts';
import { isAway, type Services } from '../jobs/services.ts';
import { agentReports } from '../queries/agent-reports.ts';
import { jobPart } from './attachment-parts.ts';
import { admitChange, requireWholeCluster, type ShapeRules } from './clusters/admit-change.ts';
import type { Context } from './clusters/orders.ts';
import { computePart } from './clusters/part-attachments.ts';
import { compsToUpdate, namedComp, updateComputeNodes } from './clusters/update-compute-nodes.ts';
import type { WholeCluster } from './clusters/whole-cluster.ts';
import { instancePlace, instancePlaceOf, removalStep } from './nodes/removal.ts';
import { parasViolation } from '../../base/core/parameters/violation.ts';
import { catalogStep } from './catalog-step.ts';
import { drainAndStop } from './restarts/drain-compute-node.ts';

/** `paras` of delete_comp, with the error code that clients know for each rule. */
const deleteCompParas = Type.Object({
  cluster_id: identifier({
    description: 'Id of the cluster.',
    codes: { invalid: 70_132 },
  }),
  comp_id: identifier({
    description: 'Id of the compute node. It cannot be the only one.',
    codes: { invalid: 70_133 },
    example: '2',
  }),
});

type DeleteCompParas = Type.Static<typeof deleteCompParas>;

/** Everything to remove, read once before the first change. */
const deleteCompPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  comp: namedComp,
  place: instancePlace,
  /** In jobs of earlier versions: the only proxy beside it. */
  proxy: Type.Optional(instancePlace),
  /** The proxy and the pooler beside it. */
  proxies: Type.Optional(Type.Array(instancePlace)),
  /** The remaining compute nodes. */
  others: Type.Array(namedComp),
  /** Absent in jobs of earlier versions. */
  drains: Type.Optional(Type.Boolean()),
});

type DeleteCompPrepared = Type.Static<typeof deleteCompPrepared>;

export const deleteComp = defineMission<Services>()({
  jobType: 'delete_comp',
  aliases: ['delete_comps'],
  touches: 'named clusters',
  summary: 'Delete a compute node from a cluster',
  paras: deleteCompParas,
  prepared: deleteCompPrepared,
  example: { cluster_id: '1', comp_id: '1' },
  doneText: 'delete comp successfully',
  admit: (services, paras) => admitChange(services, deleteCompRules(paras)),
  prepare: prepareDeleteComp,
  plan: (_, prepared) => deleteCompPlan(prepared),
  attachment: deleteCompAttachment,
});

function deleteCompRules(paras: DeleteCompParas): ShapeRules {
  return {
    clusterId: paras.cluster_id,
    codes: { unknown: 70_132, withoutMemo: 70_113 },
    check: (whole) => compViolations(whole, paras),
  };
}

function compViolations(
  { cluster, comps }: WholeCluster,
  { comp_id: id }: DeleteCompParas,
): readonly Violation[] {
  const violation = (rule: string, code: number): Violation => parasViolation('comp_id', id, rule, code);
  if (!comps.some((comp) => comp.id === id)) {
    const known = comps.map((comp) => `${String(comp.id)} (${comp.name})`).join(', ');
    return [violation(`must be a compute node of cluster ${String(cluster.id)}, which has ${known}`, 70_133)];
  }
  return comps.length > 1 ? [] : [violation('must not be the only compute node of its cluster', 70_157)];
}

async function prepareDeleteComp(
  { services, signal }: Context,
  paras: DeleteCompParas,
): Promise<DeleteCompPrepared> {
  const { cluster, comps } = await requireWholeCluster(services, deleteCompRules(paras), signal);
  const comp = comps.find(({ id }) => id === paras.comp_id);
  if (comp === undefined) {
    throw new KlusterError('metadata', `compute node ${String(paras.comp_id)} is not in the catalog`);
  }
  const { database, proxies } = services.catalog;
  const all = await database.read((sql) => proxies.list(sql, cluster.id), signal);
  return {
    clusterId: cluster.id,
    clusterName: cluster.name,
    comp: { id: comp.id, name: comp.name },
    place: instancePlaceOf(comp),
    proxies: all.filter(({ compId }) => compId === comp.id).map((proxy) => instancePlaceOf(proxy)),
    others: compsToUpdate(comps.filter((other) => other !== comp)),
    drains: true,
  };
}

/**
 * There is no undo from the first step on.
 *
 * 0. Let its applications leave, and stop it.
 * 1. Deactivate the compute node, and remove it with its proxy and its pooler.
 * 2. End its prepared transactions on the shards as decided in the commit log.
 * 3. Delete it from the catalog. Its partition of the commit log stays as long as it has decisions.
 * 4. Send the new topology to the other compute nodes.
 */
function deleteCompPlan(prepared: DeleteCompPrepared): Group<Services> {
  return serial('delete_comp', `delete ${prepared.comp.name} of ${prepared.clusterName}`, [
    pointOfNoReturn,
    ...(prepared.drains === true ? [drain(prepared)] : []),
    ...deleteCompSteps(prepared),
    updateComputeNodes(prepared.others),
  ]);
}

type Deletion = Omit<DeleteCompPrepared, 'others'>;

/** Steps 1 to 3. */
export function deleteCompSteps(deletion: Deletion): readonly Step<Services>[] {
  const what = `${deletion.comp.name} of ${deletion.clusterName}`;
  const { proxy, proxies = proxy === undefined ? [] : [proxy] } = deletion;
  return [
    withdraw(deletion),
    ...[...proxies, deletion.place].map((place) => removalStep(place, what)),
    endBranches(deletion),
    forget(deletion),
  ];
}

/** A node that cannot be drained is deleted all the same. */
function drain({ clusterId: cluster, comp, place }: Deletion): Step<Services> {
  return {
    kind: 'step',
    key: 'drain',
    title: `let the transactions of ${comp.name} end, and stop it`,
    deadlineMs: 300_000,
    async run(context) {
      const { services, signal } = context;
      const { database, computeNodes } = services.catalog;
      const id = computeNodeId(comp.id);
      const node = await database.read((sql) => computeNodes.find(sql, id), signal);
      if (node === undefined) return null;
      // The agent may have just returned.
      if (
        isAway(services.liveness, place) &&
        (await agentReports(services, [place], signal)).get(place.hostaddr) === undefined
      )
        return null;
      try {
        await drainAndStop(context, { ...place, nodeId: id, clusterId: clusterId(cluster) }, async () => {
          if (isInUse(node))
            await database.write((sql) => computeNodes.setStatus(sql, id, 'manual_stop'), signal);
          // Its files are not needed, and it may hang.
          await services.agents.of(place).stop(instanceId(place.instanceId), 'immediate', { signal });
        });
      } catch (error) {
        const isGone =
          error instanceof KlusterError && ['agent_unreachable', 'instance_not_found'].includes(error.kind);
        if (!isGone || signal.aborted) throw error;
      }
      return null;
    },
  };
}

function withdraw({ clusterId: cluster, comp }: Deletion): Step<Services> {
  return catalogStep({
    key: 'withdraw',
    title: `mark ${comp.name} as deleted`,
    deadlineMs: 60_000,
    async write({ computeNodes }, sql) {
      await computeNodes.setStatus(sql, computeNodeId(comp.id), 'deleted');
      await topologyChanged(sql, clusterId(cluster));
    },
  });
}

/** Must run while the node's partition of the commit log exists. */
function endBranches({ clusterId: cluster, comp }: Deletion): Step<Services> {
  return {
    kind: 'step',
    key: 'end_transactions',
    title: `end the prepared transactions of ${comp.name}`,
    deadlineMs: 60_000,
    async run(context) {
      const { services, signal } = context;
      const left = { clusterId: clusterId(cluster), id: computeNodeId(comp.id) };
      const ended = await endBranchesOf(services.catalog, left, signal);
      if (ended > 0) await context.note(`${String(ended)} prepared transactions of ${comp.name} were ended`);
      return { ended };
    },
  };
}

function forget({ clusterId: cluster, clusterName, comp }: Deletion): Step<Services> {
  return {
    kind: 'step',
    key: 'forget',
    title: `remove ${comp.name} from the catalog`,
    deadlineMs: 60_000,
    async run({ services, signal }) {
      const { database, computeNodes, clusterLogs, clusters } = services.catalog;
      await clusterLogs.dropComputeNode(clusterName, computeNodeId(comp.id), signal);
      await database.write(async (sql) => {
        await computeNodes.remove(sql, computeNodeId(comp.id));
        const left = await computeNodes.list(sql, { clusterId: clusterId(cluster) });
        await clusters.changeMemo(sql, clusterId(cluster), { comps: String(left.length) });
      }, signal);
      return null;
    },
  };
}

/** The keys that consoles read. */
function deleteCompAttachment(job: JobView): JsonObject | null {
  const { prepared } = job;
  if (!Check(deleteCompPrepared, prepared)) return null;
  const part = jobPart(job, () => true);
  return {
    cluster_id: String(prepared.clusterId),
    cluster_name: prepared.clusterName,
    comp_id: String(prepared.comp.id),
    storage_state: part.state,
    ...computePart(job, part, [prepared.place]),
    rollback_flag: '1',
  };
}
