import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, instanceId, machineId } from '../../../base/core/ids.ts';
import type { ComputeNode, HostPort } from '../../../base/core/model.ts';
import { isPassingFault } from '../../../base/engines/faults.ts';
import { awaitDefinitions } from '../../../base/engines/postgres/definitions.ts';
import { readDefinitionNames } from '../../../base/engines/postgres/local-data.ts';
import { alteredSettings } from '../../../base/engines/postgres/settings.ts';
import type { ClusterSettings } from '../clusters/cluster-settings.ts';
import { connectComputeNode } from '../clusters/connect-compute-node.ts';
import { giveSettings } from '../clusters/give-settings.ts';
import type { ComputeOrder, Context } from '../clusters/orders.ts';
import { refreshSnapshot } from '../clusters/refresh-snapshot.ts';
import { awaitServing } from '../clusters/remake-compute-node.ts';
import { startComputeInstance } from '../clusters/start-compute-node.ts';
import { readClusterAccounts } from '../nodes/accounts.ts';
import { removeInstance } from '../nodes/instances.ts';
import { nodeSizing } from '../placing/sizing.ts';
import { majorOfVersion } from './choose-versions.ts';
import type { ComputeUpdate, Successor } from './prepared.ts';
import { hasKind } from './storage-node.ts';
import { viewOf } from './survey.ts';

const looks = 3;
const mostNamed = 20;

/** A compute node of another major version that is made like an existing one. */
export interface NewComputeNode {
  readonly clusterId: number;
  readonly clusterName: string;
  readonly settings: ClusterSettings;
  readonly old: ComputeUpdate;
  readonly successor: Successor;
}

export function orderOf({
  clusterId: cluster,
  clusterName,
  settings,
  old,
  successor,
}: NewComputeNode): ComputeOrder {
  return {
    clusterName,
    // The number of compute nodes matters only for storage nodes.
    sizing: nodeSizing({ ...settings, comps: 1 }),
    place: successor.place,
    index: 1,
    version: majorOfVersion(old.to),
    clusterOf: () => clusterId(cluster),
    instanceOf: () => instanceId(successor.instanceId),
  };
}

export function findRecord(
  { services, signal }: Context,
  made: NewComputeNode,
): Promise<ComputeNode | undefined> {
  const { database, computeNodes } = services.catalog;
  return database.read(
    (sql) => computeNodes.findByInstance(sql, instanceId(made.successor.instanceId)),
    signal,
  );
}

/**
 * Returns when the node has the settings of the old one and all definitions. It is recorded as being created. Can be
 * repeated.
 * @throws KlusterError update_stopped, after it has removed the node again
 */
export async function makeComputeNode(context: Context, made: NewComputeNode): Promise<void> {
  const { services, signal } = context;
  try {
    const node = (await findRecord(context, made)) ?? (await start(context, made));
    await services.catalog.clusterLogs.addComputeNode(made.clusterName, node.id, signal);
    // The new version may refuse statements of the log whose objects are gone.
    await refreshSnapshot(context, clusterId(made.clusterId), { isUrgent: true });
    await connectComputeNode(services, node.id, signal);
    await awaitServing(context, node.id, { settings: await oldSettings(context, made) });
    await requireDefinitions(context, made, node);
  } catch (error) {
    if (signal.aborted || isPassingFault(error)) throw error;
    await discardComputeNode(context, made);
    if (hasKind(error, 'update_stopped')) throw error;
    throw new KlusterError(
      'update_stopped',
      `${made.old.name} keeps its version, because a new compute node with PostgreSQL ${made.old.to} does not work: ${errorText(error)}`,
    );
  }
}

/**
 * The DDL log lacks what was defined with `kluster.local_ddl`. Other DDL may run meanwhile, so an object counts as missing only
 * if it is missing in each of several looks.
 * @throws KlusterError update_stopped
 */
