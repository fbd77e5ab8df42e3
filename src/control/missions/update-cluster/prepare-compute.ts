import { dirname } from 'node:path';
import { instanceName, type ClusterId } from '../../../base/core/ids.ts';
import { colonAddress, isInUse, type ComputeNode, type ProxyNode } from '../../../base/core/model.ts';
import { runsEarlierExtension } from '../../../base/engines/postgres/extension-age.ts';
import { readLocalData } from '../../../base/engines/postgres/local-data.ts';
import type { Context } from '../clusters/orders.ts';
import { instancePlaceOf } from '../nodes/removal.ts';
import { restartedNodeOf } from '../restarts/restart.ts';
import { diskObstacles } from './checks.ts';
import { choosePostgres, majorOfVersion } from './choose-versions.ts';
import type { ComputeUpdate, Successor } from './prepared.ts';
import type { Surveyed } from './survey.ts';

export interface SurveyedComps {
  readonly comps: readonly Surveyed<ComputeNode>[];
  readonly proxies: readonly ProxyNode[];
}

/** The compute nodes that run another version of PostgreSQL, or an extension or libraries that have been replaced since their start. */
export async function computeUpdates(
  context: Context,
  { comps, proxies }: SurveyedComps,
  wanted: string,
): Promise<ComputeUpdate[]> {
  const versions = choosePostgres(comps, wanted);
  const updates: ComputeUpdate[] = [];
  for (const [index, comp] of comps.entries()) {
    const { node, version: from } = comp;
    const to = versions[index] ?? from;
    const update = { ...restartedNodeOf(node), name: node.name, from, to };
    if (majorOfVersion(from) !== majorOfVersion(to))
      updates.push({ ...update, successor: successorOf(context, comp, proxies) });
    else if (from !== to || comp.hasOldLibraries || (await hasEarlierExtension(context, comp)))
      updates.push({ ...update, successor: null });
  }
  return updates;
}

/** A stopped node gets the installed extension at its next start. */
async function hasEarlierExtension(
  { services, signal }: Context,
  { node, view }: Surveyed<ComputeNode>,
): Promise<boolean> {
  if (view.state !== 'running') return false;
  const access = await services.catalog.nodeAccess(node.clusterId, signal);
  return access.postgres(node, signal, runsEarlierExtension);
}

function successorOf(
  { jobId }: Context,
  { node, view }: Surveyed<ComputeNode>,
  proxies: readonly ProxyNode[],
): Successor {
  const { id, clusterId, hostaddr, agentPort, machineId } = node;
  return {
    instanceId: instanceName(clusterId, `job${String(jobId)}-comp${String(id)}`),
    place: { hostaddr, agentPort, machineId, datadir: dirname(view.datadir) },
    proxies: proxies
      .filter(({ compId }) => compId === id)
      .map((proxy) => ({ ...instancePlaceOf(proxy), kind: proxy.kind })),
  };
}

/** While one compute node restarts, applications need the others. */
export const computeObstacles = ({ comps }: SurveyedComps): readonly string[] =>
  comps.flatMap(({ node, view }) => {
    if (isInUse(node) && view.state === 'running') return diskObstacles(view);
    const state = isInUse(node) ? view.state : node.status;
    return [`${node.name} at ${colonAddress(node)} is ${state}: start it, or delete it with delete_comp`];
  });

/** A node that is replaced is deleted with everything that only it has. */
export async function localDataObstacles(
  { services, signal }: Context,
  cluster: ClusterId,
  updates: readonly ComputeUpdate[],
): Promise<readonly string[]> {
  const obstacles: string[] = [];
  for (const { name, hostaddr, port } of updates.filter(({ successor }) => successor !== null)) {
    const access = await services.catalog.nodeAccess(cluster, signal);
    const address = { hostaddr, port, ...access.account('compute_superuser') };
    for (const what of await readLocalData(address, signal))
      obstacles.push(`only ${name} has ${what}, which a new node would lack: save and drop these data first`);
  }
  return obstacles;
}
