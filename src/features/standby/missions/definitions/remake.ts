/** A compute node cannot take DDL back. So a cluster that has the wrong DDL gets an empty log, and new compute nodes. */
import Type, { type Static } from 'typebox';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import type { ComputeNode } from '../../../../base/core/model.ts';
import { alteredSettings } from '../../../../base/engines/postgres/settings.ts';
import type { RetryPolicy } from '../../../../control/jobs/plan.ts';
import { completeSettings } from '../../../../control/missions/clusters/give-settings.ts';
import {
  KeptSettings,
  keptSettings,
  openSettings,
} from '../../../../control/missions/clusters/kept-settings.ts';
import { whyIrreplaceable } from '../../../../control/missions/clusters/local-data.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { remakeComputeNode } from '../../../../control/missions/clusters/remake-compute-node.ts';
import { removeDefinitions } from '../../catalog/followed-rows.ts';
import { defineSideNote } from '../../../../base/core/pairs/side.ts';
import { readNote, writeNote } from '../pair/sides.ts';
import { loggedCluster } from './metadata-log.ts';

/** For a failover or a restart at the other site. */
export const peerRetry: RetryPolicy = { attempts: 8, firstDelayMs: 500, maximumDelayMs: 15_000 };

const RemadeNode = Type.Object({
  id: Type.Integer(),
  settings: KeptSettings,
});

/** The nodes that still have the former definitions, or lack their settings. It outlasts a job that fails. */
const remakingNote = defineSideNote('remaking', Type.Array(RemadeNode));

function nodesOf(
  { services: { catalog }, signal }: Context,
  clusterId: ClusterId,
): Promise<readonly ComputeNode[]> {
  return catalog.database.read((sql) => catalog.computeNodes.list(sql, { clusterId }), signal);
}

/** @throws KlusterError pair_wrong_state if the node has data that would be lost */
async function survey({ services, signal }: Context, node: ComputeNode): Promise<Static<typeof RemadeNode>> {
  const { id, name, status } = node;
  if (status === 'manual_stop')
    throw new KlusterError(
      'pair_wrong_state',
      `${name} is stopped, and must be made again: start or delete it first`,
    );
  const access = await services.catalog.nodeAccess(node.clusterId, signal);
  const why = await whyIrreplaceable({ services, signal }, node, { withEmptyTables: true });
  if (why !== null) throw new KlusterError('pair_wrong_state', `${name} must be made again, but ${why}`);
  return { id, settings: keptSettings(services, await access.postgres(node, signal, alteredSettings)) };
}

/** @throws KlusterError if a compute node cannot be made again now */
export async function surveyNodes(context: Context, id: ClusterId): Promise<Static<typeof RemadeNode>[]> {
  return Promise.all((await nodesOf(context, id)).map((node) => survey(context, node)));
}

/** Whether an earlier `emptyDefinitions` has not ended. */
export const isEmptying = async (context: Context, cluster: ClusterId): Promise<boolean> =>
  (await readNote(context, cluster, remakingNote)) !== undefined;

/** The compute nodes keep their addresses and settings. No follower may run. Can be repeated. */
export async function emptyDefinitions(context: Context, id: ClusterId): Promise<void> {
  const { catalog } = context.services;
  const cluster = await loggedCluster(context, id);
  const nodes = await nodesOf(context, id);
  let remaking = await readNote(context, id, remakingNote);
  if (remaking === undefined) {
    if (
      !(await catalog.database.read(
        (sql) => catalog.clusterLogs.hasDefinitions(sql, cluster.name),
        context.signal,
      ))
    )
      return;
    const surveyed = await surveyNodes(context, id);
    await catalog.database.write(async (sql) => {
      await catalog.sides.setNote(sql, id, remakingNote, surveyed);
      await removeDefinitions(sql, cluster);
      await catalog.clusterLogs.begin(sql, cluster.name, cluster.superuser);
    }, context.signal);
    remaking = surveyed;
    context.faultPoint('emptied');
  }
  for (const remade of remaking) {
    const node = nodes.find((one) => one.id === remade.id);
    if (node === undefined) continue;
    const settings = openSettings(context.services, remade.settings);
    await remakeComputeNode(context, node, { settings, key: `definitions-${String(context.jobId)}` });
    await completeSettings(context, node, settings);
  }
  await writeNote(context, id, remakingNote, undefined);
}