async function requireDefinitions(context: Context, made: NewComputeNode, node: HostPort): Promise<void> {
  const { services, signal } = context;
  const { database, clusterLogs } = services.catalog;
  const access = await services.catalog.nodeAccess(clusterId(made.clusterId), signal);
  const namesOn = async ({ hostaddr, port }: HostPort): Promise<readonly string[]> => {
    const entry = await database.read((sql) => clusterLogs.lastDefinition(sql, made.clusterName), signal);
    await access.postgres({ hostaddr, port }, signal, (session) =>
      awaitDefinitions(session, 'it', entry, signal),
    );
    return readDefinitionNames({ hostaddr, port, ...access.account('compute_superuser') }, signal);
  };
  let missing: readonly string[] | null = null;
  for (let look = 0; look < looks; look += 1) {
    const [old, present] = [await namesOn(made.old), new Set(await namesOn(node))];
    const before: ReadonlySet<string> = new Set(missing ?? old);
    missing = old.filter((name) => before.has(name) && !present.has(name));
    if (missing.length === 0) return;
  }
  throw new KlusterError(
    'update_stopped',
    `only ${made.old.name} has ${missing?.slice(0, mostNamed).join(', ') ?? ''}, which a new node would lack: drop it with kluster.local_ddl, and define it again without this setting`,
  );
}

async function start(context: Context, made: NewComputeNode): Promise<Pick<ComputeNode, 'id'> & HostPort> {
  const { services, signal } = context;
  const order = orderOf(made);
  const cluster = clusterId(made.clusterId);
  // The node may have got a limit of its own.
  const { cpuLimit } = await viewOf(context, made.old);
  const sizing = { ...order.sizing, compute: { ...order.sizing.compute, cpuLimit: cpuLimit ?? undefined } };
  const { instanceId: id, hostaddr, port } = await startComputeInstance(context, { ...order, sizing });
  await copySettings(context, made, { hostaddr, port });
  const { application } = await readClusterAccounts(services, cluster, signal);
  const { database, computeNodes } = services.catalog;
  const node = {
    clusterId: cluster,
    machineId: machineId(order.place.machineId),
    instanceId: id,
    hostaddr,
    port,
    status: 'creating' as const,
    memoryMb: sizing.compute.memoryMb,
    maximumConnections: made.settings.max_connections ?? 0,
    cpuCores: cpuLimit?.cores ?? 0,
    application,
  };
  const recorded = await database.write((sql) => computeNodes.insert(sql, node), signal);
  return { id: recorded.id, hostaddr, port };
}

async function oldSettings(
  { services, signal }: Context,
  made: NewComputeNode,
): Promise<ReadonlyMap<string, string>> {
  const access = await services.catalog.nodeAccess(clusterId(made.clusterId), signal);
  return access.postgres(made.old, signal, alteredSettings);
}

async function copySettings(context: Context, made: NewComputeNode, at: HostPort): Promise<void> {
  const { successor } = made;
  const node = {
    ...at,
    clusterId: clusterId(made.clusterId),
    instanceId: instanceId(successor.instanceId),
    agentPort: successor.place.agentPort,
  };
  await giveSettings(context, node, await oldSettings(context, made));
}

/** For a node that no application has used. Can be repeated. */
export async function discardComputeNode(context: Context, made: NewComputeNode): Promise<void> {
  const { services, signal, jobId } = context;
  const { database, computeNodes, clusterLogs } = services.catalog;
  const { instanceId: id, place } = made.successor;
  const { hostaddr, agentPort } = place;
  const reason = `job ${String(jobId)} does not need it any more`;
  await removeInstance(services, { instanceId: instanceId(id), hostaddr, agentPort, reason }, signal);
  const node = await findRecord(context, made);
  if (node === undefined) return;
  await clusterLogs.dropComputeNode(made.clusterName, node.id, signal);
  await database.write((sql) => computeNodes.remove(sql, node.id), signal);
}
