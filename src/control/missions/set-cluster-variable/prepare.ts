import type { ClusterId } from '../../../base/core/ids.ts';
import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { HostPort, Shard } from '../../../base/core/model.ts';
import {
  engineOfMachine,
  serverSettings,
  type ClusterEngine,
} from '../../../base/engines/server-settings.ts';
import { requireWholeCluster, type ShapeRules } from '../clusters/admit-change.ts';
import { keptValue } from '../clusters/kept-settings.ts';
import type { Context } from '../clusters/orders.ts';
import { prepareResize } from '../resize-cluster/prepare.ts';
import { changedNodes } from '../resize-cluster/prepared.ts';
import { asResize, sizeParameterOf } from './as-resize.ts';
import { restartedNodeOf, type RestartedNode } from '../restarts/restart.ts';
import { prepareComputeRestart, prepareShardRestart, type ShardRestart } from '../restarts/steps.ts';
import type { WholeCluster } from '../clusters/whole-cluster.ts';
import type { VariableChange, SetClusterVariablePrepared, SettableNode } from './parameters.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

type PreparedGroup = SetClusterVariablePrepared['groups'][number];

export function setClusterVariableRules(paras: VariableChange): ShapeRules {
  return {
    clusterId: paras.cluster_id,
    codes: { unknown: 70_102, withoutMemo: 70_113 },
    check: ({ shards }) => violationsOf(shards, paras),
  };
}

function violationsOf(shards: readonly Shard[], paras: VariableChange): readonly Violation[] {
  const { shard_id: id, machine_type: type, variable } = paras;
  const found: Violation[] = [];
  const shardRule = (rule: string): Violation => parasViolation('shard_id', id, rule, 70_102);
  if (id !== undefined && type === 'computer') found.push(shardRule('must not be given for compute nodes'));
  else if (id !== undefined && !shards.some((shard) => shard.id === id)) {
    found.push(shardRule(`must be the id of a shard of cluster ${String(paras.cluster_id)}`));
  }
  if (paras.value === undefined) return [...found, ...resetViolations(paras)];
  const refusal = serverSettings[engineOfMachine[type]].whyRefused(variable.toLowerCase(), paras.value);
  if (refusal !== undefined) {
    const rule = `cannot be set: ${refusal}`;
    found.push(parasViolation('variable', variable, rule, 70_109));
  }
  if (type === 'computer' && variable.toLowerCase() === 'max_connections' && asResize(paras) === undefined) {
    const rule = 'must be a number from 11 to 10010: a compute node keeps 10 connections for administration';
    found.push(parasViolation('value', paras.value, rule, 70_109));
  }
  return found;
}

function resetViolations({ machine_type: type, variable }: VariableChange): readonly Violation[] {
  const size = sizeParameterOf(type, variable);
  const refusal =
    size === undefined
      ? serverSettings[engineOfMachine[type]].whyManaged(variable.toLowerCase())
      : `it is a size of the cluster, so change ${size} with resize_cluster`;
  return refusal === undefined
    ? []
    : [parasViolation('variable', variable, `cannot be reset: ${refusal}`, 70_109)];
}

/** A variable on the nodes of one cluster. */
interface Wanted {
  readonly cluster: ClusterId;
  readonly engine: ClusterEngine;
  readonly variable: string;
}

