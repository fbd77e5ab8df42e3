import { clusterId, instanceId } from '../../../base/core/ids.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { serverSettings } from '../../../base/engines/server-settings.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { parallel, serial, type Group, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { openValue } from '../clusters/kept-settings.ts';
import { answerOf } from '../nodes/held-by-others.ts';
import { restartRetry } from '../nodes/instances.ts';
import { resizeSteps } from '../resize-cluster/plan.ts';
import { nodeByNode, restartDeadlineMs, restartNode, restartStep } from '../restarts/steps.ts';
import type { Context } from '../clusters/orders.ts';
import { rememberVariables } from '../clusters/remember-variables.ts';
import type { VariableChange, SetClusterVariablePrepared, SettableNode } from './parameters.ts';

interface Order {
  readonly paras: VariableChange;
  readonly prepared: SetClusterVariablePrepared;
  readonly shardId: number | null;
}

const verbOf = ({ value }: VariableChange): string => (value === undefined ? 'reset' : 'set');

/**
 * Changes all shards in parallel, and within a shard the replicas in sequence and the primary last. If the
 * variable needs a restart, each node is restarted and must work again before the next one; the primary hands
 * over its role first. An error undoes the change on all changed nodes.
 */
export function setClusterVariablePlan(
  paras: VariableChange,
  prepared: SetClusterVariablePrepared,
): Group<Services> {
  const verb = verbOf(paras);
  const title = `${verb} ${prepared.variable} in ${prepared.clusterName}`;
  if (prepared.resize !== undefined)
    return serial('set_cluster_variable', title, resizeSteps(prepared.resize));
  return serial(`${verb}_cluster_variable`, title, [
    parallel(
      'nodes',
      `${verb} it on all nodes`,
      prepared.groups.map((group) => {
        const order = { paras, prepared, shardId: group.shardId };
        const steps = nodeByNode(group, (node) => changeSteps(order, node));
        return serial(group.name, `${verb} it in ${group.name}`, steps);
      }),
    ),
  ]);
}

function changeSteps(order: Order, node: SettableNode): readonly Step<Services>[] {
  const change = changeStep(order, node);
  if (!order.prepared.needsRestart) return [change];
  return [change, restartStep(targetOf(order, node), { run: { reason: 'change' } })];
}

const targetOf = ({ prepared, shardId }: Order, node: SettableNode) => ({
  ...node,
  clusterId: prepared.clusterId,
  shardId,
});

const formerOf = ({ services }: Context, { before: { persisted, value } }: SettableNode) => ({
  persisted: persisted === null ? null : openValue(services, persisted),
  value: openValue(services, value),
});

async function onServer(
  context: Context,
  { prepared }: Order,
  node: SettableNode,
  change: (session: SqlSession) => Promise<unknown>,
): Promise<void> {
  const { services, signal } = context;
  const access = await services.catalog.nodeAccess(clusterId(prepared.clusterId), signal);
  await access[prepared.engine](node, signal, async (session) => {
    await change(session);
    if (prepared.engine === 'postgres') await rememberVariables(context, node.nodeId, session);
  });
}

function changeStep(order: Order, node: SettableNode): Step<Services> {
  const { prepared, paras } = order;
  const { variable, engine } = prepared;
  const settings = serverSettings[engine];
  const title = `${variable} of ${colonAddress(node)}`;
  return {
    kind: 'step',
    key: `node_${String(node.nodeId)}`,
    title: `${verbOf(paras)} ${title}`,
    deadlineMs: prepared.needsRestart ? restartDeadlineMs : 60_000,
    retry: restartRetry,
    async run(context) {
      const { type, value } = paras;
      const valueType = type === undefined ? undefined : type === 'string' ? 'text' : 'number';
      await onServer(context, order, node, (session) =>
        value === undefined
          ? settings.reset(session, variable)
          : settings.changeWhenever(session, variable, { value, valueType }),
      );
      return null;
    },
    async undo(context) {
      const { signal } = context;
      const restored = await answerOf(signal, async () => {
        await onServer(context, order, node, (session) =>
          settings.restore(session, variable, formerOf(context, node)),
        );
        return true;
      });
      if (restored === null) await restoreStopped(context, order, node);
      else if (prepared.needsRestart) await restartNode(context, targetOf(order, node), { reason: 'undo' });
    },
  };
}

/** The server may have failed to start because of the new value. */
async function restoreStopped(context: Context, order: Order, node: SettableNode): Promise<void> {
  const former = { name: order.prepared.variable, value: formerOf(context, node).persisted };
  await restartNode(context, targetOf(order, node), {
    reason: 'undo',
    whileStopped: ({ services, signal }) =>
      services.agents.of(node).restoreSetting(instanceId(node.instanceId), former, { signal }),
  });
}
