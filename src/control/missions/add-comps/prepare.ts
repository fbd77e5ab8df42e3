import { instanceName } from '../../../base/core/ids.ts';
import { throwIfAny, type Violation } from '../../../base/core/errors/kluster-error.ts';
import { mostConnections, leastStorageConnections } from '../../../base/core/limits.ts';
import type { NodeDemand } from '../../../base/core/placement.ts';
import { requireWholeCluster, type ShapeRules } from '../clusters/admit-change.ts';
import type { Context } from '../clusters/orders.ts';
import { placeNodes, type NodesToPlace } from '../placing/place-nodes.ts';
import { nodeSizing } from '../placing/sizing.ts';
import { missingPrograms } from '../proxies/missing-programs.ts';
import { compsToUpdate } from '../clusters/update-compute-nodes.ts';
import type { WholeCluster } from '../clusters/whole-cluster.ts';
import type { AddCompsParas } from './parameters.ts';
import type { AddCompsPrepared } from './prepared.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

export function addCompsRules(paras: AddCompsParas): ShapeRules {
  return {
    clusterId: paras.cluster_id,
    codes: { unknown: 70_109, withoutMemo: 70_113 },
    nodes: (whole) => nodesToPlace(whole, paras),
    check: (whole) => connectionsForComps(whole, paras),
  };
}

function connectionsForComps(
  { settings, comps }: WholeCluster,
  { comps: more }: AddCompsParas,
): readonly Violation[] {
  const clients = settings.max_connections ?? 0;
  const all = comps.length + more;
  if (leastStorageConnections(clients * all) <= mostConnections) return [];
  const rule = `must be less: the shards cannot accept ${String(clients)} connections from each of ${String(all)} compute nodes`;
  return [parasViolation('comps', more, rule, 70_110)];
}

function demandOf({ settings, comps }: WholeCluster, { comps: more }: AddCompsParas): NodeDemand {
  return nodeSizing({ ...settings, comps: comps.length + more }).compute;
}

function nodesToPlace(whole: WholeCluster, paras: AddCompsParas): NodesToPlace {
  const { computer_iplists: addresses, comps: nodes } = paras;
  return { compute: { addresses, nodes, demand: demandOf(whole, paras) }, lackingCode: 70_115 };
}

/** Chooses the machine of each new compute node. */
export async function prepareAddComps(context: Context, paras: AddCompsParas): Promise<AddCompsPrepared> {
  const whole = await requireWholeCluster(context.services, addCompsRules(paras), context.signal);
  const { cluster, settings, shards, comps } = whole;
  const asked = { settings, field: 'paras.comps', addresses: paras.computer_iplists };
  throwIfAny(await missingPrograms(context.services, asked));
  const placed = await placeNodes(context, nodesToPlace(whole, paras));
  const fresh = placed.comps.map((place, index) => ({
    // Contains the job's id, so that it differs from deleted nodes that may still be on the machine.
    instanceId: instanceName(cluster.id, `job${String(context.jobId)}-comp${String(index + 1)}`),
    place,
  }));
  return {
    clusterId: cluster.id,
    clusterName: cluster.name,
    nickName: cluster.nickName,
    settings,
    shards: shards.length,
    comps: fresh,
    others: compsToUpdate(comps),
    copiesVariables: true,
    promised: fresh.map(({ instanceId, place }) => ({
      instanceId,
      hostaddr: place.hostaddr,
      machineType: 'computer' as const,
      memoryMb: demandOf(whole, paras).memoryMb,
      isPrimary: false,
    })),
  };
}