export async function prepareSetClusterVariable(
  context: Context,
  paras: VariableChange,
): Promise<SetClusterVariablePrepared> {
  const { services, signal } = context;
  const whole = await requireWholeCluster(services, setClusterVariableRules(paras), signal);
  const engine = engineOfMachine[paras.machine_type];
  const variable = paras.variable.toLowerCase();
  const wanted: Wanted = { cluster: whole.cluster.id, engine, variable };
  const common = { clusterId: whole.cluster.id, clusterName: whole.cluster.name, engine, variable };
  const sizes = asResize(paras);
  if (sizes !== undefined) {
    const resize = await prepareResize(context, sizes);
    return {
      ...common,
      needsRestart: changedNodes(resize).some(({ restarts }) => restarts),
      resize,
      groups: [],
    };
  }
  if (paras.machine_type === 'computer') {
    const [comp] = whole.comps;
    if (comp === undefined) throw new KlusterError('variable_write', 'the cluster has no compute node');
    const stopped = whole.comps.find(({ status }) => status === 'manual_stop');
    if (stopped !== undefined)
      throw new KlusterError(
        'variable_write',
        `${stopped.name} on ${stopped.hostaddr} is stopped, and would miss this change: start it, or return its machine`,
      );
    const needsRestart = await takesRestart(context, comp, wanted);
    const order = needsRestart
      ? await prepareComputeRestart(context, whole.comps)
      : whole.comps.map((node) => restartedNodeOf(node));
    const nodes = await Promise.all(order.map((node) => settable(context, node, wanted)));
    return { ...common, needsRestart, groups: [{ name: 'computers', shardId: null, nodes, handOver: null }] };
  }
  const restart =
    (await takesRestart(context, await anyPrimary(context, whole, paras), wanted)) ||
    (paras.value === undefined && serverSettings[engine].resetsAtStart(variable));
  const shards = whole.shards.filter(({ id }) => paras.shard_id === undefined || id === paras.shard_id);
  const groups: PreparedGroup[] = [];
  for (const shard of shards) {
    const order = restart
      ? await prepareShardRestart(context, shard.id)
      : await withoutRestart(context, shard);
    const nodes = await Promise.all(order.nodes.map((node) => settable(context, node, wanted)));
    groups.push({ ...order, nodes });
  }
  return { ...common, needsRestart: restart, groups };
}

/** A node with the current value of its variable, for the undo. */
async function settable(
  { services, signal }: Context,
  node: RestartedNode,
  { cluster, engine, variable }: Wanted,
): Promise<SettableNode> {
  const access = await services.catalog.nodeAccess(cluster, signal);
  const { persisted, value } = await access[engine](node, signal, (session) =>
    serverSettings[engine].former(session, variable),
  );
  const keep = (text: string) => keptValue(services, variable, text);
  return { ...node, before: { persisted: persisted === null ? null : keep(persisted), value: keep(value) } };
}

async function withoutRestart({ services, signal }: Context, shard: Shard): Promise<ShardRestart> {
  const all = await services.catalog.readStorageNodes({ shardId: shard.id }, signal);
  // An empty replica gets the variables of its primary with its data, and this change may be what its rebuild needs.
  const nodes = all.filter(({ status, memberState }) => status !== 'creating' || memberState === 'source');
  const absent = nodes.find(({ status }) => status !== 'active');
  if (absent !== undefined) {
    throw new KlusterError(
      'variable_write',
      `${absent.instanceId} of ${shard.name} is ${absent.status}: all nodes must be active for this change`,
    );
  }
  const ordered = nodes.toSorted(
    (left, right) => Number(left.memberState === 'source') - Number(right.memberState === 'source'),
  );
  return {
    name: shard.name,
    shardId: shard.id,
    nodes: ordered.map((node) => restartedNodeOf(node)),
    handOver: null,
  };
}

async function anyPrimary(
  { services, signal }: Context,
  { cluster }: WholeCluster,
  { shard_id: shard }: VariableChange,
): Promise<HostPort> {
  const { catalog } = services;
  const nodes = await catalog.readStorageNodes({ clusterId: cluster.id }, signal);
  const primary = nodes.find(
    ({ memberState, shardId }) => memberState === 'source' && (shard === undefined || shardId === shard),
  );
  if (primary !== undefined) return primary;
  throw new KlusterError('variable_write', 'no primary is recorded');
}

/** Asks one server whether the variable needs a restart, without changing it. */
async function takesRestart(
  { services, signal }: Context,
  at: HostPort,
  { cluster, engine, variable }: Wanted,
): Promise<boolean> {
  const access = await services.catalog.nodeAccess(cluster, signal);
  return access[engine](at, signal, (session) => serverSettings[engine].needsRestart(session, variable));
}
